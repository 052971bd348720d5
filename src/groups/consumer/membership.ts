/**
 * The members, epochs and assignments of a consumer group. Each change is applied in memory and
 * queued as a record, and `flush` writes the queue. Requests are answered only after that commits.
 *
 * Invariant: memberEpoch <= assignmentEpoch <= groupEpoch.
 * Invariant: a partition is assigned to, or being revoked from, at most one member.
 */
import { assert } from '../../base/assert.js';
import type { Deadline } from '../../base/deadlines.js';
import type { TopicId } from '../../base/units.js';
import type { StoreDone } from '../group-environment.js';
import { CONSUMER_KEYS as KEYS } from '../group-records.js';
import type { GroupError } from '../group-types.js';
import { CONSUMER_GROUP_BYTES_MAX, GROUP_RECORD_BYTES_MAX, GROUP_REGEXES_MAX } from '../limits.js';
import type {
  ConsumerEnvironment,
  ConsumerSettings,
  ConsumerTopics,
} from './consumer-environment.js';
import {
  type ConsumerMetadata,
  CURRENT_VALUE,
  EPOCH_VALUE,
  MEMBER_VALUE,
  TARGET_VALUE,
} from './consumer-records.js';
import { JOIN_EPOCH } from './consumer-types.js';
import {
  isSameSet,
  NO_PARTITIONS,
  type PartitionSet,
  partitionsOf,
  some,
} from './partition-set.js';
import { type CurrentAssignment, nextAssignment, stableAssignment } from './reconciliation.js';
import { type ConsumerRecord, type GroupChange, keyName } from './record-store.js';
import { regexViewKey, Subscriptions } from './subscriptions.js';
import {
  computeTargets,
  hashTopics,
  isTargetComplete,
  subscribedPartitionCounts,
} from './target-assignment.js';

export type Member = {
  readonly memberId: string;
  metadata: ConsumerMetadata;
  /** `metadata` as a record value. */
  encoded: Buffer;
  current: CurrentAssignment;
  target: PartitionSet;
  readonly session: Deadline;
  /** Runs while the group waits for the member to revoke or, if it is classic, to join or sync. */
  readonly rebalance: Deadline;
};

type Ownership = { readonly member: Member; readonly sinceMemberEpoch: number };

export class Membership {
  readonly groupId: string;
  readonly env: ConsumerEnvironment;
  readonly members = new Map<string, Member>();
  readonly subscriptions: Subscriptions;
  /** Starts above JOIN_EPOCH, since a member may be admitted before the first assignment. */
  groupEpoch = 1;
  assignmentEpoch = 1;
  /** Wall time of the target assignment. In an empty group, when the last member left. */
  assignedAtMs = 0;
  readonly #staticMembers = new Map<string, Member>();
  readonly #owners = new Map<string, Ownership>();
  readonly #nextScan: Deadline;
  #metadataHash = 0;
  #hashedTopics: ConsumerTopics['topics'] | null = null;
  #hashedAcls: ConsumerTopics['acls'];
  #metadataBytes = 0;
  #queue: GroupChange[] = [];

