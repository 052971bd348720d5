/**
 * A Disk that keeps the event loop running when the kernel throttles writes. After a write stalls,
 * further writes are buffered, merged where contiguous, and issued on a background thread. Writes
 * to a held file ({@link Disk.hold}) are buffered too.
 *
 *   normal ──a write stalls──▶ slow ──buffer empty, no stall for STALL_FREE_MS──▶ normal
 *
 * `readAt` sees every write immediately, and a sync covers all earlier writes. After a write fails,
 * nothing more is written to that file and its syncs fail.
 *
 * In normal mode, small writes are coalesced (write-coalescer.ts) until the end of the event loop
 * iteration or the next call that could observe them.
 *
 * Buffered writes are lost if the process dies. While `isBehind` is true, callers must not assume
 * that a write has reached the page cache.
 */
import type { Clock } from '../../base/clock.js';
import { WRITE_BEHIND_BYTES_MAX } from '../../base/limits.js';
import type { MonotonicMs } from '../../base/units.js';
import type { BatchCheck, BatchCheckDone } from '../../native/batch-check.js';
import {
  type Disk,
  type DiskFile,
  type ReleaseHold,
  type SyncDone,
  type ThreadedDisk,
  DelegatingDisk,
} from './disk.js';
import { WriteBufferPool } from './write-buffer-pool.js';
import { FreeSpaceCache } from './free-space-cache.js';
import { type CoalescedWrite, WriteCoalescer } from './write-coalescer.js';
import { type BufferedWrite, WriteQueue } from './write-queue.js';

const STALL_FREE_MS = 1_000;
/** With less free space than this, writes are not buffered, so that the caller sees ENOSPC. */
const FREE_BYTES_MIN = 16 << 20;

type Use = {
  readonly queue: WriteQueue;
  /** Number of buffered writes. */
  count: number;
  /** Close the descriptor after the last write. */
  isClosing: boolean;
};

export type WriteBehindOptions = {
  readonly disk: ThreadedDisk;
  readonly clock: Clock;
  /** Called on entering and leaving slow mode. */
  readonly onSlow?: (isSlow: boolean) => void;
};

export class WriteBehind extends DelegatingDisk<ThreadedDisk> implements Disk {
  readonly #o: WriteBehindOptions;
  readonly #queues = new Map<string, WriteQueue>();
  /** Descriptors with buffered writes. */
  readonly #uses = new Map<number, Use>();
  /** Open files on which a sync has failed. */
  readonly #unsyncable = new WeakMap<DiskFile, Error>();
  readonly #coalescer = new WriteCoalescer();
  readonly #copies = new WriteBufferPool();
  readonly #freeSpace: FreeSpaceCache;
  #waitingBytes = 0;
  #isSlow = false;
  #slowMs: MonotonicMs = 0;
  /** Queues with writes that have not been submitted. */
  readonly #ready = new Set<WriteQueue>();
  /** Writes in flight. */
  #running = 0;
  /** A blocking call is in progress, so failure callbacks are deferred. */
  #isBlocking = false;
  readonly #deferred: (() => void)[] = [];

  constructor(options: WriteBehindOptions) {
    super(options.disk);
    this.#o = options;
    this.#freeSpace = new FreeSpaceCache(options.disk, options.clock);
  }

