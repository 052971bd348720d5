/**
 * The members of a share group (KIP-932). They own no partitions, so there is no reconciliation:
 * the group epoch counts assignments, and a member with an older epoch gets the current one.
 * Responses wait until the group's records are committed.
 */
import type { Deadline } from '../../base/deadlines.js';
import type { ConsumerEnvironment, ConsumerTopics } from '../consumer/consumer-environment.js';
import {
  type ConsumerHeartbeatResponse as Response,
  type DescribedConsumerGroup,
  heartbeatFailure,
  JOIN_EPOCH,
  LEAVE_EPOCH,
  type NamedTopicPartitions,
} from '../consumer/consumer-types.js';
import { senderFailure } from '../consumer/heartbeat.js';
import type { ConsumerRecord } from '../consumer/record-store.js';
import { hashText } from '../consumer/target-assignment.js';
import type { StoreDone } from '../group-environment.js';
import { SHARE_KEYS } from '../group-records.js';
import { CONSUMER_GROUP_BYTES_MAX, GROUP_RECORD_BYTES_MAX } from '../limits.js';
import { assignShared } from './share-assignor.js';
import type { ShareHeartbeatRequest } from './share-heartbeat.js';
import { SHARE_GROUP_VALUE, SHARE_MEMBER_VALUE, type ShareMetadata } from './share-records.js';

type Member = {
  readonly metadata: ShareMetadata;
  /** `metadata` as a record value. */
  readonly encoded: Buffer;
  readonly session: Deadline;
  /** The last one sent. It is only shown to tools, and not stored. */
  memberEpoch: number;
};

export class ShareMembers {
  groupEpoch = 0;
  readonly #groupId: string;
  readonly #env: ConsumerEnvironment;
  readonly #members = new Map<string, Member>();
  readonly #queue: ConsumerRecord[] = [];
  #assignments: ReadonlyMap<string, readonly NamedTopicPartitions[]> = new Map();
  #assignmentHash = 0;
  /** The topics that the assignments are based on; null after the members have changed. */
  #assignedTopics: ConsumerTopics['topics'] | null = null;

  /** A group without `records` is new. */
  constructor(groupId: string, env: ConsumerEnvironment, records: Iterable<ConsumerRecord>) {
    this.#groupId = groupId;
    this.#env = env;
    for (const { memberId, value } of records) {
      if (value === null) continue;
      if (memberId !== null) this.#set(memberId, SHARE_MEMBER_VALUE.decode(value), value);
      else [this.groupEpoch, this.#assignmentHash] = SHARE_GROUP_VALUE.decode(value);
    }
    if (this.groupEpoch === 0) this.#bumpEpoch();
  }

  get size(): number {
    return this.#members.size;
  }

  heartbeat(
    request: ShareHeartbeatRequest,
    image: ConsumerTopics,
    done: (response: Response) => void,
  ): void {
    const response = this.#advance(request, image);
    this.flush((error) => done(error === null ? response : heartbeatFailure(error)));
  }

  describe(): DescribedConsumerGroup['members'] {
    const image = this.#env.topics();
    if (image !== null) this.#maybeAssign(image);
    this.flush(null);
    return Array.from(this.#members, ([memberId, { metadata, memberEpoch }]) => {
      const { topicNames, ...client } = metadata;
      const assignment = this.#assignments.get(memberId) ?? [];
      return {
        ...client,
        memberId,
        memberEpoch,
        instanceId: null,
        subscribedTopicNames: topicNames,
        subscribedTopicRegex: null,
        assignment,
        targetAssignment: assignment,
        isClassic: false,
      };
    });
  }

  flush(done: StoreDone | null): void {
    this.#env.write(this.#groupId, this.#queue.splice(0), done);
  }

  close(): void {
    for (const { session } of this.#members.values()) this.#env.deadlines.cancel(session);
  }

  get #settings() {
    return this.#env.settings(this.#groupId, 'share');
  }

