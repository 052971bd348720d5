/**
 * The members of a classic group, and protocol selection. Invariant: the cached counts of waiting
 * joins, protocol support and bytes match the members. Pure.
 */
import { assert } from '../../base/assert.js';
import type { Deadline } from '../../base/deadlines.js';
import {
  EMPTY_BYTES,
  type JoinProtocol,
  type JoinRequest,
  type JoinResponse,
  type SyncResponse,
} from '../group-types.js';
import { GROUP_MEMORY_BYTES_MAX, GROUP_RECORD_BYTES_MAX } from '../limits.js';

export type JoinDone = (response: JoinResponse) => void;
export type SyncDone = (response: SyncResponse) => void;

export type MemberIdentity = {
  readonly memberId: string;
  readonly groupInstanceId: string | null;
  readonly clientId: string;
  readonly clientHost: string;
};

export type MemberConfig = {
  readonly rebalanceTimeoutMs: number;
  readonly sessionTimeoutMs: number;
  /** In the member's order of preference; each name once. */
  readonly protocols: ReadonlyMap<string, Buffer>;
};

export type GroupMember = MemberIdentity & {
  config: MemberConfig;
  assignment: Buffer;
  /** The waiting JoinGroup. Set only through {@link Members}. */
  join: JoinDone | null;
  /** The SyncGroup waiting for the leader's assignment. */
  sync: SyncDone | null;
  /** True until its first join completes. It may not know its id and cannot send heartbeats. */
  isNew: boolean;
  readonly session: Deadline;
};

export function newMember(
  { memberId, groupInstanceId, clientId, clientHost }: MemberIdentity,
  { rebalanceTimeoutMs, sessionTimeoutMs, protocols }: MemberConfig,
  session: Deadline,
): GroupMember {
  const identity = { memberId, groupInstanceId, clientId, clientHost };
  const config = { rebalanceTimeoutMs, sessionTimeoutMs, protocols };
  return {
    ...identity,
    config,
    assignment: EMPTY_BYTES,
    join: null,
    sync: null,
    isNew: true,
    session,
  };
}

export class Members {
  /** In join order. The first member succeeds a departing leader. */
  readonly #byId = new Map<string, GroupMember>();
  readonly #staticIds = new Map<string, string>();
  /** How many members support each protocol, and the bytes of their metadata for it. */
  readonly #support = new Map<string, { readonly members: number; readonly bytes: number }>();
  #awaitingJoin = 0;
  #identityBytes = 0;
  /** Summed over all protocols. */
  #metadataBytes = 0;

  get size(): number {
    return this.#byId.size;
  }

  /** Members whose JoinGroup waits. */
  get awaitingJoin(): number {
    return this.#awaitingJoin;
  }

  /** Size of the members in the group's record under this protocol, without assignments. */
  recordBytes(protocolName: string): number {
    return this.#identityBytes + (this.#support.get(protocolName)?.bytes ?? 0);
  }

  /**
   * Whether adding the member, or replacing `old` with it, stays within the size limits. The record
   * holds only the selected protocol, which can be any that the member offers. A change that adds
   * no bytes is always accepted.
   */
  hasBytesFor(identity: MemberIdentity, config: MemberConfig, old: GroupMember | null): boolean {
    const growth = identityBytes(identity) - (old === null ? 0 : identityBytes(old));
    for (const [name, metadata] of config.protocols) {
      const more = growth + metadata.length - (old?.config.protocols.get(name)?.length ?? 0);
      if (more > 0 && this.recordBytes(name) + more > GROUP_RECORD_BYTES_MAX) return false;
    }
    const all = growth + metadataBytes(config) - (old === null ? 0 : metadataBytes(old.config));
    return all <= 0 || this.#identityBytes + this.#metadataBytes + all <= GROUP_MEMORY_BYTES_MAX;
  }

  all(): IterableIterator<GroupMember> {
    return this.#byId.values();
  }

  get(memberId: string): GroupMember | undefined {
    return this.#byId.get(memberId);
  }

  has(memberId: string): boolean {
    return this.#byId.has(memberId);
  }

  /** The member that holds a `group.instance.id` now. */
  staticMemberId(groupInstanceId: string): string | undefined {
    return this.#staticIds.get(groupInstanceId);
  }

