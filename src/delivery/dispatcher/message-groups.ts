/**
 * Which consumer each message group belongs to, and the ready runs of groups. Pure.
 *
 * A group belongs to the consumer that holds leases of it, which follows from the replicated state.
 * Without leases it stays with that consumer until the consumer leaves or a message ends the group.
 * That affinity is not replicated: losing it moves a group, but never reorders it.
 */
import { SortedSet } from '../../base/sorted-set.js';
import type { LeaseOwner } from '../dispatcher-calls.js';
import { groupIdOf, isGroupEnd } from '../message-source.js';
import { IDLE_GROUPS_MAX } from './limits.js';
import { inDeliveryOrder, type TrackedRun } from './tracked-run.js';

type Member = {
  readonly owner: LeaseOwner;
  readonly groups: Set<Group>;
  readonly heads: SortedSet<TrackedRun>;
};

type Group = {
  readonly id: number;
  /** Invariant: set exactly if the group has leases or affinity. */
  member: Member | null;
  hasAffinity: boolean;
  leasedCount: number;
  /** The other messages wait for these. */
  retryingCount: number;
  /** The first ready run, if it can be leased. It is listed in its member's heads, or as free. */
  head: TrackedRun | undefined;
};

export class MessageGroups {
  /** Ready runs, including those that have to wait. */
  readyRunCount = 0;

  readonly #ready = new SortedSet<TrackedRun>(
    (a, b) => groupIdOf(a) - groupIdOf(b) || inDeliveryOrder(a, b),
  );
  readonly #groups = new Map<number, Group>();
  /** By consumer id. */
  readonly #members = new Map<string, Member>();
  readonly #freeHeads = new SortedSet<TrackedRun>(inDeliveryOrder);
  /** The groups that have nothing but affinity, least recently used first. */
  readonly #idle = new Set<Group>();

  /** The first run of any group that belongs to no consumer. */
  get firstFree(): TrackedRun | undefined {
    return this.#freeHeads.first;
  }

  firstOf(consumerId: string): TrackedRun | undefined {
    return this.#members.get(consumerId)?.heads.first;
  }

  hasMember(consumerId: string): boolean {
    return this.#members.has(consumerId);
  }

  /** Who may lease from a group: anyone (null), one consumer, or nobody for now (false). */
  consumerOf(groupId: number): string | null | false {
    const group = this.#groups.get(groupId);
    if (group === undefined) return null;
    return group.retryingCount === 0 && (group.member?.owner.consumerId ?? null);
  }

  /** Counts a run of a group as it enters or leaves the table. */
  index(run: TrackedRun, sign: 1 | -1): void {
    const { status } = run;
    if (status.state !== 'leased' && status.state !== 'retrying') return;
    const group = this.#unlist(groupIdOf(run));
    if (status.state === 'leased') {
      group.leasedCount += sign;
      // A prepared ack has an owner without a process, which must not displace the consumer.
      if (group.member?.owner.process === null && status.owner.process !== null) this.#free(group);
      group.member ??= this.#join(group, status.owner);
    } else {
      group.retryingCount += sign;
    }
    this.#list(group);
  }

  indexReady(run: TrackedRun, sign: 1 | -1): void {
    const group = this.#unlist(groupIdOf(run));
    if (sign === 1) this.#ready.add(run);
    else this.#ready.delete(run);
    this.readyRunCount += sign;
    this.#list(group);
  }

  /** For a run that has just been leased. Without a process, nothing would end the affinity. */
  noteLease(run: TrackedRun, { process }: LeaseOwner): void {
    const group = this.#groups.get(groupIdOf(run)) as Group;
    group.hasAffinity = process !== null && !isGroupEnd(run);
  }

  /** Ends the affinity of these consumers' groups. Returns whether there were any. */
  leave(isLeaving: (owner: LeaseOwner) => boolean): boolean {
    const leaving = [...this.#members.values()].filter(({ owner }) => isLeaving(owner));
    for (const { groups } of leaving) for (const group of [...groups]) this.#endAffinity(group);
    return leaving.length > 0;
  }

  #endAffinity(group: Group): void {
    this.#unlist(group.id);
    group.hasAffinity = false;
    this.#list(group);
  }

  #join(group: Group, owner: LeaseOwner): Member {
    const member = this.#members.get(owner.consumerId) ?? {
      owner,
      groups: new Set(),
      heads: new SortedSet<TrackedRun>(inDeliveryOrder),
    };
    this.#members.set(owner.consumerId, member);
    member.groups.add(group);
    return member;
  }

  #free(group: Group): void {
    const { member } = group;
    group.member = null;
    member?.groups.delete(group);
    if (member?.groups.size === 0) this.#members.delete(member.owner.consumerId);
  }

  /** Takes a group out of the derived indexes. {@link #list} must follow its change. */
  #unlist(id: number): Group {
    let group = this.#groups.get(id);
    if (group === undefined) {
      const counts = { leasedCount: 0, retryingCount: 0 };
      group = { id, member: null, hasAffinity: false, head: undefined, ...counts };
      this.#groups.set(id, group);
    }
    if (group.head !== undefined) this.#headsOf(group).delete(group.head);
    this.#idle.delete(group);
    return group;
  }

  #list(group: Group): void {
    const { id, leasedCount, retryingCount } = group;
    if (leasedCount === 0 && !group.hasAffinity) this.#free(group);
    const first = this.#ready.search((run) => groupIdOf(run) >= id);
    const hasReady = first !== undefined && groupIdOf(first) === id;
    group.head = hasReady && retryingCount === 0 ? first : undefined;
    if (group.head !== undefined) this.#headsOf(group).add(group.head);
    if (hasReady || leasedCount + retryingCount > 0) return;
    if (group.member === null) return void this.#groups.delete(id);
    this.#idle.add(group);
    if (this.#idle.size > IDLE_GROUPS_MAX)
      this.#endAffinity(this.#idle.values().next().value as Group);
  }

  #headsOf({ member }: Group): SortedSet<TrackedRun> {
    return member?.heads ?? this.#freeHeads;
  }
}
