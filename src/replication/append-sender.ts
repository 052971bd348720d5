/**
 * Sends what a leader's Raft core requests: log slices and snapshot chunks. A message that a link
 * refuses is reported to the core and read again later, so only captured snapshots are buffered
 * here. Shard thread.
 */
import { assert } from '../base/assert.js';
import type { PartitionKey, VoterId } from '../base/partition-key.js';
import { isSamePosition, type Position } from '../base/position.js';
import type { NodeId } from '../base/units.js';
import type { LogRange, LogSlice } from '../log/log-types.js';
import type { PartitionLog } from '../log/partition-log.js';
import type { Slice } from '../raft/messages.js';
import type { RaftGroup } from '../raft/raft-group.js';
import type { Need, Order } from '../raft/ready.js';
import { CorruptLogError } from '../log/disk/storage-error.js';
import { isDiskFull } from './storage-errors.js';
import type { ReplicationThrottle } from './replication-throttle.js';
import type { SpaceRules } from './space-rules.js';
import type { PeerTransport, ReplicaEvents, StateSnapshots } from './replica-ports.js';

export type SenderOptions = {
  readonly group: PartitionKey;
  readonly log: PartitionLog;
  readonly transport: PeerTransport;
  readonly snapshots?: StateSnapshots | undefined;
  readonly events: Pick<ReplicaEvents, 'onCorruption'>;
  readonly copies?: ReplicationThrottle | undefined;
};

type Captured = { readonly position: Position; readonly bytes: Uint8Array };

const NOTHING = new Uint8Array(0);

export class AppendSender {
  readonly #raft: RaftGroup;
  readonly #options: SenderOptions;
  readonly #space: SpaceRules;
  /**
   * Allocated lazily, like {@link #sizes}, because most partitions never have a lagging follower.
   */
  #captured: Map<NodeId, Captured> | null = null;
  readonly #maySend = (to: VoterId, need: Need): boolean =>
    need === 'copy' ? this.#hasCopyBudget(to) : this.#maySendToSpares();
  /** A new replica is throttled, so {@link sendAll} must be called again later. */
  isThrottled = false;
  /** The next {@link sendAll} includes the followers that the quorum does not need. */
  areSparesDue = false;
  /** The size of the log at the last send to each new replica. */
  #sizes: Map<NodeId, number> | null = null;

  readonly #holdSpares: () => boolean;

  /**
   * `holdSpares` returns true to delay an append to spare followers until `areSparesDue` is set.
   */
  constructor(
    raft: RaftGroup,
    options: SenderOptions,
    space: SpaceRules,
    holdSpares: () => boolean,
  ) {
    this.#space = space;
    this.#raft = raft;
    this.#holdSpares = holdSpares;
    this.#options = options;
  }

  /** Sends until everything is out, the windows are full or the links refuse. */
  sendAll(): void {
    this.isThrottled = false;
    while (true) {
      let orders = this.#raft.takeOrders(this.#maySend);
      if (this.#space.isAnyNodeLow) orders = orders.flatMap((order) => this.#withinSpace(order));
      if (orders.length === 0) break;
      for (const order of orders) this.#execute(order);
    }
    this.areSparesDue = false;
  }

  /** Shortens or drops an append to a follower that is low on disk space. */
  #withinSpace(order: Order): Order[] {
    if (order.kind !== 'append') return [order];
    const { to, from } = order;
    const limit = this.#reading(() => this.#space.limitFor(to.nodeId, from, order.limit)) ?? from;
    // A probe needs no entries.
    const isProbe = (): boolean =>
      this.#raft.followers().some(({ id, state }) => id === to && state === 'probe');
    return !isSamePosition(limit, from) || isProbe() ? [{ ...order, limit }] : [];
  }

  #maySendToSpares(): boolean {
    return this.areSparesDue || !this.#holdSpares();
  }

  #hasCopyBudget({ nodeId }: VoterId): boolean {
    const { copies, log } = this.#options;
    if (copies === undefined) return true;
    const { sizeBytes } = log;
    this.#sizes ??= new Map();
    copies.grow(Math.max(0, sizeBytes - (this.#sizes.get(nodeId) ?? sizeBytes)));
    this.#sizes.set(nodeId, sizeBytes);
    if (!copies.isSpent) return true;
    this.isThrottled = true;
    return false;
  }

  #execute(order: Order): void {
    switch (order.kind) {
      case 'append':
        this.#captured?.delete(order.to.nodeId);
        return this.#sendAppend(order);
      case 'capture':
        return this.#capture(order);
      case 'chunk':
        return this.#sendChunk(order);
    }
  }

  #sendAppend(order: Order & { kind: 'append' }): void {
    const { transport, group, log } = this.#options;
    const read = this.#reading(() => log.slicesBetween(order.from, order.limit, order.bytesMax));
    if (read === null) {
      this.#raft.sendRefused(order.to);
      return;
    }
    const ranges: LogRange[] = [];
    const slices = read.map((slice) => describe(slice, ranges));
    if (order.need === 'copy') for (const { length } of ranges) this.#options.copies?.spend(length);
    const hasEntries =
      order.from.offset < order.limit.offset || order.from.marks < order.limit.marks;
    assert(!hasEntries || slices.length > 0, 'the log contains the requested range', { order });
    const message = this.#raft.appendMessage(order.to, slices);
    const isSent = transport.send(order.to.nodeId, group, message, ranges);
    if (!isSent) this.#raft.sendRefused(order.to);
  }

  /**
   * Returns null if the disk is too full to prepare the read, or if the log is corrupt. Corruption
   * is reported to the owner.
   */
  #reading<T>(read: () => T): T | null {
    const { events } = this.#options;
    try {
      return read();
    } catch (error) {
      if (isDiskFull(error)) return null;
      if (!(error instanceof CorruptLogError) || events.onCorruption === undefined) throw error;
      events.onCorruption(error.offset);
      return null;
    }
  }

  #capture(order: Order & { kind: 'capture' }): void {
    const { snapshots, log } = this.#options;
    // The follower downloads a compacted prefix, which includes the state.
    const isOffer = log.prefix.endOffset > 0;
    const state = isOffer ? undefined : snapshots?.capture();
    const captured = state ?? { position: log.logStart, bytes: NOTHING };
    this.#captured ??= new Map();
    this.#captured.set(order.to.nodeId, captured);
    this.#raft.offerSnapshot(order.to, captured.position, captured.bytes.length, isOffer);
  }

  #sendChunk(order: Order & { kind: 'chunk' }): void {
    const captured = this.#captured?.get(order.to.nodeId);
    assert(captured !== undefined, 'a snapshot is captured before it is sent', {
      to: order.to.nodeId,
    });
    const bytes = captured.bytes.subarray(order.start, order.end);
    const message = this.#raft.snapshotMessage(order.to, order.start, bytes);
    const { transport, group } = this.#options;
    if (!transport.send(order.to.nodeId, group, message, [])) this.#raft.sendRefused(order.to);
  }
}

/** Returns the slice's wire descriptor and adds its file range to `ranges`. */
function describe(slice: LogSlice, ranges: LogRange[]): Slice {
  if (slice.kind === 'mark') return slice;
  ranges.push(slice.range);
  const { from, to, epoch, range } = slice;
  return { kind: 'batches', from, to, epoch, byteLength: range.length };
}