  add(member: GroupMember): void {
    const { memberId, groupInstanceId } = member;
    assert(!this.#byId.has(memberId), 'member joins twice', { memberId });
    if (groupInstanceId !== null) {
      assert(!this.#staticIds.has(groupInstanceId), 'instance has a member', { groupInstanceId });
      this.#staticIds.set(groupInstanceId, memberId);
    }
    this.#byId.set(memberId, member);
    this.#count(member, 1);
    if (member.join !== null) this.#awaitingJoin += 1;
  }

  /** The caller must have completed the member's waiting requests. */
  remove(member: GroupMember): void {
    assert(member.join === null && member.sync === null, 'a removed member waits', {
      memberId: member.memberId,
    });
    if (!this.#byId.delete(member.memberId)) return;
    if (member.groupInstanceId !== null) this.#staticIds.delete(member.groupInstanceId);
    this.#count(member, -1);
  }

  setConfig(member: GroupMember, config: MemberConfig): void {
    this.#count(member, -1);
    member.config = config;
    this.#count(member, 1);
  }

  awaitJoin(member: GroupMember, done: JoinDone): void {
    if (member.join === null) this.#awaitingJoin += 1;
    member.join = done;
  }

  /** Removes and returns the waiting JoinGroup, so that it completes only once. */
  takeJoin(member: GroupMember): JoinDone | null {
    const done = member.join;
    if (done !== null) this.#awaitingJoin -= 1;
    member.join = null;
    return done;
  }

  /**
   * Picks the leader among the joined members: `preferred` if it has joined, otherwise the first.
   */
  firstWaiting(preferred: string | null): string | null {
    if (preferred !== null && (this.get(preferred)?.join ?? null) !== null) return preferred;
    for (const { memberId, join } of this.all()) if (join !== null) return memberId;
    return null;
  }

  /** Whether all members support at least one of `names`. */
  supportsAny(names: Iterable<string>): boolean {
    for (const name of names) {
      if ((this.#support.get(name)?.members ?? 0) === this.size) return true;
    }
    return false;
  }

  /**
   * The most preferred protocol among those that all members support. The first vote breaks a tie.
   */
  selectProtocol(): string {
    const votes = new Map<string, number>();
    for (const member of this.all()) {
      for (const name of member.config.protocols.keys()) {
        if (this.#support.get(name)?.members !== this.size) continue;
        votes.set(name, (votes.get(name) ?? 0) + 1);
        break;
      }
    }
    let best: string | null = null;
    let bestVotes = 0;
    for (const [name, count] of votes) {
      if (count <= bestVotes) continue;
      best = name;
      bestVotes = count;
    }
    assert(best !== null, 'no protocol in common', { members: this.size });
    return best;
  }

  /** The longest a member may take to rejoin. */
  rebalanceTimeoutMs(): number {
    let longest = 0;
    for (const { config } of this.all()) longest = Math.max(longest, config.rebalanceTimeoutMs);
    return longest;
  }

  #count(member: GroupMember, step: 1 | -1): void {
    for (const [name, metadata] of member.config.protocols) {
      const old = this.#support.get(name) ?? { members: 0, bytes: 0 };
      const members = old.members + step;
      if (members === 0) this.#support.delete(name);
      else this.#support.set(name, { members, bytes: old.bytes + step * metadata.length });
    }
    this.#identityBytes += step * identityBytes(member);
    this.#metadataBytes += step * metadataBytes(member.config);
  }
}

/** A member's size in the group's record, without metadata and assignment. */
function identityBytes(identity: MemberIdentity): number {
  return (
    24 +
    Buffer.byteLength(identity.memberId) +
    Buffer.byteLength(identity.groupInstanceId ?? '') +
    Buffer.byteLength(identity.clientId) +
    Buffer.byteLength(identity.clientHost)
  );
}

function metadataBytes({ protocols }: MemberConfig): number {
  let bytes = 0;
  for (const metadata of protocols.values()) bytes += metadata.length;
  return bytes;
}

export function memberConfigOf(request: JoinRequest): MemberConfig {
  return {
    rebalanceTimeoutMs: request.rebalanceTimeoutMs,
    sessionTimeoutMs: request.sessionTimeoutMs,
    protocols: copyProtocols(request.protocols),
  };
}

/** Copies the metadata out of the request; a name that comes twice counts once. */
function copyProtocols(protocols: readonly JoinProtocol[]): Map<string, Buffer> {
  const copies = new Map<string, Buffer>();
  for (const { name, metadata } of protocols) {
    if (!copies.has(name)) copies.set(name, Buffer.from(metadata));
  }
  return copies;
}

/** Kafka's "the same metadata": names, their order and their bytes. */
export function isSameProtocols(
  a: ReadonlyMap<string, Buffer>,
  b: ReadonlyMap<string, Buffer>,
): boolean {
  if (a.size !== b.size) return false;
  const others = b.entries();
  for (const [name, metadata] of a) {
    const other = others.next().value;
    if (other === undefined || other[0] !== name || !other[1].equals(metadata)) return false;
  }
  return true;
}
