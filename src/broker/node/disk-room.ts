/**
 * Tracks which nodes are low on disk space. Each node checks its own disk and notifies its peers,
 * so that leadership moves only to nodes that can accept writes. Runs on the main thread.
 */
import type { Clock } from '../../base/clock.js';
import type { MonotonicMs, NodeId } from '../../base/units.js';

/** Sent to every peer on a change, and on every new link. */
export type DiskRoomMessage = { readonly kind: 'disk-room'; readonly isLow: boolean };

export function isDiskRoomMessage(value: unknown): value is DiskRoomMessage {
  const { kind, isLow } = (value ?? {}) as Readonly<Record<string, unknown>>;
  return kind === 'disk-room' && typeof isLow === 'boolean';
}

export type DiskRoomOptions = {
  readonly self: NodeId;
  readonly clock: Clock;
  /** log.free.bytes.min */
  readonly freeBytesMin: number;
  readonly freeBytes: () => number;
  /** Returns false if the message could not be queued. */
  readonly send: (to: NodeId, message: DiskRoomMessage) => boolean;
  /** Receives all nodes that are low on space, including this one. */
  readonly onChange: (low: readonly NodeId[]) => void;
};

const LOOK_MS = 250;

export class DiskRoom {
  readonly #options: DiskRoomOptions;
  readonly #low = new Set<NodeId>();
  readonly #linked = new Set<NodeId>();
  /** Peers that have not been sent the current state. */
  readonly #untold = new Set<NodeId>();
  #lookAtMs: MonotonicMs = Number.NEGATIVE_INFINITY;

  constructor(options: DiskRoomOptions) {
    this.#options = options;
  }

  isLow(nodeId: NodeId): boolean {
    return this.#low.has(nodeId);
  }

  tick(): void {
    const { clock, self, freeBytes, freeBytesMin, send } = this.#options;
    const nowMs = clock.monotonicMs();
    if (nowMs < this.#lookAtMs) return;
    this.#lookAtMs = nowMs + LOOK_MS;
    const isLow = freeBytes() < freeBytesMin;
    if (this.#set(self, isLow)) {
      for (const nodeId of this.#linked) this.#untold.add(nodeId);
    }
    for (const nodeId of this.#untold) {
      if (send(nodeId, { kind: 'disk-room', isLow })) this.#untold.delete(nodeId);
    }
  }

  onLinkUp(peer: NodeId): void {
    this.#linked.add(peer);
    this.#untold.add(peer);
  }

  onLinkDown(peer: NodeId): void {
    this.#linked.delete(peer);
    this.#untold.delete(peer);
    this.#set(peer, false);
  }

  onMessage(from: NodeId, { isLow }: DiskRoomMessage): void {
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