  get isBehind(): boolean {
    this.endTurn();
    if (this.#queues.size === 0) return false;
    for (const { pieces } of this.#queues.values()) if (pieces.length > 0) return true;
    return false;
  }

  get isBufferNearlyFull(): boolean {
    return this.#waitingBytes > WRITE_BEHIND_BYTES_MAX / 2;
  }

  get isSlow(): boolean {
    return this.#isSlow;
  }

  writtenTo(file: DiskFile): number {
    this.endTurn();
    return this.#queueOf(file)?.writtenTo ?? Number.POSITIVE_INFINITY;
  }

  whenWritten(file: DiskFile, done: SyncDone): void {
    this.#whenWritten(file, done, (callback) => callback(null));
  }

  hold(file: DiskFile, settle: () => void): ReleaseHold {
    this.endTurn();
    const queue = this.#queueOf(file) ?? this.#begin(file.path);
    const hold = { settle };
    queue.holds.add(hold);
    this.#ready.delete(queue);
    return (error) => {
      if (!queue.holds.delete(hold)) return;
      if (error !== null) this.#fail(queue, error);
      this.#resume(queue);
    };
  }

  writeAt(file: DiskFile, position: number, bytes: Uint8Array, start: number, length: number) {
    if (!this.#isSlow && this.#queueOf(file) === undefined) {
      return this.#writeOrCoalesce(file, position, bytes, start, length);
    }
    this.endTurn();
    if (this.#waitingBytes + length > WRITE_BEHIND_BYTES_MAX) this.finish();
    const queue = this.#queueOf(file);
    if (queue?.failure != null) throw queue.failure;
    if (!this.#mayBuffer(queue, file, length)) {
      this.#flushQueue(queue);
      return this.#writeNow(file, position, bytes, start, length);
    }
    const taken = bytes.subarray(start, start + length);
    this.#enqueue(queue ?? this.#begin(file.path), file, position, taken);
  }

  writeSoon(file: DiskFile, position: number, bytes: Uint8Array): void {
    this.endTurn();
    if (this.#waitingBytes + bytes.length > WRITE_BEHIND_BYTES_MAX) this.finish();
    const queue = this.#queueOf(file);
    if (queue?.failure != null) throw queue.failure;
    const into = queue ?? this.#begin(file.path);
    into.isIndependent = true;
    this.#enqueue(into, file, position, bytes);
  }

  endTurn(): void {
    this.#coalescer.take((held) => this.#writeHeld(held));
  }

  readAt(file: DiskFile, position: number, bytes: Uint8Array, start: number, length: number) {
    this.endTurn();
    const count = this.inner.readAt(file, position, bytes, start, length);
    return this.#queueOf(file)?.overlay(position, bytes, start, length, count) ?? count;
  }

  sync(file: DiskFile, done: SyncDone): void {
    this.#whenWritten(file, done, (callback) => this.inner.sync(file, callback));
  }

  syncLater(file: DiskFile, done: SyncDone): void {
    this.#whenWritten(file, done, (callback) => this.inner.syncLater(file, callback));
  }

  checkBatches(file: DiskFile, check: BatchCheck, done: BatchCheckDone): void {
    this.endTurn();
    this.#afterWrites(file, (error) => {
      if (error === null) this.inner.checkBatches(file, check, done);
      else done(error, null);
    });
  }

  syncNow(file: DiskFile): void {
    this.endTurn();
    this.#flushQueue(this.#queueOf(file));
    this.inner.syncNow(file);
  }

  truncate(file: DiskFile, length: number): void {
    this.endTurn();
    this.#flushQueue(this.#queueOf(file));
    this.inner.truncate(file, length);
  }

  close(file: DiskFile): void {
    this.endTurn();
    const use = this.#uses.get(file.fd);
    if (use === undefined) this.inner.close(file);
    else use.isClosing = true;
  }

  closeLater(file: DiskFile): void {
    this.endTurn();
    if (this.#uses.has(file.fd)) this.close(file);
    else this.inner.closeLater(file);
  }

  fileSize(path: string): number {
    this.endTurn();
    return Math.max(this.inner.fileSize(path), this.#queues.get(path)?.end ?? -1);
  }

  rename(from: string, to: string): void {
    this.endTurn();
    this.inner.rename(from, to);
    this.#detach(to);
    for (const [path, queue] of [...this.#queues]) {
      if (path !== from && !path.startsWith(`${from}/`)) continue;
      this.#queues.delete(path);
      this.#queues.set(to + path.slice(from.length), queue);
    }
  }

  unlink(path: string): void {
    this.endTurn();
    this.inner.unlink(path);
    this.#detach(path);
  }

  removeTree(path: string): void {
    this.endTurn();
    this.inner.removeTree(path);
    this.#detach(path);
  }

  removeTreeLater(path: string, done: () => void): void {
    this.endTurn();
    this.inner.removeTreeLater(path, done);
    this.#detach(path);
  }

  unlinkLater(path: string, done: () => void): void {
    this.endTurn();
    this.inner.unlinkLater(path, done);
    this.#detach(path);
  }

  clearWriteFailure(path: string): boolean {
    const before = this.#queues.size;
    this.#detach(path, ({ failure }) => failure !== null);
    return this.#queues.size < before;
  }

  /** Blocks until all buffered writes complete or fail. Used at exit and on a full buffer. */
  finish(): void {
    this.endTurn();
    // Include unlinked files.
    const used = Array.from(this.#uses.values(), ({ queue }) => queue);
    for (const queue of new Set([...this.#queues.values(), ...used])) this.#resolveHolds(queue);
    while (this.#waitingBytes > 0) this.#block(() => this.inner.finishWrites());
  }

  /** Issues a file's first write directly and coalesces the contiguous ones that follow. */
  #writeOrCoalesce(
    file: DiskFile,
    position: number,
    bytes: Uint8Array,
    start: number,
    length: number,
  ) {
    const coalescer = this.#coalescer;
    if (coalescer.fits(file, position, length) && this.#mayCoalesce(file, length)) {
      return coalescer.hold(file, bytes, start, length);
    }
    coalescer.takeOf(file, (held) => this.#writeHeld(held));
    this.#writeNow(file, position, bytes, start, length);
    if (!this.#isSlow) coalescer.note(file, position + length);
  }

  #writeHeld({ file, position, bytes }: CoalescedWrite): void {
    try {
      this.#writeNow(file, position, bytes, 0, bytes.length);
    } catch {
      // The write was already accepted. Retry in the background, where a sync reports the result.
      this.#enqueue(this.#queueOf(file) ?? this.#begin(file.path), file, position, bytes);
    }
  }

  /** A coalesced write cannot be rejected later, so a nearly full disk is written directly. */
  #mayCoalesce({ path }: DiskFile, length: number): boolean {
    if (this.#coalescer.heldBytes + length > FREE_BYTES_MIN) return false;
    return this.#freeSpace.bytesAt(path) >= 2 * FREE_BYTES_MIN;
  }

  #mayBuffer(queue: WriteQueue | undefined, { path }: DiskFile, length: number): boolean {
    if (queue?.isHeld !== true && !this.#isSlow && this.#waitingBytes === 0) return false;
    return this.inner.freeBytes(path) >= this.#waitingBytes + length + FREE_BYTES_MIN;
  }

  #writeNow(file: DiskFile, position: number, bytes: Uint8Array, start: number, length: number) {
    this.inner.writeAt(file, position, bytes, start, length);
    if (this.inner.hasStalled) this.#noteSlow();
  }

  #noteSlow(): void {
    this.#slowMs = this.#o.clock.monotonicMs();
    if (this.#isSlow) return;
    this.#isSlow = true;
    this.#o.onSlow?.(true);
  }

  #maybeLeaveSlowMode(): void {
    if (!this.#isSlow || this.#waitingBytes > 0) return;
    if (this.#o.clock.monotonicMs() - this.#slowMs < STALL_FREE_MS) return;
    this.#isSlow = false;
    this.#copies.shrink();
    this.#o.onSlow?.(false);
  }

  /** Prefers the descriptor, which identifies the file even after a rename or unlink. */
  #queueOf({ fd, path }: DiskFile): WriteQueue | undefined {
    return this.#uses.get(fd)?.queue ?? this.#queues.get(path);
  }

  #begin(path: string): WriteQueue {
    const queue = new WriteQueue();
    this.#queues.set(path, queue);
    return queue;
  }

  #enqueue(queue: WriteQueue, file: DiskFile, position: number, bytes: Uint8Array): void {
    const use = this.#uses.get(file.fd);
    if (use === undefined) this.#uses.set(file.fd, { queue, count: 1, isClosing: false });
    else use.count += 1;
    this.#waitingBytes += bytes.length;
    queue.pieces.push({ file, position, ...this.#copies.copy(bytes) });
    if (queue.isHeld) return;
    this.#ready.add(queue);
    this.#start();
  }

  /** Resumes writing once the last hold is released. */
  #resume(queue: WriteQueue): void {
    if (queue.isHeld || queue.failure !== null) return;
    if (queue.isDone) this.#forget(queue);
    else if (queue.pieces.length > queue.inFlight) {
      this.#ready.add(queue);
      this.#start();
    }
  }

  /** Resolves all holds, blocking. */
  #resolveHolds(queue: WriteQueue): void {
    for (const hold of [...queue.holds]) {
      try {
        hold.settle();
      } catch (error) {
        this.#fail(queue, error as Error);
      }
      queue.holds.delete(hold);
    }
    this.#resume(queue);
  }

  /** Submits one write per file. Writes that arrive meanwhile are merged in the next round. */
  #start(): void {
    if (this.#isBlocking) return;
    const isFree = this.#running === 0;
    for (const queue of [...this.#ready]) {
      if (queue.isIndependent ? queue.inFlight === 0 : isFree) this.#submit(queue);
    }
  }

  #submit(queue: WriteQueue): void {
    const pieces = queue.next();
    const { file, position } = pieces[0] as BufferedWrite;
    queue.inFlight = pieces.length;
    if (pieces.length === queue.pieces.length) this.#ready.delete(queue);
    const weight = queue.isIndependent ? 0 : 1;
    const done = (error: Error | null, hasStalled: boolean): void => {
      this.#running -= weight;
      if (hasStalled) this.#noteSlow();
      this.#onWritten(queue, pieces.length, error);
      this.#start();
      this.#maybeLeaveSlowMode();
    };
    try {
      const bytes = this.#copies.join(pieces);
      if (queue.isIndependent) this.inner.writeIndependently(file, position, bytes, done);
      else this.inner.writeLater(file, position, bytes, done);
      this.#running += weight;
    } catch (error) {
      // The writes were already accepted, so report the failure to current and future waiters.
      this.#fail(queue, error as Error);
    }
  }

  #onWritten(queue: WriteQueue, count: number, error: Error | null): void {
    queue.inFlight = 0;
    if (error !== null) return this.#fail(queue, error);
    for (const piece of queue.takeWritten(count)) {
      this.#release(piece);
      this.#copies.release(piece);
    }
    if (queue.isDone && !queue.isHeld) this.#forget(queue);
    if (this.#waitingBytes === 0 && !this.#isSlow) this.#copies.shrink();
    this.#notify(queue);
  }

  #fail(queue: WriteQueue, cause: Error): void {
    queue.fail(cause);
    this.#ready.delete(queue);
    for (const piece of queue.pieces) this.#release(piece);
    this.#notify(queue);
  }

  #release({ file, bytes }: BufferedWrite): void {
    this.#waitingBytes -= bytes.length;
    const use = this.#uses.get(file.fd);
    if (use === undefined || --use.count > 0) return;
    this.#uses.delete(file.fd);
    if (use.isClosing) this.inner.close(file);
  }

  #forget(queue: WriteQueue): void {
    this.#ready.delete(queue);
    for (const [path, other] of this.#queues) {
      if (other === queue) this.#queues.delete(path);
    }
  }

  #notify(queue: WriteQueue): void {
    const { failure } = queue;
    for (const run of queue.due()) {
      if (failure !== null && this.#isBlocking) this.#deferred.push(() => run(failure));
      else run(failure);
    }
  }

  #whenWritten(file: DiskFile, done: SyncDone, sync: (callback: SyncDone) => void): void {
    const then = (error: Error | null): void => {
      if (error === null) this.#sync(file, done, sync);
      else done(error);
    };
    this.endTurn();
    this.#afterWrites(file, then);
  }

  /** Calls `run` synchronously if nothing is buffered. */
  #afterWrites(file: DiskFile, run: (error: Error | null) => void): void {
    const queue = this.#queueOf(file);
    if (queue === undefined || queue.isDone) return run(null);
    if (queue.failure === null) queue.await(run);
    else this.#defer(() => run(queue.failure));
  }

  /** Never retries a failed sync: the kernel would report success despite the lost pages. */
  #sync(file: DiskFile, done: SyncDone, sync: (callback: SyncDone) => void): void {
    const failure = this.#unsyncable.get(file);
    if (failure !== undefined) return this.#defer(() => done(failure));
    sync((error) => {
      if (error !== null) this.#unsyncable.set(file, error);
      done(error);
    });
  }

  /** Flushes one file's buffered writes, blocking. Throws if any has failed. */
  #flushQueue(queue: WriteQueue | undefined): void {
    if (queue === undefined) return;
    this.#resolveHolds(queue);
    this.#block(() => {
      if (queue.inFlight > 0) this.inner.finishWrites();
      while (queue.failure === null && queue.pieces.length > 0) this.#writeOldest(queue);
    });
    if (queue.failure !== null) throw queue.failure;
  }

  #writeOldest(queue: WriteQueue): void {
    const pieces = queue.next();
    const { file, position } = pieces[0] as BufferedWrite;
    let failure: Error | null = null;
    try {
      const bytes = this.#copies.join(pieces);
      this.inner.writeAt(file, position, bytes, 0, bytes.length);
    } catch (error) {
      failure = error as Error;
    }
    this.#onWritten(queue, pieces.length, failure);
  }

  #block(wait: () => void): void {
    this.#isBlocking = true;
    wait();
    this.#isBlocking = false;
    for (const callback of this.#deferred.splice(0)) this.#defer(callback);
    this.#start();
  }

  /** Detaches queues from a removed path. Their writes and callbacks still complete. */
  #detach(name: string, isDue: (queue: WriteQueue) => boolean = () => true): void {
    for (const [path, queue] of this.#queues) {
      const isUnder = path === name || path.startsWith(`${name}/`);
      if (isUnder && isDue(queue)) this.#queues.delete(path);
    }
  }

  #defer(run: () => void): void {
    this.inner.writeLater({ fd: -1, path: '' }, 0, new Uint8Array(), () => {
      if (this.#isBlocking) this.#deferred.push(run);
      else run();
    });
  }
}
