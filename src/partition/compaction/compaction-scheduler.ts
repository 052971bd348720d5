/**
 * Schedules compaction for a shard. Leaders propose compaction limits, and every replica cleans its
 * own log up to the committed ones. All partitions are checked every `log.cleaner.backoff.ms`,
 * without waking the quiescent ones. Active partitions are checked more often, so that the steps
 * that follow a new point do not each wait that long. Shard thread.
 */
import { LograftError } from '../../base/errors.js';
import type { MonotonicMs } from '../../base/units.js';
import type { PrefixDamage } from '../../log/compaction/generation.js';
import type { Partition } from '../partition.js';
import { Cleaning, dueCleaning } from './cleaning.js';
import { nextLimits } from './compaction-limits.js';
import type { CompactionContext } from './compaction-options.js';
import { FollowerHolds } from './follower-holds.js';
import { needsDownload, PrefixDownload, planDownload } from './prefix-download.js';
import { PrefixServer } from './prefix-server.js';
import { TaskQueue } from './task-queue.js';

const ACTIVE_CHECK_MS = 200;
/** Each has one chunk in flight. */
const DOWNLOADS_MAX = 4;
const RETRY_MS = 250;

export class CompactionScheduler {
  readonly server: PrefixServer;
  readonly #context: CompactionContext;
  readonly #holds: FollowerHolds;
  readonly #cleanings: TaskQueue<Partition>;
  readonly #downloads: TaskQueue<Partition>;
  readonly #reported = new WeakSet<PrefixDamage>();
  #nextRoundMs: MonotonicMs = Number.NEGATIVE_INFINITY;
  #nextActiveCheckMs: MonotonicMs = Number.NEGATIVE_INFINITY;

  constructor(context: CompactionContext) {
    const { clock } = context;
    this.#context = context;
    this.#holds = new FollowerHolds(clock, context.replicaWaitMs);
    this.server = new PrefixServer(context, this.#holds);
    this.#cleanings = new TaskQueue({
      clock,
      // A job may use the shard's whole share of the key map and of the I/O limit.
      runningMax: 1,
      backoffMs: Math.max(RETRY_MS, context.backoffMs),
      create: (partition) => this.#newCleaning(partition),
    });
    this.#downloads = new TaskQueue({
      clock,
      runningMax: DOWNLOADS_MAX,
      backoffMs: RETRY_MS,
      create: (partition, failures) => this.#newDownload(partition, failures),
    });
  }

  tick(nowMs: MonotonicMs, all: Iterable<Partition>, active: Iterable<Partition>): void {
    if (nowMs >= this.#nextRoundMs) {
      this.#nextRoundMs = nowMs + this.#context.backoffMs;
      for (const partition of all) this.#check(partition, true);
    } else if (nowMs >= this.#nextActiveCheckMs) {
      this.#nextActiveCheckMs = nowMs + ACTIVE_CHECK_MS;
      for (const partition of active) this.#check(partition, false);
    }
    this.#cleanings.tick(nowMs);
    this.#downloads.tick(nowMs);
    this.server.tick(nowMs);
  }

  /** Cancels all work for a partition. Call it before closing the log. */
  remove(partition: Partition): void {
    this.#cleanings.remove(partition);
    this.#downloads.remove(partition);
    this.server.remove(partition);
  }

  #check(partition: Partition, isRound: boolean): void {
    if (partition.failure !== null) return;
    // A topic keeps its prefix when compaction is turned off.
    if (needsDownload(partition)) this.#requestDownload(partition);
    if (partition.log.config.compaction === null) return;
    if (dueCleaning(partition, this.#context.clock.wallMs()) !== null) {
      this.#cleanings.request(partition);
    }
    try {
      this.#maybePropose(partition, isRound);
    } catch (error) {
      if (!(error instanceof LograftError)) throw error;
      const { topic, group } = partition;
      this.#context.logger.warn({ topic, ...group, error: error.message }, 'log cannot be read');
    }
  }

  #requestDownload(partition: Partition): void {
    this.#downloads.request(partition);
    const { topic, group, log } = partition;
    const { damage } = log.prefix;
    if (damage === null || this.#reported.has(damage)) return;
    this.#reported.add(damage);
    this.#context.logger.error({ topic, ...group, ...damage }, 'corruption in the compacted log');
  }

  #maybePropose(partition: Partition, mayMovePoint: boolean): void {
    const { clock, logger, isEnabled } = this.#context;
    const { replica, log, topic, group } = partition;
    const config = log.config.compaction;
    if (config === null || replica.role !== 'leader' || !isEnabled()) return;
    // Each entry builds on the previous one, so that one must have been applied.
    if (replica.commitPosition.marks < replica.logEnd.marks) return;
    const heldOffset = mayMovePoint ? this.#holds.heldOffset(replica) : null;
    const limits = nextLimits(partition, { config, nowMs: clock.wallMs(), heldOffset });
    if (limits === null || !replica.proposeCompaction(limits)) return;
    const { pointOffset, horizonOffset } = limits;
    logger.debug({ topic, ...group, pointOffset, horizonOffset }, 'compaction limits proposed');
  }

  #newCleaning(partition: Partition): Cleaning | null {
    const endOffset = dueCleaning(partition, this.#context.clock.wallMs());
    if (endOffset === null) return null;
    // A follower may have appeared since the point was chosen. It needs the tail to catch up.
    const { replica, log } = partition;
    const isHeld = endOffset > Math.max(log.logStart.offset, this.#holds.heldOffset(replica));
    return isHeld ? null : new Cleaning(this.#context, partition, endOffset);
  }

  #newDownload(partition: Partition, failures: number): PrefixDownload | null {
    const plan = planDownload(partition, this.#context.self.nodeId, failures);
    if (plan === null) return null;
    // Consumers cannot read past the corruption until the repair is complete.
    if (plan.purpose === 'repair' && failures === 0) partition.replica.transferLeadership();
    return new PrefixDownload(this.#context, partition, plan);
  }
}
