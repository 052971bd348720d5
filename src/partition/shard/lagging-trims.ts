/**
 * Frees space on followers that are sent no client data because their disk is low. The leader's
 * log-start entries lie behind that data, so they ask it for its log start. Shard thread.
 */
import { LEADER_NONE } from '../../base/units.js';
import type { Partition } from '../partition.js';
import type { ShardOptions } from './shard-options.js';

const REQUESTS_MAX = 256;

export class LaggingTrims {
  readonly #leaderOf: ShardOptions['leaderOf'];
  /** The partitions that are left in this round. */
  #due: Partition[] = [];
  #requestCount = 0;

  constructor({ leaderOf }: Pick<ShardOptions, 'leaderOf'>) {
    this.#leaderOf = leaderOf;
  }

  /** Call every second while the disk is low. A follower that lags is never quiescent. */
  step(awake: Iterable<Partition>): void {
    if (this.#due.length === 0) this.#due = [...awake].filter(mayFreeSpace);
    for (let left = REQUESTS_MAX - this.#requestCount; left > 0; left--) this.#askNext();
  }

  #askNext(): void {
    const partition = this.#due.pop();
    if (partition === undefined || this.#leaderOf === undefined) return;
    const { replica, group } = partition;
    const { leaderEpoch } = replica;
    this.#requestCount++;
    this.#leaderOf(group).offsetFor({ kind: 'earliest' }, leaderEpoch, ({ error, offset }) => {
      this.#requestCount--;
      const isCurrent = mayFreeSpace(partition) && replica.leaderEpoch === leaderEpoch;
      if (error === null && isCurrent) partition.trimTo(offset);
    });
  }
}

function mayFreeSpace({ failure, replica, log }: Partition): boolean {
  const isFollowing = replica.role === 'follower' && replica.leaderId !== LEADER_NONE;
  return failure === null && isFollowing && log.logStartOffset < replica.highWatermark;
}
