/**
 * The part of a shard's write-ahead log that holds batches. A sync of one recycled file makes what
 * all `synced` partitions of the shard appended durable; their segments are written, too, for
 * readers, and reach the disk later. Promises: when `done` of {@link BatchWal.commit} runs without
 * error, everything appended before that call survives a power cut (`drainBatchWal` brings it back
 * into the segments); a file is written anew only when all that it holds is in synced segments.
 * When it has no room it says so, and the caller syncs its segment instead. Thread: the shard's.
 *
 *   free ──▶ current ──full──▶ live, oldest first ──its groups synced their segments──▶ free
 *
 * Files are reused oldest first, so that a frame which takes others back never goes before them.
 */
import { assert } from '../../../base/assert.js';
import { LograftError } from '../../../base/errors.js';
import type { GroupKey } from '../../../base/group.js';
import { GroupMap } from '../../../base/group-map.js';
import { readInt64, writeInt64 } from '../../../base/int64.js';
import type { FilePosition, Offset } from '../../../base/units.js';
import { type BatchFile, BatchFiles, FILE_START_BYTES, LastOffsets } from './batch-files.js';
import {
  COVERED_BODY_BYTES,
  FRAME_FIXED_BYTES,
  FRAME_HEADER_BYTES_MAX,
  type FrameKind,
  type FrameWords,
  frameBytes,
  KIND_BATCH,
  KIND_FILE_END,
  KIND_FILE_START,
  KIND_NOTHING,
  KIND_VOID,
  type Place,
  writeFrameHeader,
} from './batch-frame.js';
import type { Disk } from '../../disk/disk.js';
import { NarrowLoad } from './narrow-load.js';

export type BatchWalOptions = {
  readonly disk: Disk;
  /** The folder of the shard's write-ahead log. */
  readonly directory: string;
  /** Size of one recycled file. */
  readonly fileBytes?: number;
  /** So many files at most; when all are in use, segments are synced instead. */
  readonly filesMax?: number;
};

/** A log whose batches are in here. */
export type BatchOwner = {
  /** Everything below is on disk in segments. */
  readonly segmentsSyncedTo: Offset;
  /** Syncs the segments as they are now, when the disk has time; `done` is told in any case. */
  syncSegments(done: CommitDone): void;
};

/** Where a batch lies in its partition's folder. */
export type BatchPlace = {
  readonly segmentBase: Offset;
  readonly filePosition: FilePosition;
};

export type CommitDone = (error: Error | null) => void;

type Waiter = { readonly to: Place; readonly done: CommitDone };

const FILE_BYTES = 8 << 20;
const FILES_MAX = 32;
/** Frames gather here until they are committed; larger batches are written by themselves. */
const GATHERED_BYTES_MAX = 256 << 10;
const COPIED_BYTES_MAX = 32 << 10;
/** Segments are brought to the disk when so many of the files that may be there are full. */
const LIVE_SHARE = 1 / 4;
/** Logs that sync their segments at the same time. */
const SYNCING_MAX = 16;
const NO_GROUP: GroupKey = { topicId: '', partition: 0 };
const NO_BODY = Buffer.alloc(0);

export class BatchWal {
  readonly #disk: Disk;
  readonly #files: BatchFiles;
  readonly #owners = new GroupMap<BatchOwner>();
  /** What a start after a crash may find of each group, in files that are free again too. */
  readonly #lastOffsets = new LastOffsets();
  /** Of whom something was taken back, and the place behind that word. */
  readonly #takenBack = new GroupMap<Place>();
  /** Frames of the current file, from `#writtenTo` on. */
  readonly #gathered: Buffer;
  #gatheredBytes = 0;
  #writtenTo: FilePosition = 0;
  /** Behind everything that was said so far. */
  #place: Place;
  /** Everything before it is waited for; behind it lies only what nobody needs. */
  #wantedTo: Place;
  /** Everything before it is on disk, and what the newest frame says of that. */
  #syncedTo: Place;
  #toldSyncedTo: Place;
  #waiting: Waiter[] = [];
  readonly #narrow = new NarrowLoad();
  #isSyncing = false;
  #isReclaiming = false;
  #failure: LograftError | null = null;
  #isClosed = false;

  /** What lies in the folder must have been drained: its frames count no more. */
  static open(options: BatchWalOptions): BatchWal {
    const wal = new BatchWal(options);
    try {
      wal.#begin();
    } catch (error) {
      wal.closeAbruptly();
      throw error;
    }
    return wal;
  }

  private constructor(options: BatchWalOptions) {
    const { disk, directory, fileBytes = FILE_BYTES, filesMax = FILES_MAX } = options;
    this.#disk = disk;
    this.#files = new BatchFiles({ disk, directory, fileBytes, filesMax });
    this.#place = this.#files.firstPlace;
    this.#wantedTo = this.#place;
    this.#syncedTo = this.#place;
    this.#toldSyncedTo = this.#place;
    this.#gathered = Buffer.alloc(GATHERED_BYTES_MAX);
  }

  /** Why this log takes nothing more, or null. */
  get failure(): LograftError | null {
    return this.#failure;
  }

