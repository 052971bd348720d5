/**
 * While the disk is low, frees the deleted records that share a segment with live ones. The live
 * ones are copied, one partition at a time, if that fits and is worth it. Shard thread.
 */
import { LograftError } from '../../base/errors.js';
import type { MonotonicMs, Offset } from '../../base/units.js';
import type { Partition } from '../partition.js';
import type { ShardOptions } from './shard-options.js';
import { lastReserveBytes } from './shard-space.js';

const DELETED_BYTES_MIN = 64 << 10;
/** Bytes copied per byte freed, so that a log start that moves often causes little copying. */
const COPY_FACTOR_MAX = 4;
const RETRY_MS = 5_000;

type Options = Pick<ShardOptions, 'disk' | 'directory' | 'freeBytesMin' | 'logger' | 'clock'>;

export class SpaceReclaimer {
  readonly #options: Options;
  /** The log start that was last reported as stuck. */
  readonly #reported = new WeakMap<Partition, Offset>();
  readonly #retryAtMs = new WeakMap<Partition, MonotonicMs>();
  #isRunning = false;

  constructor(options: Options) {
    this.#options = options;
  }

  /** Call every second while the disk is low. */
  step(partitions: Iterable<Partition>): void {
    if (!this.#isRunning) this.#next([...partitions]);
  }

  #next(due: Partition[]): void {
    this.#isRunning = true;
    for (let partition = due.pop(); partition !== undefined; partition = due.pop()) {
      if (this.#maybeStart(partition, () => this.#next(due))) return;
    }
    this.#isRunning = false;
  }

  #maybeStart(partition: Partition, done: () => void): boolean {
    const { disk, directory, logger, clock } = this.#options;
    const { log, topic, group } = partition;
    if (clock.monotonicMs() < (this.#retryAtMs.get(partition) ?? 0)) return false;
    const { deletedBytes, liveBytes } = headOf(partition);
    if (deletedBytes < Math.max(DELETED_BYTES_MIN, liveBytes / COPY_FACTOR_MAX)) return false;
    const fields = { topic, partition: group.partition, deletedBytes, liveBytes };
    const freeBytes = disk.freeBytes(directory);
    const freeBytesMin = Math.min(freeBytes / 2, lastReserveBytes(this.#options.freeBytesMin));
    const liveBytesMax = Math.floor(freeBytes - freeBytesMin);
    if (liveBytes > liveBytesMax) {
      if (this.#reported.get(partition) !== log.logStartOffset) {
        const message = 'deleted records stay on disk: the rest of their segment is too large';
        logger.warn({ ...fields, liveBytesMax }, message);
      }
      this.#reported.set(partition, log.logStartOffset);
      return false;
    }
    log.removeDeletedHead(freeBytesMin, (error) => {
      if (error !== null) {
        logger.warn({ ...fields, error: error.message }, 'cannot free deleted records yet');
        this.#retryAtMs.set(partition, clock.monotonicMs() + RETRY_MS);
      }
      done();
    });
    return true;
  }
}

function headOf({ log, failure }: Partition): { deletedBytes: number; liveBytes: number } {
  try {
    const head = failure === null ? log.deletedHead() : null;
    if (head !== null) return head;
  } catch (error) {
    // Readers and the scrubber report a segment that cannot be read.
    if (!(error instanceof LograftError)) throw error;
  }
  return { deletedBytes: 0, liveBytes: 0 };
}
