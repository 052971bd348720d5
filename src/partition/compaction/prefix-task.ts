/**
 * What cleaning and downloading have in common: each stages a new prefix in asynchronous steps. An
 * error or a cancellation deletes the staged files and leaves the log unchanged. Shard thread.
 */
import { LograftError } from '../../base/errors.js';
import type { StagedPrefix } from '../../log/compaction/staged-prefix.js';
import { asStorageError } from '../../log/disk/storage-error.js';
import type { Partition } from '../partition.js';
import { lastReserveBytes } from '../shard/shard-space.js';
import type { CompactionContext } from './compaction-options.js';
import type { Task } from './task-queue.js';

/**
 * The free space at which a task is abandoned. It is well above the reserve at which produce stops,
 * so that output that does not fit leaves other topics writable. Cleaning frees space, so on a disk
 * that is nearly full already it may use half of what is left.
 */
export function freeBytesFloor(freeBytesAtStart: number, reserveBytes: number): number {
  return Math.min(4 * reserveBytes, Math.max(freeBytesAtStart / 2, lastReserveBytes(reserveBytes)));
}

export abstract class PrefixTask implements Task {
  protected readonly context: CompactionContext;
  protected readonly partition: Partition;
  #freeBytesFloor: number | null = null;
  #staged: StagedPrefix | null = null;
  /** Cancels the job or request in flight. */
  protected cancelStep: (() => void) | null = null;
  /** Null unless the task is running. */
  #done: ((isSuccess: boolean) => void) | null = null;

  constructor(context: CompactionContext, partition: Partition) {
    this.context = context;
    this.partition = partition;
  }

  protected abstract begin(): void;
  /** Called on every tick. */
  protected abstract poll(): void;
  protected abstract report(error: Error): void;

  start(done: (isSuccess: boolean) => void): void {
    this.#done = done;
    this.step(null, () => this.begin());
  }

  tick(): void {
    this.step(null, () => this.poll());
  }

  cancel(): void {
    this.#done = null;
    this.cancelStep?.();
    this.#staged?.abort();
  }

  /** Names the partition in log lines. */
  protected get name(): { readonly topic: string; readonly partition: number } {
    return { topic: this.partition.topic, partition: this.partition.group.partition };
  }

  /** Takes ownership of staged files, also if the task has been cancelled meanwhile. */
  protected own(staged: StagedPrefix | null): void {
    this.#staged = staged;
    if (this.#done === null) staged?.abort();
  }

  /** Continues with `work`, unless the task has ended or its previous step gave an `error`. */
  protected step(error: Error | null, work: () => void): void {
    if (this.#done === null) return;
    if (this.partition.failure !== null) return this.end(false);
    try {
      if (error !== null) throw error;
      this.#checkSpace();
      work();
    } catch (thrown) {
      const failure = asStorageError(thrown, `compact ${this.partition.log.directory}`);
      if (error === null && !(failure instanceof LograftError)) throw thrown;
      this.report(failure as Error);
      this.end(false);
    }
  }

  /** Replaces the log below the end of `staged`. Returns false if the log has moved on. */
  protected swap(staged: StagedPrefix): boolean {
    const { replica, producers } = this.partition;
    if (!replica.swapPrefix(staged)) return false;
    // Once its marker is removed, an aborted range would hide the producer's later records.
    producers.transactions.committed(replica.highWatermark);
    producers.transactions.aborted.trim(staged.endOffset);
    return true;
  }

  protected end(isSuccess: boolean): void {
    const done = this.#done;
    this.cancel();
    done?.(isSuccess);
  }

  #checkSpace(): void {
    const { disk, directory, freeBytesMin } = this.context;
    const freeBytes = disk.freeBytes(directory);
    this.#freeBytesFloor ??= freeBytesFloor(freeBytes, freeBytesMin);
    if (freeBytes > this.#freeBytesFloor) return;
    throw new LograftError('STORAGE_FULL', 'the disk has no space for a copy of the compacted log');
  }
}
