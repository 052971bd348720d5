/**
 * Verifies a shard's logs at a limited rate, after opening them and then periodically. A corrupt
 * replica is repaired only while another replica leads, so nothing is discarded that cannot be
 * restored. Runs on the shard thread; a background thread does the reading.
 */
import type { Clock } from '../../base/clock.js';
import { LograftError } from '../../base/errors.js';
import type { PartitionKey } from '../../base/partition-key.js';
import { LEADER_NONE, type MonotonicMs, type Offset } from '../../base/units.js';
import type { ScrubFinding } from '../../log/scrub/log-scrub.js';
import type { Logger } from '../../observability/logger.js';
import type { Repairs } from '../../observability/repairs.js';
import { BatchRepairer, type ReadFromLeader } from './batch-repairer.js';
import type { Partition } from '../partition.js';

export type ScrubberOptions = {
  readonly clock: Clock;
  readonly logger: Logger;
  readonly repairs: Repairs;
  /** log.scrub.interval.ms, from the start of one pass to the next; -1 for a single pass. */
  readonly scrubIntervalMs: number;
  /** log.scrub.bytes.per.second, for all logs of the shard together. */
  readonly scrubBytesPerSecond: number;
  readonly readFromLeader?: ReadFromLeader | undefined;
  /** The replica must be reopened and truncated at the batch at `from`. */
  readonly onCorruption: (group: PartitionKey, from: Offset) => void;
};

/** Charged per scan, so that thousands of small logs are rate-limited too. */
const LOG_BYTES = 16 << 10;
/** The most budget that a late tick makes up. */
const CATCH_UP_MS = 100;
const TRANSFER_RETRY_MS = 1_000;
/** Backoff after a read error. */
const READ_AGAIN_MS = 10_000;

export class Scrubber {
  readonly #options: ScrubberOptions;
  readonly #repairer: BatchRepairer;
  readonly #all = new Set<Partition>();
  readonly #waiting = new Set<Partition>();
  readonly #damaged = new Map<Partition, Offset>();
  /** Corrupt leaders that have already attempted a leadership transfer. */
  readonly #transferAttempted = new Set<Partition>();
  #isScanning = false;
  /** Negative after a batch that exceeded a tick's budget. */
  #bytesLeft = 0;
  #tickedAtMs: MonotonicMs;
  #nextTransferMs: MonotonicMs = Number.NEGATIVE_INFINITY;
  #readAgainAtMs: MonotonicMs = Number.NEGATIVE_INFINITY;
  #passBeganAtMs: MonotonicMs;

