/**
 * Tracks which nodes are low on disk space. Each node checks its own disk and notifies its peers,
 * so that leadership moves only to nodes that can accept writes. Runs on the main thread.
 */
import type { Clock } from '../../base/clock.js';
import type { MonotonicMs, NodeId } from '../../base/units.js';

/** Sent to every peer on a change, and on every new link. */
export type DiskSpaceMessage = { readonly kind: 'disk-room'; readonly isLow: boolean };

export function isDiskSpaceMessage(value: unknown): value is DiskSpaceMessage {
  const { kind, isLow } = (value ?? {}) as Readonly<Record<string, unknown>>;
  return kind === 'disk-room' && typeof isLow === 'boolean';
}

export type DiskSpaceMonitorOptions = {
  readonly self: NodeId;
  readonly clock: Clock;
  /** log.free.bytes.min */
  readonly freeBytesMin: number;
  readonly freeBytes: () => number;
  /** Returns false if the message could not be queued. */
  readonly send: (to: NodeId, message: DiskSpaceMessage) => boolean;
  /** Receives all nodes that are low on space, including this one. */
  readonly onChange: (low: readonly NodeId[]) => void;
};

const CHECK_INTERVAL_MS = 250;

export class DiskSpaceMonitor {
  readonly #options: DiskSpaceMonitorOptions;
  readonly #low = new Set<NodeId>();
  readonly #linked = new Set<NodeId>();
  /** Peers that have not been sent the current state. */
  readonly #unnotified = new Set<NodeId>();
  #nextCheckMs: MonotonicMs = Number.NEGATIVE_INFINITY;

  constructor(options: DiskSpaceMonitorOptions) {
    this.#options = options;
  }

  isLow(nodeId: NodeId): boolean {
    return this.#low.has(nodeId);
  }

  tick(): void {
    const { clock, self, freeBytes, freeBytesMin, send } = this.#options;
    const nowMs = clock.monotonicMs();
    if (nowMs < this.#nextCheckMs) return;
    this.#nextCheckMs = nowMs + CHECK_INTERVAL_MS;
    const isLow = freeBytes() < freeBytesMin;
    if (this.#set(self, isLow)) {
      for (const nodeId of this.#linked) this.#unnotified.add(nodeId);
    }
    for (const nodeId of this.#unnotified) {
      if (send(nodeId, { kind: 'disk-room', isLow })) this.#unnotified.delete(nodeId);
    }
  }

  onLinkUp(peer: NodeId): void {
    this.#linked.add(peer);
    this.#unnotified.add(peer);
  }

  onLinkDown(peer: NodeId): void {
    this.#linked.delete(peer);
    this.#unnotified.delete(peer);
    this.#set(peer, false);
  }

  onMessage(from: NodeId, { isLow }: DiskSpaceMessage): void {
    this.#set(from, isLow);
  }

  /** Returns whether the state changed. */
  #set(nodeId: NodeId, isLow: boolean): boolean {
    if (isLow === this.#low.has(nodeId)) return false;
    if (isLow) this.#low.add(nodeId);
    else this.#low.delete(nodeId);
    this.#options.onChange([...this.#low]);
    return true;
  }
}