  /** Nothing that was said waits to be durable: {@link commit} would call back at once. */
  get isCommitted(): boolean {
    return this.#failure === null && this.#wantedTo <= this.#syncedTo;
  }

  /** What was taken back of the group cannot come again, whatever becomes of the process. */
  isSettled(group: GroupKey): boolean {
    const place = this.#takenBack.get(group);
    return place === undefined || (this.#failure === null && place <= this.#syncedTo);
  }

  /** From now on `owner` speaks for the group, whose log ends at `end`. */
  register(group: GroupKey, owner: BatchOwner, end: Offset): void {
    this.#owners.set(group, owner);
    this.takeBack(group, end);
  }

  unregister(group: GroupKey): void {
    this.#owners.delete(group);
  }

  /** Its partition is gone from this node: nothing here is needed, or may come back. */
  remove(group: GroupKey): void {
    this.#owners.delete(group);
    this.takeBack(group, 0);
  }

  /**
   * Remembers one stamped batch that lies in its segment. False when there is no room for it, or
   * it is not worth while: then only a sync of the segment makes it durable.
   */
  append(
    group: GroupKey,
    place: BatchPlace,
    bytes: Uint8Array,
    start: number,
    length: number,
  ): boolean {
    if (this.#failure !== null) return false;
    this.#narrow.note(group, length);
    if (this.#narrow.isNow) return false;
    const file = this.#fileWith(frameBytes(group, length));
    if (file === null) return false;
    this.#say(file, { kind: KIND_BATCH, group, ...place, bodyBytes: length }, bytes, start);
    this.#wantedTo = this.#place;
    const baseOffset = readInt64(bytes, start);
    file.lastOffsets.set(group, baseOffset);
    this.#lastOffsets.set(group, baseOffset);
    return true;
  }

  /** Batches of a group at and behind `from` count no more. Durable with the next commit. */
  takeBack(group: GroupKey, from: Offset): void {
    if (this.#failure !== null || !this.#lastOffsets.lower(group, from)) return;
    this.#files.forget(group, from);
    const file = this.#fileWith(frameBytes(group, 0), true);
    if (file === null) {
      // The batches would come back: nobody may rely on this log any more.
      return this.#fail(new Error('no room to take back what was truncated'));
    }
    const words = { kind: KIND_VOID, group, segmentBase: from, filePosition: 0, bodyBytes: 0 };
    this.#say(file, words as FrameWords, NO_BODY, 0);
    this.#wantedTo = this.#place;
    this.#takenBack.set(group, this.#place);
  }

  /** Makes everything said so far durable; calls share syncs. May call back before it returns. */
  commit(done: CommitDone): void {
    if (this.#failure !== null) return done(this.#failure);
    if (this.isCommitted) return done(null);
    this.#waiting.push({ to: this.#wantedTo, done });
    if (!this.#isSyncing) this.#startSync();
  }

  /** As {@link commit}, blocking; for rare paths. Throws what became of the disk. */
  commitNow(): void {
    if (this.#failure === null && !this.isCommitted) {
      this.#flushGathered();
      const target = this.#place;
      try {
        // One that a thread syncs at this moment is in it, too: its end is not awaited.
        for (const { file } of this.#files.live) this.#disk.syncNow(file);
        this.#syncedTo = target;
      } catch (error) {
        this.#fail(error);
      }
    }
    if (this.#failure !== null) throw this.#failure;
  }

  /** Every 50 ms or so: makes room for times to come, and says what is synced. */
  tick(): void {
    if (this.#failure !== null || this.#isClosed) return;
    this.#narrow.tick();
    this.#files.prepare();
    if (this.#files.live.length > this.#files.filesMax * LIVE_SHARE) this.reclaim();
    if (this.#isSyncing || !this.isCommitted || this.#toldSyncedTo >= this.#syncedTo) return;
    const file = this.#fileWith(FRAME_FIXED_BYTES);
    if (file === null) return;
    this.#sayMark(file, KIND_NOTHING);
    this.#flushGathered();
  }

  /** Now and then: bounds what a start after a crash has to look at. */
  reclaim(): void {
    if (this.#isReclaiming || this.#failure !== null || this.#isClosed) return;
    this.#files.release(this.#owners);
    const behind = this.#files.ownersBehind(this.#owners);
    let left = behind.length;
    this.#isReclaiming = left > 0;
    const next = (): void => {
      behind.pop()?.syncSegments((error) => {
        // Without a free descriptor the others would fare no better: the next call tries again.
        left -= error === null ? 1 : 1 + behind.splice(0).length;
        if (this.#isClosed) return;
        if (left > 0) return next();
        this.#isReclaiming = false;
        this.#files.release(this.#owners);
      });
    };
    for (let i = Math.min(SYNCING_MAX, left); i > 0; i--) next();
  }

  closeAbruptly(): void {
    if (this.#isClosed) return;
    this.#isClosed = true;
    this.#failure ??= new LograftError('CLOSED', 'the write-ahead log is closed');
    if (!this.#isSyncing) this.#files.close();
  }

  /** Says durably that a new run has begun, so that nothing of older ones counts any more. */
  #begin(): void {
    if (!this.#files.ensureFree()) return;
    this.#beginFile();
    this.#flushGathered();
    if (this.#failure !== null) throw this.#failure;
    for (const { file } of this.#files.takeUnsynced()) this.#disk.syncNow(file);
    this.#syncedTo = this.#place;
  }

  /** The file to go on in, with room for so many bytes; null when there is none. */
  #fileWith(bytes: number, isNeeded = false): BatchFile | null {
    const { current, fileBytes } = this.#files;
    // The last frame of a file says that another one follows.
    const fits = (usedBytes: number): boolean => usedBytes + bytes + FRAME_FIXED_BYTES <= fileBytes;
    if (current !== null && fits(current.usedBytes)) return current;
    const hasFree = this.#files.hasFree || (isNeeded && this.#files.ensureFree());
    if (!fits(FILE_START_BYTES) || !hasFree) return null;
    if (current !== null) this.#sayMark(current, KIND_FILE_END);
    this.#flushGathered();
    const file = this.#beginFile();
    this.#files.prepare();
    return file;
  }

  #beginFile(): BatchFile {
    const file = this.#files.next(this.#place);
    this.#writtenTo = 0;
    const oldest = this.#files.live[0] as BatchFile;
    const validFrom = Buffer.alloc(8);
    writeInt64(validFrom, oldest.startsAt, 0);
    this.#sayMark(file, KIND_FILE_START, this.#files.run, validFrom);
    return file;
  }

  #sayMark(file: BatchFile, kind: FrameKind, value = 0, body = NO_BODY): void {
    const bodyBytes = body.length;
    const words = { kind, group: NO_GROUP, segmentBase: value, filePosition: 0, bodyBytes };
    this.#say(file, words, body, 0);
  }

  #say(file: BatchFile, words: FrameWords, body: Uint8Array, bodyStart: number): void {
    const { bodyBytes, group } = words;
    const length = frameBytes(group, bodyBytes);
    const isCopied = bodyBytes <= COPIED_BYTES_MAX;
    const needed = isCopied ? length : FRAME_HEADER_BYTES_MAX + COVERED_BODY_BYTES;
    if (this.#gatheredBytes + needed > GATHERED_BYTES_MAX) this.#flushGathered();
    const into = this.#gathered;
    const at = this.#gatheredBytes;
    const syncedTo = this.#syncedTo;
    const header = writeFrameHeader(into, at, words, this.#place, syncedTo, body, bodyStart);
    this.#toldSyncedTo = syncedTo;
    file.usedBytes += length;
    file.isUnsynced = true;
    this.#place += length;
    if (isCopied) {
      into.set(body.subarray(bodyStart, bodyStart + bodyBytes), at + header);
      this.#gatheredBytes += length;
      return;
    }
    this.#gatheredBytes += header;
    this.#flushGathered();
    this.#write(file, body, bodyStart, bodyBytes);
    this.#writtenTo = file.usedBytes;
  }

  /** What has gathered belongs to the current file. */
  #flushGathered(): void {
    const { current } = this.#files;
    if (this.#gatheredBytes === 0 || current === null) return;
    this.#write(current, this.#gathered, 0, this.#gatheredBytes);
    this.#gatheredBytes = 0;
  }

  #write(file: BatchFile, bytes: Uint8Array, start: number, length: number): void {
    if (this.#failure !== null) return;
    try {
      this.#disk.writeAt(file.file, this.#writtenTo, bytes, start, length);
    } catch (error) {
      this.#fail(error);
    }
    this.#writtenTo += length;
  }

  #startSync(): void {
    this.#flushGathered();
    if (this.#failure !== null) return this.#settle();
    this.#isSyncing = true;
    const target = this.#place;
    const files = this.#files.takeUnsynced();
    assert(files.length > 0, 'what is waited for was written to a file', { target });
    let left = files.length;
    for (const { file } of files) {
      this.#disk.sync(file, (error) => {
        left -= 1;
        if (error !== null) this.#fail(error);
        if (left > 0) return;
        this.#isSyncing = false;
        if (this.#isClosed) return this.#files.close();
        if (this.#failure === null) this.#syncedTo = Math.max(this.#syncedTo, target);
        this.#settle();
      });
    }
  }

  /** Runs who waited for what is on disk now; then starts the next sync if anybody waits. */
  #settle(): void {
    const waiting = this.#waiting;
    this.#waiting = [];
    for (const waiter of waiting) {
      if (this.#failure !== null || waiter.to <= this.#syncedTo) waiter.done(this.#failure);
      else this.#waiting.push(waiter);
    }
    if (this.isCommitted) this.#takenBack.clear();
    if (this.#waiting.length > 0 && !this.#isSyncing) this.#startSync();
  }

  #fail(cause: unknown): void {
    const reason = cause instanceof Error ? cause.message : String(cause);
    this.#failure ??= new LograftError(
      'STORAGE_FAILED',
      `the write-ahead log cannot be written: ${reason}`,
      'check the disk, then restart the node',
      { cause },
    );
  }
}