  constructor(groupId: string, env: ConsumerEnvironment) {
    this.groupId = groupId;
    this.env = env;
    this.subscriptions = new Subscriptions(env.topicFilter);
    this.#nextScan = env.deadlines.create(() => {
      const image = env.topics();
      if (image !== null) this.updateTarget(image);
      this.flush(null);
    });
  }

  get settings(): ConsumerSettings {
    return this.env.settings(this.groupId);
  }

  /**
   * A large write spans batches, so the log may end within one. No member has seen such a write:
   * what is incomplete is dropped, and the next flush persists the repair.
   */
  restore(records: ReadonlyMap<string, ConsumerRecord>): void {
    const find = (type: number, memberId: string | null) =>
      records.get(keyName({ type, memberId }))?.value;
    const [group, targets] = [find(KEYS.group, null), find(KEYS.targets, null)];
    if (group) [this.groupEpoch, this.#metadataHash] = EPOCH_VALUE.decode(group);
    if (targets) [this.assignmentEpoch, this.assignedAtMs] = EPOCH_VALUE.decode(targets);
    for (const { type, memberId, value } of records.values()) {
      if (type !== KEYS.member || memberId === null || value === null) continue;
      const [current, target] = [find(KEYS.current, memberId), find(KEYS.target, memberId)];
      if (!current) continue;
      const targetSet = target ? TARGET_VALUE.decode(target) : NO_PARTITIONS;
      this.#restoreMember(
        memberId,
        MEMBER_VALUE.decode(value),
        CURRENT_VALUE.decode(current),
        targetSet,
      );
    }
    this.#queue = [];
    for (const { type, memberId } of records.values()) {
      if (memberId !== null && !this.members.has(memberId)) this.#record(type, memberId, null);
    }
    if (this.#queue.length > 0 || this.groupEpoch < this.assignmentEpoch) this.#bumpEpoch();
  }

  /** Continues from the last generation of a classic group. */
  startAt(generation: number): void {
    this.groupEpoch = Math.max(this.groupEpoch, generation);
    this.#completeTarget();
  }

  staticMember(instanceId: string | null): Member | undefined {
    return instanceId === null ? undefined : this.#staticMembers.get(instanceId);
  }

  /** Finds the sender of a request. A replaced static member is fenced (KIP-345). */
  identify(memberId: string, instanceId: string | null): Member | GroupError {
    const member = instanceId === null ? this.members.get(memberId) : this.staticMember(instanceId);
    if (member === undefined) return 'UNKNOWN_MEMBER_ID';
    return member.memberId === memberId ? member : 'FENCED_INSTANCE_ID';
  }

  ownership(topicId: TopicId, partition: number): Ownership | undefined {
    return this.#owners.get(ownerKey(topicId, partition));
  }

  readonly isFree = (topicId: TopicId, partition: number): boolean =>
    this.ownership(topicId, partition) === undefined;

  /** The limit that the group would exceed with this metadata in place of `old`, if any. */
  exceededLimit(metadata: ConsumerMetadata, old: Member | undefined): string | null {
    const { maxSize } = this.settings;
    if (old === undefined && this.members.size >= maxSize)
      return `${maxSize} members (group.consumer.max.size)`;
    if (!this.subscriptions.hasCapacityFor(metadata.topicRegex))
      return `${GROUP_REGEXES_MAX} regexes`;
    const bytes = MEMBER_VALUE.encode(metadata).length;
    if (bytes > GROUP_RECORD_BYTES_MAX) return `${GROUP_RECORD_BYTES_MAX} bytes per subscription`;
    const total = this.#metadataBytes + bytes - (old?.encoded.length ?? 0);
    return total > CONSUMER_GROUP_BYTES_MAX
      ? `${CONSUMER_GROUP_BYTES_MAX} bytes of subscriptions`
      : null;
  }

  /** Adds a member or updates `old`. A static member with a new id inherits its partitions. */
  upsert(memberId: string, metadata: ConsumerMetadata, old: Member | undefined): Member {
    if (old === undefined || !isSameSubscription(old.metadata, metadata)) this.#bumpEpoch();
    // Counted first, so that an unchanged regex keeps its matches.
    this.subscriptions.count(metadata, 1);
    if (old?.memberId === memberId) {
      this.#update(old, metadata);
      return old;
    }
    if (old !== undefined) this.#delete(old);
    const member = this.#insert(memberId, metadata);
    this.setTarget(member, old?.target ?? NO_PARTITIONS);
    this.setCurrent(member, stableAssignment(JOIN_EPOCH, old?.current.assigned ?? NO_PARTITIONS));
    return member;
  }

  remove(member: Member): void {
    this.#bumpEpoch();
    this.#delete(member);
    if (this.members.size === 0) this.#completeTarget();
  }

  setTarget(member: Member, target: PartitionSet): void {
    if (isSameSet(member.target, target)) return;
    member.target = target;
    this.#record(KEYS.target, member.memberId, TARGET_VALUE.encode(target));
  }

  setCurrent(member: Member, current: CurrentAssignment): void {
    const released = new Set(ownerKeys(member.current));
    for (const key of ownerKeys(current)) {
      if (released.delete(key)) continue;
      assert(!this.#owners.has(key), 'a partition has two owners', { groupId: this.groupId, key });
      this.#owners.set(key, { member, sinceMemberEpoch: current.memberEpoch });
    }
    for (const key of released) this.#owners.delete(key);
    member.current = current;
    this.#record(KEYS.current, member.memberId, CURRENT_VALUE.encode(current));
    this.env.deadlines.cancel(member.rebalance);
    if (current.state === 'unrevoked') this.startRebalanceTimer(member);
  }

  /** Computes a new target assignment if the members, their topics or the ACLs have changed. */
  updateTarget(image: ConsumerTopics): void {
    const isHashed = image.topics === this.#hashedTopics && image.acls === this.#hashedAcls;
    if (isHashed && this.assignmentEpoch === this.groupEpoch) return;
    if (!this.subscriptions.resolve(image)) {
      this.env.deadlines.set(this.#nextScan, this.env.now() + 1);
      return;
    }
    const partitionCounts = subscribedPartitionCounts(this, image);
    const hash = hashTopics(this, partitionCounts);
    // Checked once after loading: a partial write may hold a removal without its epoch bump.
    const isIncomplete = this.#hashedTopics === null && !isTargetComplete(this, partitionCounts);
    this.#hashedTopics = image.topics;
    this.#hashedAcls = image.acls;
    if (hash !== this.#metadataHash || isIncomplete) {
      this.#metadataHash = hash;
      this.#bumpEpoch();
    }
    if (this.assignmentEpoch === this.groupEpoch) return;
    const targets = computeTargets(this, image, partitionCounts);
    for (const member of this.members.values()) {
      this.setTarget(member, targets.get(member.memberId) ?? NO_PARTITIONS);
    }
    this.#completeTarget();
  }

  reconcile(member: Member, owned: PartitionSet | null): void {
    const next = nextAssignment(
      member.current,
      { target: member.target, assignmentEpoch: this.assignmentEpoch },
      owned,
      (topicId, partition) => (this.ownership(topicId, partition)?.member ?? member) === member,
    );
    if (next !== member.current) this.setCurrent(member, next);
  }

  renewSession(member: Member): void {
    const { sessionTimeoutMs } = member.metadata.classic ?? this.settings;
    this.env.deadlines.set(member.session, this.env.now() + sessionTimeoutMs);
  }

  /** No effect if the timer is running. */
  startRebalanceTimer({ rebalance, metadata }: Member): void {
    const at = this.env.now() + metadata.rebalanceTimeoutMs;
    this.env.deadlines.set(rebalance, Math.min(rebalance.at, at));
  }

  enqueue(change: GroupChange): void {
    this.#queue.push(change);
  }

  flush(done: StoreDone | null): void {
    this.env.write(this.groupId, this.#queue.splice(0), done);
  }

  /** For responses that carry an assignment, which a deposed coordinator must not repeat. */
  flushAndConfirm(done: StoreDone): void {
    // A commit proves leadership.
    if (this.#queue.length > 0) return this.flush(done);
    this.flush((error) => {
      if (error !== null) done(error);
      else this.env.confirm((isCoordinator) => done(isCoordinator ? null : 'NOT_COORDINATOR'));
    });
  }

  close(): void {
    this.env.deadlines.cancel(this.#nextScan);
    for (const member of this.members.values()) this.#cancelTimers(member);
  }

  #restoreMember(
    memberId: string,
    metadata: ConsumerMetadata,
    current: CurrentAssignment,
    target: PartitionSet,
  ): void {
    const isTaken = (topicId: TopicId, partition: number) => !this.isFree(topicId, partition);
    if (some(current.assigned, isTaken) || some(current.revoking, isTaken)) return;
    if (this.staticMember(metadata.instanceId) !== undefined) return;
    this.subscriptions.count(metadata, 1);
    const member = this.#insert(memberId, metadata);
    member.target = target;
    this.setCurrent(member, current);
    this.assignmentEpoch = Math.max(this.assignmentEpoch, current.memberEpoch);
  }

  #insert(memberId: string, metadata: ConsumerMetadata): Member {
    const expire = (): void => {
      this.remove(member);
      this.flush(null);
    };
    const member: Member = {
      memberId,
      metadata,
      encoded: MEMBER_VALUE.encode(metadata),
      current: stableAssignment(JOIN_EPOCH, NO_PARTITIONS),
      target: NO_PARTITIONS,
      session: this.env.deadlines.create(expire),
      rebalance: this.env.deadlines.create(expire),
    };
    this.members.set(memberId, member);
    if (metadata.instanceId !== null) this.#staticMembers.set(metadata.instanceId, member);
    this.#metadataBytes += memberId.length + member.encoded.length;
    this.#record(KEYS.member, memberId, member.encoded);
    this.renewSession(member);
    return member;
  }

  #update(member: Member, metadata: ConsumerMetadata): void {
    assert(
      metadata.instanceId === member.metadata.instanceId,
      'the instance id of a member changed',
    );
    this.subscriptions.count(member.metadata, -1);
    const encoded = MEMBER_VALUE.encode(metadata);
    if (encoded.equals(member.encoded)) return;
    this.#metadataBytes += encoded.length - member.encoded.length;
    member.metadata = metadata;
    member.encoded = encoded;
    this.#record(KEYS.member, member.memberId, encoded);
  }

  #delete(member: Member): void {
    const { memberId, metadata } = member;
    this.#cancelTimers(member);
    for (const key of ownerKeys(member.current)) this.#owners.delete(key);
    this.members.delete(memberId);
    if (metadata.instanceId !== null) this.#staticMembers.delete(metadata.instanceId);
    this.subscriptions.count(metadata, -1);
    this.#metadataBytes -= memberId.length + member.encoded.length;
    for (const type of [KEYS.current, KEYS.target, KEYS.member]) this.#record(type, memberId, null);
  }

  #cancelTimers(member: Member): void {
    this.env.deadlines.cancel(member.session);
    this.env.deadlines.cancel(member.rebalance);
  }

  /** Marks the target as outdated. All changes until the next target share one group epoch. */
  #bumpEpoch(): void {
    this.groupEpoch = Math.max(this.groupEpoch, this.assignmentEpoch + 1);
    this.#record(KEYS.group, null, EPOCH_VALUE.encode([this.groupEpoch, this.#metadataHash]));
  }

  #completeTarget(): void {
    this.assignmentEpoch = this.groupEpoch;
    this.assignedAtMs = Math.floor(this.env.wallMs());
    this.#record(KEYS.targets, null, EPOCH_VALUE.encode([this.assignmentEpoch, this.assignedAtMs]));
  }

  #record(type: number, memberId: string | null, value: Buffer | null): void {
    this.enqueue({ kind: 'consumer', type, groupId: this.groupId, memberId, value });
  }
}

function ownerKey(topicId: TopicId, partition: number): string {
  return `${topicId}:${partition}`;
}

function ownerKeys({ assigned, revoking }: CurrentAssignment): string[] {
  return Array.from(partitionsOf(assigned, revoking), (entry) => ownerKey(...entry));
}

function isSameSubscription(a: ConsumerMetadata, b: ConsumerMetadata): boolean {
  return (
    regexViewKey(a) === regexViewKey(b) &&
    a.serverAssignor === b.serverAssignor &&
    a.topicNames.length === b.topicNames.length &&
    a.topicNames.every((name, i) => name === b.topicNames[i])
  );
}
