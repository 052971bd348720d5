/**
 * Works off a leader's orders: reads slices from the log for followers, captures snapshots and cuts
 * them into chunks. What a link does not take is reported back and read again later; no bytes wait
 * here but a captured snapshot. Shard thread.
 */
import { assert } from '../base/assert.js';
import type { GroupKey, VoterId } from '../base/group.js';
import type { Position } from '../base/position.js';
import type { NodeId } from '../base/units.js';
import type { LogRange, LogSlice } from '../log/log-types.js';
import type { PartitionLog } from '../log/partition-log.js';
import type { Slice } from '../raft/messages.js';
import type { RaftGroup } from '../raft/raft-group.js';
import type { Need, Order } from '../raft/ready.js';
import { DamagedLogError } from '../log/disk/storage-error.js';
import { isDiskFull } from './storage-errors.js';
import type { CopyBudget } from './copy-budget.js';
import type { PeerTransport, ReplicaEvents, StateSnapshots } from './replica-ports.js';

export type SenderOptions = {
  readonly group: GroupKey;
  readonly log: PartitionLog;
  readonly transport: PeerTransport;
  readonly snapshots?: StateSnapshots | undefined;
  readonly events: Pick<ReplicaEvents, 'onDamaged'>;
  readonly copies?: CopyBudget | undefined;
};

type Captured = { readonly position: Position; readonly bytes: Uint8Array };

const NOTHING = new Uint8Array(0);

export class OrderSender {
  readonly #raft: RaftGroup;
  readonly #options: SenderOptions;
  /** Null until it is needed, as {@link #sizes}: of most groups nobody is ever far behind. */
  #captured: Map<NodeId, Captured> | null = null;
  readonly #mayGo = (to: VoterId, need: Need): boolean =>
    need === 'copy' ? this.#takeCopyTurn(to) : this.#mayGoToSpares();
  /** A new replica waits until there is budget again: {@link sendAll} is to be called then. */
  isHeldBack = false;
  /** The next {@link sendAll} is for the spare voters, too. */
  areSparesDue = false;
  /** Of the log, when each new replica was last sent something. */
  #sizes: Map<NodeId, number> | null = null;

  readonly #holdSpares: () => boolean;

  /** `holdSpares`: spare voters lack something; true where `areSparesDue` will be set for them. */
  constructor(raft: RaftGroup, options: SenderOptions, holdSpares: () => boolean) {
    this.#raft = raft;
    this.#holdSpares = holdSpares;
    this.#options = options;
  }

  /** Until there is no order left: windows are full, links refuse, or everything is sent. */
  sendAll(): void {
    this.isHeldBack = false;
    while (true) {
      const orders = this.#raft.takeOrders(this.#mayGo);
      if (orders.length === 0) break;
      for (const order of orders) this.#workOff(order);
    }
    this.areSparesDue = false;
  }

  #mayGoToSpares(): boolean {
    return this.areSparesDue || !this.#holdSpares();
  }

  #takeCopyTurn({ nodeId }: VoterId): boolean {
    const { copies, log } = this.#options;
    if (copies === undefined) return true;
    const { sizeBytes } = log;
    this.#sizes ??= new Map();
    copies.grow(Math.max(0, sizeBytes - (this.#sizes.get(nodeId) ?? sizeBytes)));
    this.#sizes.set(nodeId, sizeBytes);
    if (!copies.isSpent) return true;
    this.isHeldBack = true;
    return false;
  }

  #workOff(order: Order): void {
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
    const { transport, group } = this.#options;
    const read = this.#read(order);
    if (read === null) {
      this.#raft.sendRefused(order.to);
      return;
    }
    const ranges: LogRange[] = [];
    const slices = read.map((slice) => describe(slice, ranges));
    if (order.need === 'copy') for (const { length } of ranges) this.#options.copies?.spend(length);
    const isNews = order.from.offset < order.limit.offset || order.from.marks < order.limit.marks;
    assert(!isNews || slices.length > 0, 'the log has what the core believes it has', { order });
    const message = this.#raft.appendMessage(order.to, slices);
    const isSent = transport.send(order.to.nodeId, group, message, ranges);
    if (!isSent) this.#raft.sendRefused(order.to);
  }

  /**
   * Null while the disk is so full that the log cannot even tidy up for a read, and where the log
   * is damaged, which the owner is told.
   */
  #read(order: Order & { kind: 'append' }): LogSlice[] | null {
    const { log, events } = this.#options;
    try {
      return log.slicesBetween(order.from, order.limit, order.bytesMax);
    } catch (error) {
      if (isDiskFull(error)) return null;
      if (!(error instanceof DamagedLogError) || events.onDamaged === undefined) throw error;
      events.onDamaged(error.offset);
      return null;
    }
  }

  #capture(order: Order & { kind: 'capture' }): void {
    const { snapshots, log } = this.#options;
    const captured = snapshots?.capture() ?? { position: log.logStart, bytes: NOTHING };
    this.#captured ??= new Map();
    this.#captured.set(order.to.nodeId, captured);
    this.#raft.offerSnapshot(order.to, captured.position, captured.bytes.length);
  }

  #sendChunk(order: Order & { kind: 'chunk' }): void {
    const captured = this.#captured?.get(order.to.nodeId);
    assert(captured !== undefined, 'chunks are of a captured snapshot', { to: order.to.nodeId });
    const bytes = captured.bytes.subarray(order.start, order.end);
    const message = this.#raft.snapshotMessage(order.to, order.start, bytes);
    const { transport, group } = this.#options;
    if (!transport.send(order.to.nodeId, group, message, [])) this.#raft.sendRefused(order.to);
  }
}

/** The words for a slice; its bytes go to `ranges`. */
function describe(slice: LogSlice, ranges: LogRange[]): Slice {
  if (slice.kind === 'mark') return slice;
  ranges.push(slice.range);
  const { from, to, epoch, range } = slice;
  return { kind: 'batches', from, to, epoch, byteLength: range.length };
}
