/**
 * Tracks the feature level that each broker supports. Levels come from heartbeats and are not
 * stored in the metadata log, because an older release would drop them from its snapshots. Pure.
 */
import type { MonotonicMs, NodeId } from '../../base/units.js';
import type { BrokerImage, ClusterImage } from '../image/image.js';
import { FEATURE_ABSENCE_MS } from '../limits.js';
import type { HeartbeatMessage } from '../messages.js';

/** Assumed for releases that report no level. */
const FIRST_LEVEL = 1;

type Report = {
  readonly incarnation: string;
  readonly level: number;
  readonly reportedAtMs: MonotonicMs;
};

export class FeatureLevels {
  /** Highest level that this process supports. */
  readonly #levelMax: number;
  readonly #reports = new Map<NodeId, Report>();

  constructor(levelMax: number) {
    this.#levelMax = levelMax;
  }

  onHeartbeat(
    { nodeId, incarnation, featureLevelMax }: HeartbeatMessage,
    nowMs: MonotonicMs,
  ): void {
    const level = featureLevelMax ?? FIRST_LEVEL;
    this.#reports.set(nodeId, { incarnation, level, reportedAtMs: nowMs });
  }

  /**
   * The highest level that all brokers support, and at least the current one. A stopped broker may
   * restart on the same release, so its last report counts until FEATURE_ABSENCE_MS has passed.
   */
  allowed(image: ClusterImage, nowMs: MonotonicMs): number {
    if (image.brokers.size === 0) return image.featureLevel;
    let allowed = this.#levelMax;
    for (const broker of image.brokers.values()) {
      const { level, reportedAtMs } = this.#reportOf(broker, nowMs);
      const isGone = broker.isFenced && nowMs - reportedAtMs > FEATURE_ABSENCE_MS;
      if (!isGone) allowed = Math.min(allowed, level);
    }
    return Math.max(allowed, image.featureLevel);
  }

  /** A process that has not sent a heartbeat yet could be of any release. */
  #reportOf({ nodeId, incarnation }: BrokerImage, nowMs: MonotonicMs): Report {
    const known = this.#reports.get(nodeId);
    if (known?.incarnation === incarnation) return known;
    const none = { incarnation, level: 0, reportedAtMs: nowMs };
    this.#reports.set(nodeId, none);
    return none;
  }
}
