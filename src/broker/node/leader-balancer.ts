/**
 * Gives leadership back to the first replica of a partition once its node has been steady for a
 * while. Each node moves only what it leads itself, a few at a time. Main thread.
 */
import type { Clock } from '../../base/clock.js';
import { type GroupKey, groupText } from '../../base/group.js';
import type { MonotonicMs, NodeId } from '../../base/units.js';
import type { ClusterImage } from '../../control/image/image.js';
import { balanceLeaders, type LeaderTransfer } from '../../control/leader-balance.js';
import type { LeaderTable } from '../../control/image/leader-table.js';
import type { BrokerSettings } from '../../config/settings.js';
import type { SteadyNodes } from './steady-nodes.js';

const TRANSFERS_MAX = 16;
/** After so many at once the next ones wait no longer than this, or thousands would take hours. */
const NEXT_MS = 500;
/** A partition that is here again after it was given away is kept longer each time, up to this. */
const REST_MS_MAX = 60_000;

type Rest = { readonly ms: number; readonly untilMs: MonotonicMs };

export type LeaderBalancerOptions = {
  readonly self: NodeId;
  readonly clock: Clock;
  readonly settings: BrokerSettings;
  readonly steady: SteadyNodes;
  /** False: the node would refuse what it leads. */
  readonly hasRoom: (nodeId: NodeId) => boolean;
  readonly transfer: (transfer: LeaderTransfer) => void;
};

export class LeaderBalancer {
  readonly #options: LeaderBalancerOptions;
  readonly #intervalMs: number;
  /** Of partitions that were given away lately. Each attempt costs a moment without acks. */
  readonly #rests = new Map<string, Rest>();
  #nextMs: MonotonicMs = 0;

  constructor(options: LeaderBalancerOptions) {
    this.#options = options;
    this.#intervalMs = options.settings['leader.imbalance.check.interval.seconds'] * 1_000;
  }

  tick(image: ClusterImage, table: LeaderTable): void {
    const { clock, self, settings, steady, hasRoom, transfer } = this.#options;
    const nowMs = clock.monotonicMs();
    if (nowMs < this.#nextMs || !settings['auto.leader.rebalance.enable']) return;
    const isSteady = (nodeId: NodeId): boolean => steady.isSteady(nodeId) && hasRoom(nodeId);
    this.#forgetRests(nowMs);
    const isResting = (group: GroupKey): boolean =>
      (this.#rests.get(groupText(group))?.untilMs ?? 0) > nowMs;
    const limits = { isSteady, isResting, transfersMax: TRANSFERS_MAX };
    const transfers = balanceLeaders({ image, table, self, ...limits });
    const hasMore = transfers.length === TRANSFERS_MAX;
    this.#nextMs = nowMs + (hasMore ? Math.min(NEXT_MS, this.#intervalMs) : this.#intervalMs);
    for (const one of transfers) {
      this.#rest(groupText(one), nowMs);
      transfer(one);
    }
  }

  /** From now on: one look, then two, four … */
  #rest(key: string, nowMs: MonotonicMs): void {
    const before = this.#rests.get(key);
    const ms = before === undefined ? this.#intervalMs : Math.min(before.ms * 2, REST_MS_MAX);
    this.#rests.set(key, { ms, untilMs: nowMs + ms });
  }

  /** What has not come back for a good while went well. */
  #forgetRests(nowMs: MonotonicMs): void {
    for (const [key, { ms, untilMs }] of this.#rests) {
      if (nowMs > untilMs + ms + REST_MS_MAX / 2) this.#rests.delete(key);
    }
  }
}
