/**
 * A Disk that keeps the event loop running when the kernel throttles writes. After a write stalls,
 * further writes are buffered, merged where contiguous, and issued on a background thread. Writes
 * to a held file ({@link Disk.hold}) are buffered too.
 *
 *   normal ──a write stalls──▶ slow ──buffer empty, no stall for CALM_MS──▶ normal
 *
 * `readAt` sees every write immediately, and a sync covers all earlier writes. After a write fails,
 * nothing more is written to that file and its syncs fail.
 *
 * In normal mode, small writes are coalesced (write-gather.ts) until the end of the event loop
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
  type LetGo,
  type SyncDone,
  type ThreadedDisk,
  DiskInFront,
} from './disk.js';
import { WaitingBytes } from './waiting-bytes.js';
import { FreeRoom } from './free-room.js';
import { type Held, WriteGather } from './write-gather.js';
import { type Piece, WriteTrail } from './write-trail.js';

const CALM_MS = 1_000;
/** With less free space than this, writes are not buffered, so that the caller sees ENOSPC. */
const ROOM_BYTES_MIN = 16 << 20;

type Use = {
  readonly trail: WriteTrail;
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

export class WriteBehind extends DiskInFront<ThreadedDisk> implements Disk {
  readonly #o: WriteBehindOptions;
  readonly #trails = new Map<string, WriteTrail>();
  /** Descriptors with buffered writes. */
  readonly #uses = new Map<number, Use>();
  /** Open files on which a sync has failed. */
  readonly #unsyncable = new WeakMap<DiskFile, Error>();
  readonly #gather = new WriteGather();
  readonly #copies = new WaitingBytes();
  readonly #room: FreeRoom;
  #waitingBytes = 0;
  #isSlow = false;
  #slowMs: MonotonicMs = 0;
  /** Queues with writes that have not been submitted. */
  readonly #ready = new Set<WriteTrail>();
  /** Writes in flight. */
  #running = 0;
  /** A blocking call is in progress, so failure callbacks are deferred. */
  #isBlocking = false;
  readonly #owed: (() => void)[] = [];

  constructor(options: WriteBehindOptions) {
    super(options.disk);
    this.#o = options;
    this.#room = new FreeRoom(options.disk, options.clock);
  }

  get isBehind(): boolean {
    this.endTurn();
    if (this.#trails.size === 0) return false;
    for (const { pieces } of this.#trails.values()) if (pieces.length > 0) return true;
    return false;
  }

  get isCrowded(): boolean {
    return this.#waitingBytes > WRITE_BEHIND_BYTES_MAX / 2;
  }

  get isSlow(): boolean {
    return this.#isSlow;
  }

  writtenTo(file: DiskFile): number {
    this.endTurn();
    return this.#trailOf(file)?.writtenTo ?? Number.POSITIVE_INFINITY;
  }

  whenWritten(file: DiskFile, done: SyncDone): void {
    this.#whenWritten(file, done, (told) => told(null));
  }

  hold(file: DiskFile, settle: () => void): LetGo {
    this.endTurn();
    const trail = this.#trailOf(file) ?? this.#begin(file.path);
    const hold = { settle };
    trail.holds.add(hold);
    this.#ready.delete(trail);
    return (error) => {
      if (!trail.holds.delete(hold)) return;
      if (error !== null) this.#fail(trail, error);
      this.#goOn(trail);
    };
  }

  writeAt(file: DiskFile, position: number, bytes: Uint8Array, start: number, length: number) {
    if (!this.#isSlow && this.#trailOf(file) === undefined) {
      return this.#writeCalm(file, position, bytes, start, length);
    }
    this.endTurn();
    if (this.#waitingBytes + length > WRITE_BEHIND_BYTES_MAX) this.finish();
    const trail = this.#trailOf(file);
    if (trail?.failure != null) throw trail.failure;
    if (!this.#mayWait(trail, file, length)) {
      this.#finishTrail(trail);
      return this.#writeNow(file, position, bytes, start, length);
    }
    const taken = bytes.subarray(start, start + length);
    this.#take(trail ?? this.#begin(file.path), file, position, taken);
  }

  writeSoon(file: DiskFile, position: number, bytes: Uint8Array): void {
    this.endTurn();
    if (this.#waitingBytes + bytes.length > WRITE_BEHIND_BYTES_MAX) this.finish();
    const trail = this.#trailOf(file);
    if (trail?.failure != null) throw trail.failure;
    const into = trail ?? this.#begin(file.path);
    into.isApart = true;
    this.#take(into, file, position, bytes);
  }

  endTurn(): void {
    this.#gather.take((held) => this.#writeHeld(held));
  }

  readAt(file: DiskFile, position: number, bytes: Uint8Array, start: number, length: number) {
    this.endTurn();
    const count = this.behind.readAt(file, position, bytes, start, length);
    return this.#trailOf(file)?.overlay(position, bytes, start, length, count) ?? count;
  }

  sync(file: DiskFile, done: SyncDone): void {
    this.#whenWritten(file, done, (told) => this.behind.sync(file, told));
  }

  syncLater(file: DiskFile, done: SyncDone): void {
    this.#whenWritten(file, done, (told) => this.behind.syncLater(file, told));
  }

  checkBatches(file: DiskFile, check: BatchCheck, done: BatchCheckDone): void {
    this.endTurn();
    this.#afterWrites(file, (error) => {
      if (error === null) this.behind.checkBatches(file, check, done);
      else done(error, null);
    });
  }

  syncNow(file: DiskFile): void {
    this.endTurn();
    this.#finishTrail(this.#trailOf(file));
    this.behind.syncNow(file);
  }

  truncate(file: DiskFile, length: number): void {
    this.endTurn();
    this.#finishTrail(this.#trailOf(file));
    this.behind.truncate(file, length);
  }

  close(file: DiskFile): void {
    this.endTurn();
    const use = this.#uses.get(file.fd);
    if (use === undefined) this.behind.close(file);
    else use.isClosing = true;
  }

  closeLater(file: DiskFile): void {
    this.endTurn();
    if (this.#uses.has(file.fd)) this.close(file);
    else this.behind.closeLater(file);
  }

  fileSize(path: string): number {
    this.endTurn();
    return Math.max(this.behind.fileSize(path), this.#trails.get(path)?.end ?? -1);
  }

  rename(from: string, to: string): void {
    this.endTurn();
    this.behind.rename(from, to);
    this.#leave(to);
    for (const [path, trail] of [...this.#trails]) {
      if (path !== from && !path.startsWith(`${from}/`)) continue;
      this.#trails.delete(path);
      this.#trails.set(to + path.slice(from.length), trail);
    }
  }

  unlink(path: string): void {
    this.endTurn();
    this.behind.unlink(path);
    this.#leave(path);
  }

  removeTree(path: string): void {
    this.endTurn();
    this.behind.removeTree(path);
    this.#leave(path);
  }

  removeTreeLater(path: string, done: () => void): void {
    this.endTurn();
    this.behind.removeTreeLater(path, done);
    this.#leave(path);
  }

  unlinkLater(path: string, done: () => void): void {
    this.endTurn();
    this.behind.unlinkLater(path, done);
    this.#leave(path);
  }

  forgetLost(path: string): boolean {
    const before = this.#trails.size;
    this.#leave(path, ({ failure }) => failure !== null);
    return this.#trails.size < before;
  }

  /** Blocks until all buffered writes complete or fail. Used at exit and on a full buffer. */
  finish(): void {
    this.endTurn();
    // Include unlinked files.
    const used = Array.from(this.#uses.values(), ({ trail }) => trail);
    for (const trail of new Set([...this.#trails.values(), ...used])) this.#settle(trail);
    while (this.#waitingBytes > 0) this.#block(() => this.behind.finishWrites());
  }

  /** Issues a file's first write directly and coalesces the contiguous ones that follow. */
  #writeCalm(file: DiskFile, position: number, bytes: Uint8Array, start: number, length: number) {
    const gather = this.#gather;
    if (gather.fits(file, position, length) && this.#mayHold(file, length)) {
      return gather.hold(file, bytes, start, length);
    }
    gather.takeOf(file, (held) => this.#writeHeld(held));
    this.#writeNow(file, position, bytes, start, length);
    if (!this.#isSlow) gather.note(file, position + length);
  }

  #writeHeld({ file, position, bytes }: Held): void {
    try {
      this.#writeNow(file, position, bytes, 0, bytes.length);
    } catch {
      // The write was already accepted. Retry in the background, where a sync reports the result.
      this.#take(this.#trailOf(file) ?? this.#begin(file.path), file, position, bytes);
    }
  }

  /** A coalesced write cannot be rejected later, so a nearly full disk is written directly. */
  #mayHold({ path }: DiskFile, length: number): boolean {
    if (this.#gather.heldBytes + length > ROOM_BYTES_MIN) return false;
    return this.#room.bytesAt(path) >= 2 * ROOM_BYTES_MIN;
  }

  #mayWait(trail: WriteTrail | undefined, { path }: DiskFile, length: number): boolean {
    if (trail?.isHeld !== true && !this.#isSlow && this.#waitingBytes === 0) return false;
    return this.behind.freeBytes(path) >= this.#waitingBytes + length + ROOM_BYTES_MIN;
  }

  #writeNow(file: DiskFile, position: number, bytes: Uint8Array, start: number, length: number) {
    this.behind.writeAt(file, position, bytes, start, length);
    if (this.behind.hasStalled) this.#noteSlow();
  }

  #noteSlow(): void {
    this.#slowMs = this.#o.clock.monotonicMs();
    if (this.#isSlow) return;
    this.#isSlow = true;
    this.#o.onSlow?.(true);
  }

  #maybeCalm(): void {
    if (!this.#isSlow || this.#waitingBytes > 0) return;
    if (this.#o.clock.monotonicMs() - this.#slowMs < CALM_MS) return;
    this.#isSlow = false;
    this.#copies.shrink();
    this.#o.onSlow?.(false);
  }

  /** Prefers the descriptor, which identifies the file even after a rename or unlink. */
  #trailOf({ fd, path }: DiskFile): WriteTrail | undefined {
    return this.#uses.get(fd)?.trail ?? this.#trails.get(path);
  }

  #begin(path: string): WriteTrail {
    const trail = new WriteTrail();
    this.#trails.set(path, trail);
    return trail;
  }

  #take(trail: WriteTrail, file: DiskFile, position: number, bytes: Uint8Array): void {
    const use = this.#uses.get(file.fd);
    if (use === undefined) this.#uses.set(file.fd, { trail, count: 1, isClosing: false });
    else use.count += 1;
    this.#waitingBytes += bytes.length;
    trail.pieces.push({ file, position, ...this.#copies.copy(bytes) });
    if (trail.isHeld) return;
    this.#ready.add(trail);
    this.#start();
  }

  /** Resumes writing once the last hold is released. */
  #goOn(trail: WriteTrail): void {
    if (trail.isHeld || trail.failure !== null) return;
    if (trail.isDone) this.#forget(trail);
    else if (trail.pieces.length > trail.underWay) {
      this.#ready.add(trail);
      this.#start();
    }
  }

  /** Resolves all holds, blocking. */
  #settle(trail: WriteTrail): void {
    for (const hold of [...trail.holds]) {
      try {
        hold.settle();
      } catch (error) {
        this.#fail(trail, error as Error);
      }
      trail.holds.delete(hold);
    }
    this.#goOn(trail);
  }

  /** Submits one write per file. Writes that arrive meanwhile are merged in the next round. */
  #start(): void {
    if (this.#isBlocking) return;
    const isFree = this.#running === 0;
    for (const trail of [...this.#ready]) {
      if (trail.isApart ? trail.underWay === 0 : isFree) this.#handOver(trail);
    }
  }

  #handOver(trail: WriteTrail): void {
    const pieces = trail.next();
    const { file, position } = pieces[0] as Piece;
    trail.underWay = pieces.length;
    if (pieces.length === trail.pieces.length) this.#ready.delete(trail);
    const weight = trail.isApart ? 0 : 1;
    const done = (error: Error | null, hasStalled: boolean): void => {
      this.#running -= weight;
      if (hasStalled) this.#noteSlow();
      this.#onWritten(trail, pieces.length, error);
      this.#start();
      this.#maybeCalm();
    };
    try {
      const bytes = this.#copies.join(pieces);
      if (trail.isApart) this.behind.writeApart(file, position, bytes, done);
      else this.behind.writeLater(file, position, bytes, done);
      this.#running += weight;
    } catch (error) {
      // The writes were already accepted, so report the failure to current and future waiters.
      this.#fail(trail, error as Error);
    }
  }

  #onWritten(trail: WriteTrail, count: number, error: Error | null): void {
    trail.underWay = 0;
    if (error !== null) return this.#fail(trail, error);
    for (const piece of trail.takeWritten(count)) {
      this.#release(piece);
      this.#copies.giveBack(piece);
    }
    if (trail.isDone && !trail.isHeld) this.#forget(trail);
    if (this.#waitingBytes === 0 && !this.#isSlow) this.#copies.shrink();
    this.#tell(trail);
  }

  #fail(trail: WriteTrail, cause: Error): void {
    trail.fail(cause);
    this.#ready.delete(trail);
    for (const piece of trail.pieces) this.#release(piece);
    this.#tell(trail);
  }

  #release({ file, bytes }: Piece): void {
    this.#waitingBytes -= bytes.length;
    const use = this.#uses.get(file.fd);
    if (use === undefined || --use.count > 0) return;
    this.#uses.delete(file.fd);
    if (use.isClosing) this.behind.close(file);
  }

  #forget(trail: WriteTrail): void {
    this.#ready.delete(trail);
    for (const [path, other] of this.#trails) {
      if (other === trail) this.#trails.delete(path);
    }
  }

  #tell(trail: WriteTrail): void {
    const { failure } = trail;
    for (const run of trail.due()) {
      if (failure !== null && this.#isBlocking) this.#owed.push(() => run(failure));
      else run(failure);
    }
  }

  #whenWritten(file: DiskFile, done: SyncDone, sync: (told: SyncDone) => void): void {
    const then = (error: Error | null): void => {
      if (error === null) this.#sync(file, done, sync);
      else done(error);
    };
    this.endTurn();
    this.#afterWrites(file, then);
  }

  /** Calls `run` synchronously if nothing is buffered. */
  #afterWrites(file: DiskFile, run: (error: Error | null) => void): void {
    const trail = this.#trailOf(file);
    if (trail === undefined || trail.isDone) return run(null);
    if (trail.failure === null) trail.await(run);
    else this.#soon(() => run(trail.failure));
  }

  /** Never retries a failed sync: the kernel would report success despite the lost pages. */
  #sync(file: DiskFile, done: SyncDone, sync: (told: SyncDone) => void): void {
    const failure = this.#unsyncable.get(file);
    if (failure !== undefined) return this.#soon(() => done(failure));
    sync((error) => {
      if (error !== null) this.#unsyncable.set(file, error);
      done(error);
    });
  }

  /** Flushes one file's buffered writes, blocking. Throws if any has failed. */
  #finishTrail(trail: WriteTrail | undefined): void {
    if (trail === undefined) return;
    this.#settle(trail);
    this.#block(() => {
      if (trail.underWay > 0) this.behind.finishWrites();
      while (trail.failure === null && trail.pieces.length > 0) this.#writeOldest(trail);
    });
    if (trail.failure !== null) throw trail.failure;
  }

  #writeOldest(trail: WriteTrail): void {
    const pieces = trail.next();
    const { file, position } = pieces[0] as Piece;
    let failure: Error | null = null;
    try {
      const bytes = this.#copies.join(pieces);
      this.behind.writeAt(file, position, bytes, 0, bytes.length);
    } catch (error) {
      failure = error as Error;
    }
    this.#onWritten(trail, pieces.length, failure);
  }

  #block(wait: () => void): void {
    this.#isBlocking = true;
    wait();
    this.#isBlocking = false;
    for (const tell of this.#owed.splice(0)) this.#soon(tell);
    this.#start();
  }

  /** Detaches queues from a removed path. Their writes and callbacks still complete. */
  #leave(name: string, isDue: (trail: WriteTrail) => boolean = () => true): void {
    for (const [path, trail] of this.#trails) {
      const isUnder = path === name || path.startsWith(`${name}/`);
      if (isUnder && isDue(trail)) this.#trails.delete(path);
    }
  }

  #soon(run: () => void): void {
    this.behind.writeLater({ fd: -1, path: '' }, 0, new Uint8Array(), () => {
      if (this.#isBlocking) this.#owed.push(run);
      else run();
    });
  }
}
