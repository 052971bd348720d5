/**
 * A client group behind the operations that the coordinator applies to any group. Without members
 * it looks like a group that only stores offsets, so that Kafka's tools can describe and reset it.
 */
import { groupBy } from '../../base/group-by.js';
import type { WallMs } from '../../base/units.js';
import {
  encodeAssignment,
  encodeSubscription,
  ROCKETMQ_PROTOCOL_TYPE,
} from '../../protocol/kafka/consumer-protocol.js';
import { CLIENT_KEYS } from '../group-records.js';
import type * as api from '../group-types.js';
import { joinFailure, syncFailure } from '../group-types.js';
import { type OffsetWrite, queueName } from './client-calls.js';
import { ClientMembers } from './client-members.js';
import { CLIENT_GROUP_VALUE, type ClientEnvironment, type ClientRecord } from './client-records.js';
import { GroupWatch } from './group-watch.js';
import { LOCKS_MAX, READER_MS } from './limits.js';
import { type HeldQueue, QueueLocks } from './queue-locks.js';

export class ClientGroup {
  readonly type = 'client';
  readonly groupId: string;
  readonly members: ClientMembers;
  readonly locks: QueueLocks;
  readonly watch: GroupWatch;
  readonly #env: ClientEnvironment;
  /** The member that last committed each queue. Only for {@link describe}. */
  readonly #readers = new Map<string, HeldQueue & { readonly atMs: number }>();
  #emptySinceMs: WallMs = 0;

  constructor(groupId: string, env: ClientEnvironment, instanceId: string) {
    this.groupId = groupId;
    this.#env = env;
    this.locks = new QueueLocks(env, instanceId);
    this.watch = new GroupWatch(env, instanceId);
    this.members = new ClientMembers(env, () => {
      if (this.memberCount === 0) this.markEmpty();
      this.watch.membersChanged();
    });
  }

  restore(records: Iterable<ClientRecord>): void {
    for (const { type, memberId, value } of records) {
      if (value === null) continue;
      if (type === CLIENT_KEYS.group) this.#emptySinceMs = CLIENT_GROUP_VALUE.decode(value);
      else if (type === CLIENT_KEYS.member) this.members.restore(memberId ?? '', value);
      else if (type === CLIENT_KEYS.lock) this.locks.restore(value);
    }
  }

  /** Starts the retention time of the offsets. */
  markEmpty(): void {
    this.#readers.clear();
    this.#emptySinceMs = Math.floor(this.#env.wallMs());
    const value = CLIENT_GROUP_VALUE.encode(this.#emptySinceMs);
    this.#env.write([{ type: CLIENT_KEYS.group, memberId: null, value }]);
  }

  noteReaders(offsets: readonly OffsetWrite[]): void {
    const atMs = this.#env.now();
    if (this.#readers.size >= LOCKS_MAX) this.#readers.clear();
    for (const { topic, partition, clientId } of offsets) {
      if (clientId === null || !this.members.all.has(clientId)) continue;
      this.#readers.set(queueName({ topic, partition }), { topic, partition, clientId, atMs });
    }
  }

  get memberCount(): number {
    return this.members.all.size;
  }

  get state(): api.GroupState {
    return this.memberCount === 0 ? 'Empty' : 'Stable';
  }

  get protocolType(): string {
    return this.memberCount === 0 ? '' : ROCKETMQ_PROTOCOL_TYPE;
  }

  get isUnused(): boolean {
    return this.memberCount === 0 && this.locks.held.size === 0;
  }

  /** Members carry Kafka's consumer protocol, with the queues that they hold or committed. */
  describe(): api.DescribedGroup {
    const sinceMs = this.#env.now() - READER_MS;
    const read = [...this.#readers].filter(([, { atMs }]) => atMs >= sinceMs);
    const owned = new Map<string, HeldQueue>([...read, ...this.locks.held]);
    const byClient = groupBy(owned.values(), ({ clientId }) => clientId);
    return {
      error: null,
      groupId: this.groupId,
      groupState: this.state,
      protocolType: this.protocolType,
      protocolData: '',
      members: Array.from(this.members.all.values(), ({ clientId, host, topics }) => ({
        memberId: clientId,
        groupInstanceId: null,
        clientId,
        clientHost: `/${host}`,
        memberMetadata: encodeSubscription(topics),
        memberAssignment: assignmentOf(byClient.get(clientId) ?? []),
      })),
    };
  }

  /** Kafka's consumers retry while only locks are left, which expire. */
  join(
    { memberId }: api.JoinRequest,
    _context: api.ClientContext,
    done: (response: api.JoinResponse) => void,
  ): void {
    const hasMembers = this.memberCount > 0;
    const error = hasMembers ? 'INCONSISTENT_GROUP_PROTOCOL' : 'COORDINATOR_LOAD_IN_PROGRESS';
    done(joinFailure(error, memberId));
  }

  sync(_request: api.SyncRequest, done: (response: api.SyncResponse) => void): void {
    done(syncFailure('UNKNOWN_MEMBER_ID'));
  }

  heartbeat(): api.GroupError {
    return 'UNKNOWN_MEMBER_ID';
  }

  leave(): api.LeaveResponse {
    return { error: 'UNKNOWN_MEMBER_ID', members: [] };
  }

  /** Through Kafka's protocol, only administrators commit, and only to an empty group. */
  acceptCommit({ generationId }: api.OffsetCommitRequest): api.GroupError | null {
    return generationId < 0 && this.memberCount === 0 ? null : 'UNKNOWN_MEMBER_ID';
  }

  /** The wall time from which an offset counts as unused, or null while it is in use. */
  unusedSince(_topic: string, commitTimestamp: number): number | null {
    return this.isUnused ? Math.max(commitTimestamp, this.#emptySinceMs) : null;
  }

  isSubscribedTo(): boolean {
    return this.memberCount > 0;
  }

  kill(): void {
    this.members.close();
    this.locks.close();
    this.watch.close();
  }
}

function assignmentOf(queues: readonly HeldQueue[]): Buffer {
  const byTopic = Array.from(
    groupBy(queues, ({ topic }) => topic),
    ([topic, own]) => [topic, own.map(({ partition }) => partition).sort((a, b) => a - b)] as const,
  );
  return encodeAssignment(new Map(byTopic));
}
