/**
 * Tracks which nodes are low on disk space. Each node checks its own disk and notifies its peers,
 * so that leaders neither fill its headroom nor hand it their leaderships. Runs on the main thread.
 */
import { isCount } from '../../base/checks.js';
import type { NodeId } from '../../base/units.js';
import { VERSION_WITH_FREE_BYTES } from '../../replication/transport/peer-version.js';

/** Sent to every peer on a change, and on every new link. */
export type DiskSpaceMessage = {
  readonly kind: 'disk-room';
  readonly isLow: boolean;
  /** Only while low, and rounded down. */
  readonly freeBytes?: number;
};

export function isDiskSpaceMessage(value: unknown): value is DiskSpaceMessage {
  const { kind, isLow, freeBytes = 0 } = (value ?? {}) as Readonly<Record<string, unknown>>;
  return kind === 'disk-room' && typeof isLow === 'boolean' && isCount(freeBytes);
}

export type DiskSpaceMonitorOptions = {
  readonly self: NodeId;
  /** log.free.bytes.min */
  readonly freeBytesMin: number;
  readonly freeBytes: () => number;
  /** The peer version of the link to a node. */
  readonly versionOf: (nodeId: NodeId) => number;
  /** Returns false if the message could not be queued. */
  readonly send: (to: NodeId, message: DiskSpaceMessage) => boolean;
  /** Receives the free bytes of all nodes that are low on space, including this one. */
  readonly onChange: (low: ReadonlyMap<NodeId, number>) => void;
};

export class DiskSpaceMonitor {
  readonly #options: DiskSpaceMonitorOptions;
  readonly #low = new Map<NodeId, number>();
  readonly #linked = new Set<NodeId>();
  /** The last reports of disconnected peers. On a new link they hold until its first report. */
  readonly #lowWhenLost = new Map<NodeId, number | undefined>();
  /** Peers that have not been sent the current state. */
  readonly #unnotified = new Set<NodeId>();

  constructor(options: DiskSpaceMonitorOptions) {
    this.#options = options;
  }

  isLow(nodeId: NodeId): boolean {
    return this.#low.has(nodeId);
  }

  tick(): void {
    const { self, freeBytesMin, versionOf, send } = this.#options;
    const measured = this.#options.freeBytes();
    const isLow = measured < freeBytesMin;
    const freeBytes = roundDown(measured);
    if (this.#set(self, isLow ? freeBytes : undefined)) {
      for (const nodeId of this.#linked) this.#unnotified.add(nodeId);
    }
    for (const nodeId of this.#unnotified) {
      const detail = isLow && versionOf(nodeId) >= VERSION_WITH_FREE_BYTES && { freeBytes };
      if (send(nodeId, { kind: 'disk-room', isLow, ...detail })) this.#unnotified.delete(nodeId);
    }
  }

  onLinkUp(peer: NodeId): void {
    this.#linked.add(peer);
    this.#unnotified.add(peer);
    this.#set(peer, this.#low.get(peer) ?? this.#lowWhenLost.get(peer));
    this.#lowWhenLost.delete(peer);
  }

  onLinkDown(peer: NodeId): void {
    this.#linked.delete(peer);
    this.#unnotified.delete(peer);
    if (this.#low.has(peer)) this.#lowWhenLost.set(peer, this.#low.get(peer));
    this.#set(peer, undefined);
  }

  /** An older node is assumed to have all of its headroom. */
  onMessage(from: NodeId, { isLow, freeBytes }: DiskSpaceMessage): void {
    this.#set(from, isLow ? (freeBytes ?? this.#options.freeBytesMin) : undefined);
  }

  /** `freeBytes` is undefined unless the node is low. Returns whether the state changed. */
  #set(nodeId: NodeId, freeBytes: number | undefined): boolean {
    if (freeBytes === this.#low.get(nodeId)) return false;
    if (freeBytes === undefined) this.#low.delete(nodeId);
    else this.#low.set(nodeId, freeBytes);
    this.#options.onChange(new Map(this.#low));
    return true;
  }
}

/** Keeps four significant bits, so that small changes send no message. */
function roundDown(bytes: number): number {
  return bytes - (bytes % 2 ** Math.max(0, Math.floor(Math.log2(bytes)) - 3));
}
