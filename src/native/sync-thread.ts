/**
 * Group commit on one native thread. Requests accumulate while a group is synced, and each file is
 * synced once per group. Callbacks run on the owner's event loop in request order. An error goes to
 * every request for that file and is never retried, because the kernel may drop dirty pages after a
 * failed fsync.
 *
 * The thread also runs other work that could block the event loop: throttled writes, creating and
 * removing files, and verifying batches on disk.
 */
import { LograftError } from '../base/errors.js';
import { failStop } from '../base/fail-stop.js';
import type { FilePosition } from '../base/units.js';
import { native } from './addon.js';
import type { NativeHandle } from './addon.js';
import { type BatchCheck, type BatchCheckDone, readReport } from './batch-check.js';
import { NATIVE_CONSTANTS, SYNC_QUEUE_MAX } from './constants.js';

export type SyncDone = (error: NodeJS.ErrnoException | null) => void;

export type SyncCounters = {
  /** Requests taken; groups they were served in; files actually synced. */
  requests: number;
  groups: number;
  syncs: number;
  errors: number;
  /** Longest group so far. */
  slowestGroupMicros: number;
  lastGroupMicros: number;
  /** Writes that the kernel throttled. */
  stalledWrites: number;
};

type Request = { readonly done: SyncDone; readonly syscall: string };

export class SyncThread {
  /** Callbacks in request order. `#head` is the next to complete. */
  #waiting: (Request | undefined)[] = [];
  #head = 0;
  /** Results whose callback has not run. */
  readonly #due: number[] = [];
  readonly #results = new Int32Array(NATIVE_CONSTANTS.SYNC_QUEUE_MAX);
  readonly #handle: NativeHandle;
  #closing: Promise<void> | undefined;
  #isClosed = false;

  /**
   * Set `isApart` if another thread may sync the same descriptors, so that both see write-back
   * errors. Costs an `open` per sync.
   */
  constructor({ isApart = false } = {}) {
    const onGroup = (count: number): void => this.#onGroup(count);
    this.#handle = native.syncThreadOpen(this.#results, onGroup, isApart);
  }

  /** Requests whose callback has not run. */
  get pending(): number {
    return this.#waiting.length - this.#head;
  }

  /** `done` runs when all that was written to `fd` before this call is durable. Keep `fd` open. */
  sync(fd: number, done: SyncDone): void {
    this.#mustTake();
    native.syncThreadPush(this.#handle, fd);
    this.#waiting.push({ done, syscall: 'fdatasync' });
  }

  /** Writes a copy of the bytes. Writes run in order. */
  write(fd: number, position: FilePosition, bytes: Uint8Array, done: SyncDone): void {
    this.#mustTake();
    native.syncThreadWrite(this.#handle, fd, position, bytes, 0, bytes.length);
    this.#waiting.push({ done, syscall: 'write' });
  }

  /** Creates an empty file and preallocates space if the file system allows it. */
  make(path: string, reservedBytes: number, done: SyncDone): void {
    this.#mustTake();
    native.syncThreadMake(this.#handle, path, reservedBytes);
    this.#waiting.push({ done, syscall: 'open' });
  }

  /** Removes a file; an absent one is fine. */
  remove(path: string, done: SyncDone): void {
    this.#mustTake();
    native.syncThreadRemove(this.#handle, path);
    this.#waiting.push({ done, syscall: 'unlink' });
  }

  /** Verifies the batches of a file. Keep `fd` open. */
  check(fd: number, check: BatchCheck, done: BatchCheckDone): void {
    this.#mustTake();
    const { from, to, baseOffset, untilOffset, segmentBase, indexes } = check;
    native.syncThreadCheck(
      this.#handle,
      fd,
      from,
      to,
      baseOffset,
      untilOffset,
      segmentBase,
      indexes?.offsetPath ?? '',
      indexes?.timePath ?? '',
      indexes?.offsetEntry ?? 0,
      indexes?.timeEntry ?? 0,
    );
    const take = (error: NodeJS.ErrnoException | null): void => {
      const report = readReport((into) => native.syncThreadTakeReport(this.#handle, into));
      done(error, error === null ? report : null);
    };
    this.#waiting.push({ done: take, syscall: 'read' });
  }

  /** Blocks until all requests are complete and their callbacks have run. */
  finish(): void {
    while (!this.#isClosed && this.pending > 0) {
      this.#onGroup(native.syncThreadAwaitIdle(this.#handle));
    }
  }

  counters(): SyncCounters {
    const into = new Float64Array(NATIVE_CONSTANTS.SYNC_COUNTER_COUNT);
    if (!this.#isClosed) native.syncThreadCounters(this.#handle, into);
    const at = (index: number): number => into[index] ?? 0;
    return {
      requests: at(0),
      groups: at(1),
      syncs: at(2),
      errors: at(3),
      slowestGroupMicros: at(4),
      lastGroupMicros: at(5),
      stalledWrites: at(6),
    };
  }

  /** Completes pending requests, then stops the thread. Resolves after the last callback. */
  close(): Promise<void> {
    this.#closing ??= new Promise((resolve) => {
      native.syncThreadClose(this.#handle, () => {
        this.#isClosed = true;
        resolve();
      });
    });
    return this.#closing;
  }

  #mustTake(): void {
    if (this.#closing !== undefined) throw new LograftError('CLOSED', 'the sync thread is closed');
    if (this.pending < SYNC_QUEUE_MAX) return;
    throw new LograftError('STORAGE_FAILED', `more than ${SYNC_QUEUE_MAX} syncs are waiting`);
  }

  #onGroup(count: number): void {
    for (let i = 0; i < count; i++) this.#due.push(this.#results[i] ?? 0);
    // A callback may re-enter through `finish`. The shared queue keeps completions in order.
    while (this.#due.length > 0) {
      const errno = this.#due.shift() as number;
      const request = this.#waiting[this.#head];
      this.#waiting[this.#head++] = undefined;
      try {
        if (request !== undefined) this.#complete(request, errno);
      } catch (error) {
        failStop(error);
      }
    }
    this.#forgetCompleted();
  }

  #complete({ done, syscall }: Request, errno: number): void {
    if (errno === 0) {
      done(null);
      return;
    }
    done(threadError(errno, syscall));
  }

  #forgetCompleted(): void {
    if (this.#head === this.#waiting.length) {
      this.#waiting.length = 0;
      this.#head = 0;
    } else if (this.#head > 1024 && this.#head * 2 > this.#waiting.length) {
      this.#waiting = this.#waiting.slice(this.#head);
      this.#head = 0;
    }
  }
}

function threadError(errno: number, syscall: string): NodeJS.ErrnoException {
  const code = native.errnoName(errno);
  const error: NodeJS.ErrnoException = new Error(`${code}: ${syscall} failed`);
  error.code = code;
  error.errno = -errno;
  error.syscall = syscall;
  return error;
}
