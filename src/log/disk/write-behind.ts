/**
 * A disk that keeps its owner's loop running while the system makes writers wait. From then on
 * writes gather in memory and a thread of the disk below carries them out, those that follow each
 * other in one file together, until it is calm. Promises: `readAt` sees every write at once; a sync
 * covers what was written before it; of one file nothing is written behind a write that failed, and
 * who syncs it hears of that. What is written to a held file ({@link Disk.hold}) waits, too.
 * Thread: its owner's.
 *
 * While it is calm, small writes of a turn become one (write-gather.ts): every call that could
 * notice has them written first, and so does the end of the turn.
 *
 *   calm ──a write had to wait──▶ slow ──nothing is left, and no write waited for CALM_MS──▶ calm
 *
 * What waits here is lost with the process, as what waits in the page cache is lost with the power:
 * so while anything waits nobody may take "written" for "in the page cache" (`isBehind`).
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
/** With less room than this beyond what waits, a full disk is met where it can be refused. */
const ROOM_BYTES_MIN = 16 << 20;

type Use = {
  readonly trail: WriteTrail;
  /** Pieces that wait. */
  count: number;
  /** To be closed after the last one. */
  isClosing: boolean;
};

export type WriteBehindOptions = {
  readonly disk: ThreadedDisk;
  readonly clock: Clock;
  /** The disk became slow, or calm again. */
  readonly onSlow?: (isSlow: boolean) => void;
};

export class WriteBehind extends DiskInFront<ThreadedDisk> implements Disk {
  readonly #o: WriteBehindOptions;
  readonly #trails = new Map<string, WriteTrail>();
  /** Descriptors with pieces that wait. */
  readonly #uses = new Map<number, Use>();
  /** Files as they were opened, with a sync that failed. */
  readonly #unsyncable = new WeakMap<DiskFile, Error>();
  readonly #gather = new WriteGather();
  readonly #copies = new WaitingBytes();
  readonly #room: FreeRoom;
  #waitingBytes = 0;
  #isSlow = false;
  #slowMs: MonotonicMs = 0;
  /** Trails with pieces that are not under way. */
  readonly #ready = new Set<WriteTrail>();
  /** Writes under way. */
  #running = 0;
  /** Somebody waits for the disk, blocking: he is not to hear of other failures meanwhile. */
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

  /** Writes what was held so that it could be written with more. */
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

  /** Blocks until nothing waits but what failed: before the process ends, and at the bound. */
  finish(): void {
    this.endTurn();
    // Also those whose name is gone.
    const used = Array.from(this.#uses.values(), ({ trail }) => trail);
    for (const trail of new Set([...this.#trails.values(), ...used])) this.#settle(trail);
    while (this.#waitingBytes > 0) this.#block(() => this.behind.finishWrites());
  }

  /** A first write goes to the file, and those right behind it are held. */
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
      // It was taken: a thread tries again, and whoever rests on it hears what became of it.
      this.#take(this.#trailOf(file) ?? this.#begin(file.path), file, position, bytes);
    }
  }

  /** What is held can not be refused any more, so a disk without much room gets it at once. */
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

  /** A descriptor means one file for as long as it is open, whatever becomes of its name. */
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

  /** The last hold is gone. */
  #goOn(trail: WriteTrail): void {
    if (trail.isHeld || trail.failure !== null) return;
    if (trail.isDone) this.#forget(trail);
    else if (trail.pieces.length > trail.underWay) {
      this.#ready.add(trail);
      this.#start();
    }
  }

  /** Somebody needs the bytes in the file: blocks until nothing holds them back. */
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

  /** A write for each file; what comes while they are under way gathers for the next ones. */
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
      // Nobody will write them, and they were taken: whoever comes or waits is to hear of it.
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

  /** At once when everything is in the file. */
  #afterWrites(file: DiskFile, run: (error: Error | null) => void): void {
    const trail = this.#trailOf(file);
    if (trail === undefined || trail.isDone) return run(null);
    if (trail.failure === null) trail.await(run);
    else this.#soon(() => run(trail.failure));
  }

  /** Not again after a failure: the system would say that all is well, without the lost pages. */
  #sync(file: DiskFile, done: SyncDone, sync: (told: SyncDone) => void): void {
    const failure = this.#unsyncable.get(file);
    if (failure !== undefined) return this.#soon(() => done(failure));
    sync((error) => {
      if (error !== null) this.#unsyncable.set(file, error);
      done(error);
    });
  }

  /** Writes what waits for a file, without what waits for others. Throws what became of it. */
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

  /** What waits for a name that is gone is written, and told, but no more to be found. */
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
