/**
 * One cleaning pass of a replica: syncs the log up to the compaction point, runs the cleaner, and
 * swaps in its output together with the producer state at that offset. Shard thread.
 */
import { LograftError } from '../../base/errors.js';
import type { MonotonicMs, Offset, WallMs } from '../../base/units.js';
import type { CleanJob, CleanResult } from '../../log/compaction/clean-job.js';
import { type CleanerState, NEVER_CLEANED } from '../../log/compaction/cleaner-state.js';
import { isCleaningDue } from '../../log/compaction/cleaning-due.js';
import type { StagedPrefix } from '../../log/compaction/staged-prefix.js';
import { CorruptLogError } from '../../log/disk/storage-error.js';
import { COMPACTION_EVENTS } from '../../observability/shard-counters.js';
import type { Partition } from '../partition.js';
import type { CompactionContext } from './compaction-options.js';
import { needsDownload } from './prefix-download.js';
import { PrefixTask } from './prefix-task.js';

/** The offset up to which the replica should be cleaned now, or null. */
export function dueCleaning(partition: Partition, nowMs: WallMs): Offset | null {
  const { log } = partition;
  const { compaction } = partition.replica;
  const config = log.config.compaction;
  if (config === null || partition.failure !== null || needsDownload(partition)) return null;
  // With `durability=cached`, all voters can lose committed records. Only a voter's synced copy
  // would win the next election, and a prefix cannot be truncated.
  if (partition.replica.role === 'learner') return null;
  const endOffset = Math.max(compaction.pointOffset, log.prefix.endOffset);
  if (endOffset <= log.logStartOffset) return null;
  // After a restart, the replica first has to learn what is committed.
  if (endOffset > partition.lastStableOffset) return null;
  const { horizonOffset } = compaction;
  const state = cleanerStateOf(partition);
  return isCleaningDue({ config, nowMs, state, endOffset, horizonOffset }) ? endOffset : null;
}

export class Cleaning extends PrefixTask {
  readonly #endOffset: Offset;
  readonly #startedMs: MonotonicMs;

  constructor(context: CompactionContext, partition: Partition, endOffset: Offset) {
    super(context, partition);
    this.#endOffset = endOffset;
    this.#startedMs = context.clock.monotonicMs();
  }

  protected begin(): void {
    const { partition } = this;
    const producers = partition.captureProducers(this.#endOffset);
    const job = this.#job();
    partition.log.beginCleaning(this.#endOffset, (error, begun) => {
      this.own(begun?.staged ?? null);
      this.step(error, () => {
        if (begun === null) return this.end(false);
        this.#run({ ...job, plan: begun.plan }, begun.staged, producers);
      });
    });
  }

  protected poll(): void {
    if (this.#isObsolete) this.end(true);
  }

  protected report(error: Error): void {
    const { logger, counters, onCorruption } = this.context;
    counters.add('compactions', COMPACTION_EVENTS.indexOf('failed'));
    logger.warn({ ...this.name, error: error.message }, 'log cleaning failed');
    if (error instanceof CorruptLogError) onCorruption(this.partition, error.offset);
  }

  get #isObsolete(): boolean {
    const { log } = this.partition;
    const isDeleted = log.logStartOffset >= this.#endOffset;
    return log.config.compaction === null || isDeleted || needsDownload(this.partition);
  }

  #job(): Omit<CleanJob, 'plan'> {
    const { partition } = this;
    const { clock, keyMapBytesMax, bytesPerSecondMax } = this.context;
    const { logStart, config } = partition.log;
    return {
      state: cleanerStateOf(partition),
      // The prefix has no aborted records.
      aborted: partition.abortedBetween(logStart.offset, this.#endOffset),
      horizonOffset: partition.replica.compaction.horizonOffset,
      nowMs: clock.wallMs(),
      deleteRetentionMs: config.compaction?.deleteRetentionMs ?? Number.POSITIVE_INFINITY,
      keyMapBytesMax,
      bytesPerSecondMax,
    };
  }

  #run(job: CleanJob, staged: StagedPrefix, producers: Uint8Array): void {
    // The files must not be deleted until the job has stopped, even if it is cancelled.
    this.own(null);
    this.cancelStep = this.context.cleaner.clean(job, (outcome) => {
      this.cancelStep = null;
      this.own(staged);
      this.step(null, () => {
        if (outcome instanceof LograftError) throw outcome;
        const { segments, state: cleaner } = outcome;
        const contents = { segments, cleanedTo: cleaner.cleanedOffset, cleaner, state: producers };
        staged.seal(contents, (error) => this.step(error, () => this.#finish(staged, outcome)));
      });
    });
  }

  #finish(staged: StagedPrefix, { state, stats }: CleanResult): void {
    const { logger, counters, clock } = this.context;
    if (this.#isObsolete || !this.swap(staged)) return this.end(false);
    counters.add('compactions', COMPACTION_EVENTS.indexOf('cleaned'));
    const ms = Math.round(clock.monotonicMs() - this.#startedMs);
    const offsets = { endOffset: this.#endOffset, cleanedOffset: state.cleanedOffset };
    logger.info({ ...this.name, ...offsets, ...stats, ms }, 'log cleaned');
    this.end(true);
  }
}

function cleanerStateOf({ log }: Partition): CleanerState {
  return (log.prefix.cleaner as CleanerState | undefined) ?? NEVER_CLEANED;
}