  constructor(options: ScrubberOptions) {
    this.#options = options;
    this.#passBeganAtMs = options.clock.monotonicMs();
    this.#tickedAtMs = this.#passBeganAtMs;
    this.#repairer = new BatchRepairer({
      ...options,
      onRepaired: (partition) => this.#onRepaired(partition),
      onUnrepairable: (partition, from) => {
        this.remove(partition);
        options.onCorruption(partition.group, from);
      },
    });
  }

  add(partition: Partition): void {
    this.#all.add(partition);
    this.#waiting.add(partition);
  }

  remove(partition: Partition): void {
    this.#all.delete(partition);
    this.#waiting.delete(partition);
    this.#damaged.delete(partition);
    this.#transferAttempted.delete(partition);
    this.#repairer.forget(partition);
  }

  /** Reports corruption that a reader found. */
  found(partition: Partition, finding: ScrubFinding): void {
    // The compaction scheduler repairs the prefix.
    const { prefix } = partition.log;
    if (finding.offset < prefix.endOffset) return prefix.suspect(finding.offset);
    if (this.#damaged.has(partition)) return;
    this.#note(partition, finding);
    partition.log.scrub.search(finding.offset);
    this.#waiting.add(partition);
  }

  tick(): void {
    const nowMs = this.#options.clock.monotonicMs();
    if (this.#waiting.size === 0) this.#maybeBeginPass(nowMs);
    const bytesPerMs = this.#options.scrubBytesPerSecond / 1_000;
    const elapsedMs = Math.min(nowMs - this.#tickedAtMs, CATCH_UP_MS);
    this.#tickedAtMs = nowMs;
    this.#bytesLeft = Math.min(this.#bytesLeft, 0) + Math.round(elapsedMs * bytesPerMs);
    if (nowMs >= this.#readAgainAtMs) this.#scanNext();
    if (this.#damaged.size > 0) this.#repair(nowMs);
  }

  #maybeBeginPass(nowMs: MonotonicMs): void {
    const { scrubIntervalMs } = this.#options;
    if (scrubIntervalMs < 0 || nowMs < this.#passBeganAtMs + scrubIntervalMs) return;
    this.#passBeganAtMs = nowMs;
    for (const partition of this.#all) {
      // Already waiting for repair.
      if (this.#damaged.has(partition)) continue;
      partition.log.scrub.restart();
      this.#waiting.add(partition);
    }
  }

  /** Runs one scan at a time. The next starts when it completes, or on a tick. */
  #scanNext(): void {
    for (const partition of this.#scanOrder()) {
      if (this.#isScanning || this.#bytesLeft <= 0) return;
      if (partition.failure !== null) this.remove(partition);
      else this.#try(partition, () => this.#scan(partition));
    }
  }

  /** Partitions with reported corruption come first. */
  *#scanOrder(): Generator<Partition> {
    for (const partition of this.#damaged.keys()) if (this.#waiting.has(partition)) yield partition;
    yield* this.#waiting;
  }

  #scan(partition: Partition): void {
    const { log } = partition;
    this.#bytesLeft -= LOG_BYTES;
    const bytesMax = Math.max(LOG_BYTES, this.#bytesLeft);
    this.#isScanning = log.scrub.scan(bytesMax, (error, bytes) => {
      this.#isScanning = false;
      this.#bytesLeft -= bytes;
      if (this.#all.has(partition)) this.#onScanned(partition, error);
      this.#scanNext();
    });
    if (this.#isScanning) return;
    this.#waiting.delete(partition);
    if (!this.#damaged.has(partition)) this.#repairFolder(partition);
  }

  #onScanned(partition: Partition, error: Error | null): void {
    if (error !== null) return this.#unreadable(partition, error);
    const { scrub } = partition.log;
    const { finding } = scrub;
    if (finding === null) return;
    if (!this.#damaged.has(partition)) this.#note(partition, finding);
    this.#damaged.set(partition, finding.offset);
    this.#waiting.delete(partition);
  }

  #try(partition: Partition, work: () => void): void {
    try {
      work();
    } catch (error) {
      if (!(error instanceof LograftError)) throw error;
      this.#unreadable(partition, error);
    }
  }

  /** Retries later, because a read error may hide corruption. */
  #unreadable(partition: Partition, error: Error): void {
    const { group, topic } = partition;
    this.#options.logger.error({ topic, ...group, error: error.message }, 'log cannot be read');
    // Move it to the end of the queue.
    this.#waiting.delete(partition);
    this.#waiting.add(partition);
    this.#readAgainAtMs = this.#options.clock.monotonicMs() + READ_AGAIN_MS;
    this.#bytesLeft = 0;
  }

  #note(partition: Partition, finding: ScrubFinding): void {
    const { group, topic } = partition;
    this.#options.logger.error({ topic, ...group, ...finding }, 'corrupt batch in the log');
    this.#damaged.set(partition, finding.offset);
  }

  #repairFolder({ log, topic, group }: Partition): void {
    for (const detail of log.repairFolder()) {
      this.#options.repairs.record({ what: 'folder', detail, topic, partition: group.partition });
    }
  }

  #onRepaired(partition: Partition): void {
    this.#damaged.delete(partition);
    this.#transferAttempted.delete(partition);
    this.#waiting.add(partition);
  }

  #repair(nowMs: MonotonicMs): void {
    const isTransferDue = nowMs >= this.#nextTransferMs;
    if (isTransferDue) this.#nextTransferMs = nowMs + TRANSFER_RETRY_MS;
    for (const [partition, from] of this.#damaged) {
      const { replica, failure, log } = partition;
      if (failure !== null) this.remove(partition);
      // The scan did not confirm the reported corruption.
      else if (log.scrub.finding === null && !log.scrub.isSearching) this.#onRepaired(partition);
      else if (replica.role !== 'leader' && replica.leaderId !== LEADER_NONE) {
        this.#repairer.repair(partition, from);
      } else {
        this.#repairer.forget(partition);
        if (isTransferDue) this.#resign(partition);
      }
    }
  }

  /** Steps down if the transfer failed: followers reject corrupt batches and may never catch up. */
  #resign(partition: Partition): void {
    const { replica } = partition;
    // A sole replica keeps serving its valid batches.
    if (replica.role !== 'leader' || replica.followerProgress().length === 0) return;
    if (this.#transferAttempted.has(partition)) replica.stepDownAndYield();
    else replica.transferLeadership();
    this.#transferAttempted.add(partition);
  }
}
