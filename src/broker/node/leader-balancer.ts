/**
 * Returns leadership to a partition's preferred replica once that node has been up for a while.
 * Each node transfers only its own leaderships, a few at a time. Runs on the main thread.
 */
import type { Clock } from '../../base/clock.js';
import { type PartitionKey, formatPartitionKey } from '../../base/partition-key.js';
import type { MonotonicMs, NodeId } from '../../base/units.js';
import type { ClusterImage } from '../../control/image/image.js';
import { balanceLeaders, type LeaderTransfer } from '../../control/leader-balance.js';
import type { LeaderTable } from '../../control/image/leader-table.js';
import type { BrokerSettings } from '../../config/settings.js';
import type { StableNodes } from './stable-nodes.js';

const TRANSFERS_MAX = 16;
/** The delay after a full round. At the normal interval, thousands would take hours. */
const NEXT_MS = 500;
/** The longest backoff for a partition whose leadership keeps returning. */
const BACKOFF_MS_MAX = 60_000;

type Backoff = { readonly ms: number; readonly untilMs: MonotonicMs };

export type LeaderBalancerOptions = {
  readonly self: NodeId;
  readonly clock: Clock;
  readonly settings: BrokerSettings;
  readonly steady: StableNodes;
  /** False if the node is low on disk space and would refuse writes. */
  readonly hasFreeSpace: (nodeId: NodeId) => boolean;
  readonly transfer: (transfer: LeaderTransfer) => void;
};

export class LeaderBalancer {
  readonly #options: LeaderBalancerOptions;
  readonly #intervalMs: number;
  /** Backoffs of recently transferred partitions. Each attempt briefly interrupts writes. */
  readonly #backoffs = new Map<string, Backoff>();
  #nextMs: MonotonicMs = 0;

  constructor(options: LeaderBalancerOptions) {
    this.#options = options;
    this.#intervalMs = options.settings['leader.imbalance.check.interval.seconds'] * 1_000;
  }

  tick(image: ClusterImage, table: LeaderTable): void {
    const { clock, self, settings, steady, hasFreeSpace, transfer } = this.#options;
    const nowMs = clock.monotonicMs();
    if (nowMs < this.#nextMs || !settings['auto.leader.rebalance.enable']) return;
    const isSteady = (nodeId: NodeId): boolean => steady.isSteady(nodeId) && hasFreeSpace(nodeId);
    this.#expireBackoffs(nowMs);
    const isBackingOff = (group: PartitionKey): boolean =>
      (this.#backoffs.get(formatPartitionKey(group))?.untilMs ?? 0) > nowMs;
    const limits = { isSteady, isBackingOff, transfersMax: TRANSFERS_MAX };
    const transfers = balanceLeaders({ image, table, self, ...limits });
    const hasMore = transfers.length === TRANSFERS_MAX;
    this.#nextMs = nowMs + (hasMore ? Math.min(NEXT_MS, this.#intervalMs) : this.#intervalMs);
    for (const one of transfers) {
      this.#backOff(formatPartitionKey(one), nowMs);
      transfer(one);
    }
  }

  /** Starts at one interval and doubles. */
  #backOff(key: string, nowMs: MonotonicMs): void {
    const before = this.#backoffs.get(key);
    const ms = before === undefined ? this.#intervalMs : Math.min(before.ms * 2, BACKOFF_MS_MAX);
    this.#backoffs.set(key, { ms, untilMs: nowMs + ms });
  }

  /** A leadership that has not returned for this long was transferred successfully. */
  #expireBackoffs(nowMs: MonotonicMs): void {
    for (const [key, { ms, untilMs }] of this.#backoffs) {
      if (nowMs > untilMs + ms + BACKOFF_MS_MAX / 2) this.#backoffs.delete(key);
    }
  }
}
