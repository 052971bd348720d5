/**
 * Tracks how long each node has been live. A node that has just returned gets no leaderships yet,
 * because clients are still backing off from it. Runs on the main thread.
 */
import type { Clock } from '../../base/clock.js';
import type { MonotonicMs, NodeId } from '../../base/units.js';
import type { ClusterImage } from '../../control/image/image.js';

const STEADY_MS = 3_000;

export class StableNodes {
  readonly #clock: Clock;
  readonly #live = new Map<NodeId, { incarnation: string; sinceMs: MonotonicMs }>();

  constructor(clock: Clock) {
    this.#clock = clock;
  }

  /** Compares incarnations, because a node can restart without being fenced. */
  onImage(image: ClusterImage): void {
    const sinceMs = this.#clock.monotonicMs();
    for (const { nodeId, incarnation, isFenced } of image.brokers.values()) {
      if (isFenced) this.#live.delete(nodeId);
      else if (this.#live.get(nodeId)?.incarnation !== incarnation) {
        this.#live.set(nodeId, { incarnation, sinceMs });
      }
    }
  }

  isSteady(nodeId: NodeId): boolean {
    return this.#clock.monotonicMs() - this.#sinceMs(nodeId) >= STEADY_MS;
  }

  /** The stable nodes, or else the one that has been live longest. */
  among(nodeIds: readonly NodeId[]): NodeId[] {
    const steady = nodeIds.filter((nodeId) => this.isSteady(nodeId));
    if (steady.length > 0) return steady;
    return [...nodeIds].sort((a, b) => this.#sinceMs(a) - this.#sinceMs(b)).slice(0, 1);
  }

  #sinceMs(nodeId: NodeId): MonotonicMs {
    return this.#live.get(nodeId)?.sinceMs ?? Number.POSITIVE_INFINITY;
  }
}
