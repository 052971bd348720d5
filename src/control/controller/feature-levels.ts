/**
 * Which feature level every broker understands, as the controller hears it with their heartbeats:
 * not from the metadata log, where a build that knows no levels would lose it with its next
 * snapshot. Pure but for the times it is given.
 */
import type { MonotonicMs, NodeId } from '../../base/units.js';
import type { BrokerImage, ClusterImage } from '../image/image.js';
import { FEATURE_ABSENCE_MS } from '../limits.js';
import type { HeartbeatMessage } from '../messages.js';

/** What builds understand that do not say it. */
const FIRST_LEVEL = 1;

type Word = {
  readonly incarnation: string;
  readonly level: number;
  readonly heardAtMs: MonotonicMs;
};

export class FeatureLevels {
  /** Of this process. */
  readonly #levelMax: number;
  readonly #words = new Map<NodeId, Word>();

  constructor(levelMax: number) {
    this.#levelMax = levelMax;
  }

  heard({ nodeId, incarnation, featureLevelMax }: HeartbeatMessage, nowMs: MonotonicMs): void {
    const level = featureLevelMax ?? FIRST_LEVEL;
    this.#words.set(nodeId, { incarnation, level, heardAtMs: nowMs });
  }

  /**
   * The level that the cluster may have now; never below the one it has. A broker that is down
   * counts with what it last said, because it may come back as it was; but a dead one must not hold
   * the others back for ever.
   */
  allowed(image: ClusterImage, nowMs: MonotonicMs): number {
    if (image.brokers.size === 0) return image.featureLevel;
    let allowed = this.#levelMax;
    for (const broker of image.brokers.values()) {
      const { level, heardAtMs } = this.#wordOf(broker, nowMs);
      const isGone = broker.isFenced && nowMs - heardAtMs > FEATURE_ABSENCE_MS;
      if (!isGone) allowed = Math.min(allowed, level);
    }
    return Math.max(allowed, image.featureLevel);
  }

  /** A process that has not said anything yet may be of any build. */
  #wordOf({ nodeId, incarnation }: BrokerImage, nowMs: MonotonicMs): Word {
    const known = this.#words.get(nodeId);
    if (known?.incarnation === incarnation) return known;
    const none = { incarnation, level: 0, heardAtMs: nowMs };
    this.#words.set(nodeId, none);
    return none;
  }
}