  #advance(request: ShareHeartbeatRequest, image: ConsumerTopics): Response {
    const { memberId, memberEpoch, subscribedTopicNames, rackId } = request;
    const old = this.#members.get(memberId);
    if (old === undefined && memberEpoch !== JOIN_EPOCH) return senderFailure('UNKNOWN_MEMBER_ID');
    if (memberEpoch > this.groupEpoch) return senderFailure('FENCED_MEMBER_EPOCH');
    const { heartbeatIntervalMs } = this.#settings;
    const success = { error: null, errorMessage: null, memberId, heartbeatIntervalMs };
    if (memberEpoch === LEAVE_EPOCH) {
      this.#remove(memberId);
      return { ...success, memberEpoch, assignment: null };
    }
    const isUnchanged = old !== undefined && subscribedTopicNames === null && rackId === null;
    const member = isUnchanged ? old : this.#upsert(request, old);
    if (typeof member === 'string')
      return heartbeatFailure('GROUP_MAX_SIZE_REACHED', `The group is limited to ${member}.`);
    this.#renewSession(member);
    this.#maybeAssign(image);
    member.memberEpoch = this.groupEpoch;
    const isKnown = isUnchanged && memberEpoch === this.groupEpoch;
    const assignment = isKnown ? null : (this.#assignments.get(memberId) ?? []);
    return { ...success, memberEpoch: this.groupEpoch, assignment };
  }

  /** Returns the member, or the limit that it would exceed. */
  #upsert(request: ShareHeartbeatRequest, old: Member | undefined): Member | string {
    const { maxSize } = this.#settings;
    if (old === undefined && this.size >= maxSize)
      return `${maxSize} members (group.share.max.size)`;
    const metadata = {
      rackId: request.rackId ?? old?.metadata.rackId ?? null,
      clientId: request.clientId,
      clientHost: request.clientHost,
      topicNames: [...new Set(request.subscribedTopicNames ?? old?.metadata.topicNames)].sort(),
    };
    const encoded = SHARE_MEMBER_VALUE.encode(metadata);
    if (old?.encoded.equals(encoded)) return old;
    let bytes = encoded.length;
    if (bytes > GROUP_RECORD_BYTES_MAX) return `${GROUP_RECORD_BYTES_MAX} bytes per subscription`;
    for (const [id, other] of this.#members) {
      if (other !== old) bytes += id.length + other.encoded.length;
    }
    if (bytes > CONSUMER_GROUP_BYTES_MAX)
      return `${CONSUMER_GROUP_BYTES_MAX} bytes of subscriptions`;
    this.#record(request.memberId, encoded);
    return this.#set(request.memberId, metadata, encoded);
  }

  #set(memberId: string, metadata: ShareMetadata, encoded: Buffer): Member {
    const expire = (): void => {
      this.#remove(memberId);
      this.flush(null);
    };
    const session = this.#members.get(memberId)?.session ?? this.#env.deadlines.create(expire);
    const member = { metadata, encoded, session, memberEpoch: this.groupEpoch };
    this.#members.set(memberId, member);
    this.#assignedTopics = null;
    this.#renewSession(member);
    return member;
  }

  #remove(memberId: string): void {
    this.#env.deadlines.cancel((this.#members.get(memberId) as Member).session);
    this.#members.delete(memberId);
    this.#assignedTopics = null;
    this.#record(memberId, null);
  }

  #renewSession({ session }: Member): void {
    this.#env.deadlines.set(session, this.#env.now() + this.#settings.sessionTimeoutMs);
  }

  /** The stored hash lets a new coordinator keep the epoch if it computes the same assignment. */
  #maybeAssign({ topics }: ConsumerTopics): void {
    if (topics === this.#assignedTopics) return;
    this.#assignedTopics = topics;
    const names = new Map(
      [...this.#members].map(([id, { metadata }]) => [id, metadata.topicNames]),
    );
    this.#assignments = assignShared(names, topics);
    const hash = hashText(JSON.stringify([...this.#assignments]));
    if (hash === this.#assignmentHash) return;
    this.#assignmentHash = hash;
    this.#bumpEpoch();
  }

  #bumpEpoch(): void {
    this.#record(null, SHARE_GROUP_VALUE.encode([++this.groupEpoch, this.#assignmentHash]));
  }

  #record(memberId: string | null, value: Buffer | null): void {
    const type = memberId === null ? SHARE_KEYS.group : SHARE_KEYS.member;
    this.#queue.push({ kind: 'consumer', type, groupId: this.#groupId, memberId, value });
  }
}
