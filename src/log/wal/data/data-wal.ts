/**
 * A shard's data WAL. One sync of a recycled file makes the appends of all its `synced` partitions
 * durable. Batches are also written to their segments, which serve reads and are synced later. When
 * the WAL is full, the caller syncs its segment instead. Runs on the shard thread.
 *
 * After a successful {@link DataWal.commit}, all earlier appends survive a power failure:
 * `replayDataWal` restores them. A file is reused only when all its batches are in synced segments.
 *
 *   free ──▶ current ──full──▶ live ──its partitions have synced their segments──▶ free
 *
 * Files are reused oldest first, so a truncation frame outlives the batches that it cancels.
 */
import { assert } from '../../../base/assert.js';
import { LograftError } from '../../../base/errors.js';
import type { PartitionKey } from '../../../base/partition-key.js';
import { PartitionMap } from '../../../base/partition-map.js';
import { readInt64, writeInt64 } from '../../../base/int64.js';
import type { FilePosition, Offset } from '../../../base/units.js';
import {
  type DataWalFile,
  type BatchOwner,
  DataWalFiles,
  dataWalFileNames,
  FILE_START_BYTES,
  LastOffsets,
} from './data-wal-files.js';
import {
  COVERED_BODY_BYTES,
  FRAME_FIXED_BYTES,
  FRAME_HEADER_BYTES_MAX,
  type FrameKind,
  type FrameFields,
  frameBytes,
  KIND_BATCH,
  KIND_FILE_END,
  KIND_FILE_START,
  KIND_NOOP,
  KIND_TRUNCATE,
  type WalPosition,
  writeFrameHeader,
} from './data-wal-frame.js';
import type { Disk } from '../../disk/disk.js';
import { WalBypass } from './wal-bypass.js';

export type DataWalOptions = {
  readonly disk: Disk;
  /** The folder of the shard's write-ahead log. */
  readonly directory: string;
  /** Size of one recycled file. */
  readonly fileBytes?: number;
  /** When this many files are in use, segments are synced instead. */
  readonly filesMax?: number;
};

/** A batch's location in its partition's segments. */
export type BatchLocation = {
  readonly segmentBase: Offset;
  readonly filePosition: FilePosition;
};

export type CommitDone = (error: Error | null) => void;

type Waiter = { readonly to: WalPosition; readonly done: CommitDone };

const FILE_BYTES = 8 << 20;
const FILES_MAX = 32;
/** Size of the buffer for uncommitted frames. Large batches bypass it. */
const BUFFER_BYTES = 256 << 10;
const COPIED_BYTES_MAX = 32 << 10;
/** Start syncing segments when this fraction of `filesMax` is in use. */
const LIVE_SHARE = 1 / 4;
/** Kept at the end of the last file, so that topics can be deleted on a full disk. */
const TRUNCATIONS_SHARE = 1 / 64;
/** Limit on logs syncing their segments concurrently. */
const SYNCING_MAX = 16;
const NO_GROUP: PartitionKey = { topicId: '', partition: 0 };
const NO_BODY = Buffer.alloc(0);

export class DataWal {
  readonly #disk: Disk;
  readonly #directory: string;
  #files: DataWalFiles;
  readonly #owners = new PartitionMap<BatchOwner>();
  /** The offsets that replay could find for each partition, even in freed files. */
  #lastOffsets = new LastOffsets();
  /** The WAL position after each partition's pending truncation frame. */
  readonly #truncations = new PartitionMap<WalPosition>();
  /** Frames of the current file, from `#writtenTo` on. */
  readonly #buffer: Buffer;
  #bufferedBytes = 0;
  #writtenTo: FilePosition = 0;
  /** The position after the last frame. */
  #position: WalPosition;
  /** The position that a commit must sync. Later frames need not be durable. */
  #wantedTo: WalPosition;
  /** The synced position, and its value as recorded in the latest frame. */
  #syncedTo: WalPosition;
  #recordedSyncedTo: WalPosition;
  #waiting: Waiter[] = [];
  readonly #bypass = new WalBypass();
  #isSyncing = false;
  #isReclaiming = false;
  #failure: LograftError | null = null;
  #isClosed = false;

  /** The directory must have been replayed, since opening invalidates its frames. */
  static open(options: DataWalOptions): DataWal {
    const wal = new DataWal(options);
    try {
      wal.#begin();
    } catch (error) {
      wal.closeAbruptly();
      throw error;
    }
    return wal;
  }

  private constructor(options: DataWalOptions) {
    const { disk, directory, fileBytes = FILE_BYTES, filesMax = FILES_MAX } = options;
    this.#disk = disk;
    this.#directory = directory;
    this.#files = new DataWalFiles({ disk, directory, fileBytes, filesMax });
    this.#position = this.#files.firstPlace;
    this.#wantedTo = this.#position;
    this.#syncedTo = this.#position;
    this.#recordedSyncedTo = this.#position;
    this.#buffer = Buffer.alloc(BUFFER_BYTES);
  }

  /** The reason why the WAL rejects writes, or null. */
  get failure(): LograftError | null {
    return this.#failure;
  }

  /** Nothing needs syncing, so {@link commit} would call back immediately. */
  get isCommitted(): boolean {
    return this.#failure === null && this.#wantedTo <= this.#syncedTo;
  }

  /** The partition's truncations are durable, so replay cannot restore the removed batches. */
  isTruncationDurable(group: PartitionKey): boolean {
    const place = this.#truncations.get(group);
    return place === undefined || (this.#failure === null && place <= this.#syncedTo);
  }

  /** Registers a partition's log and discards its frames from offset `end` on. */
  register(group: PartitionKey, owner: BatchOwner, end: Offset): void {
    this.#owners.set(group, owner);
    this.truncate(group, end);
  }

  unregister(group: PartitionKey): void {
    this.#owners.delete(group);
  }

  /** Discards all batches of a partition that was removed from this node. */
  remove(group: PartitionKey): void {
    this.#owners.delete(group);
    this.truncate(group, 0);
  }

  /**
   * Appends a batch that is already in its segment. Returns false if the WAL is full or bypassed,
   * in which case the caller must sync the segment.
   */
  append(
    group: PartitionKey,
    place: BatchLocation,
    bytes: Uint8Array,
    start: number,
    length: number,
  ): boolean {
    if (this.#failure !== null) return false;
    this.#bypass.note(group, length);
    if (this.#bypass.includes(group)) return false;
    const file = this.#fileWith(frameBytes(group, length));
    if (file === null) return false;
    this.#appendFrame(file, { kind: KIND_BATCH, group, ...place, bodyBytes: length }, bytes, start);
    this.#wantedTo = this.#position;
    const baseOffset = readInt64(bytes, start);
    file.lastOffsets.set(group, baseOffset);
    this.#lastOffsets.set(group, baseOffset);
    return true;
  }

  /** Discards a partition's batches at or after `from`. Durable with the next commit. */
  truncate(group: PartitionKey, from: Offset): void {
    if (this.#failure !== null || !this.#lastOffsets.lower(group, from)) return;
    this.#files.forget(group, from);
    const file = this.#fileWith(frameBytes(group, 0), true);
    if (file === null) {
      // Replay would restore the truncated batches, so the WAL is no longer safe to use.
      const error = new Error('no space to record a truncation');
      return this.#fail(Object.assign(error, { code: 'ENOSPC' }));
    }
    const fields = { kind: KIND_TRUNCATE, group, segmentBase: from, filePosition: 0, bodyBytes: 0 };
    this.#appendFrame(file, fields as FrameFields, NO_BODY, 0);
    this.#wantedTo = this.#position;
    this.#truncations.set(group, this.#position);
  }

  /** Makes all appends so far durable. Calls share syncs. May call back synchronously. */
  commit(done: CommitDone): void {
    if (this.#failure !== null) return done(this.#failure);
    if (this.isCommitted) return done(null);
    this.#waiting.push({ to: this.#wantedTo, done });
    if (!this.#isSyncing) this.#startSync();
  }

  /** A blocking {@link commit}. Throws if the WAL has failed. */
  commitNow(): void {
    if (this.#failure === null && !this.isCommitted) {
      this.#flushBuffer();
      const target = this.#position;
      try {
        // Include files with a sync in flight, since its completion is not awaited.
        for (const { file } of this.#files.live) this.#disk.syncNow(file);
        this.#syncedTo = target;
      } catch (error) {
        this.#fail(error);
      }
    }
    if (this.#failure !== null) throw this.#failure;
  }

  /** Call about every 50 ms. Prepares free files and records the synced position. */
  tick(): void {
    if (this.#failure !== null || this.#isClosed) return;
    this.#bypass.tick();
    this.#files.prepare();
    if (this.#files.live.length > this.#files.filesMax * LIVE_SHARE) this.reclaim();
    if (this.#isSyncing || !this.isCommitted || this.#recordedSyncedTo >= this.#syncedTo) return;
    const file = this.#fileWith(FRAME_FIXED_BYTES);
    if (file === null) return;
    this.#appendControlFrame(file, KIND_NOOP);
    this.#flushBuffer();
  }

  /** Syncs segments and recycles files. Call periodically to bound the replay time. */
  reclaim(): void {
    if (this.#isReclaiming || this.#failure !== null || this.#isClosed) return;
    this.#files.release(this.#owners);
    const behind = this.#files.ownersBehind(this.#owners);
    let left = behind.length;
    this.#isReclaiming = left > 0;
    const next = (): void => {
      behind.pop()?.syncSegments((error) => {
        // If descriptors have run out the rest would fail too. The next call retries.
        left -= error === null ? 1 : 1 + behind.splice(0).length;
        if (this.#isClosed) return;
        if (left > 0) return next();
        this.#isReclaiming = false;
        this.#files.release(this.#owners);
      });
    };
    for (let i = Math.min(SYNCING_MAX, left); i > 0; i--) next();
  }

  /**
   * Ends a failure by starting a new run, as a restart would. `replay` must restore this run's
   * batches from the files, and all logs must be reopened afterwards. Blocks. Throws, and stays
   * failed, if a step fails.
   */
  recover(replay: () => void): void {
    if (this.#isSyncing || this.#isClosed) throw this.#failure;
    const [disk, directory] = [this.#disk, this.#directory];
    for (const name of dataWalFileNames(disk, directory)) {
      disk.clearWriteFailure(`${directory}/${name}`);
    }
    replay();
    const { fileBytes, filesMax } = this.#files;
    this.#files.close();
    this.#files = new DataWalFiles({ disk, directory, fileBytes, filesMax });
    this.#position = this.#files.firstPlace;
    this.#wantedTo = this.#position;
    this.#syncedTo = this.#position;
    this.#recordedSyncedTo = this.#position;
    this.#bufferedBytes = 0;
    this.#lastOffsets = new LastOffsets();
    this.#truncations.clear();
    const failure = this.#failure;
    this.#failure = null;
    try {
      this.#begin();
      // Only a new run invalidates the frames of the old one.
      if (this.#files.current === null) throw failure;
    } catch (error) {
      this.#fail(error);
      throw error;
    }
  }

  closeAbruptly(): void {
    if (this.#isClosed) return;
    this.#isClosed = true;
    this.#failure ??= new LograftError('CLOSED', 'the write-ahead log is closed');
    if (!this.#isSyncing) this.#files.close();
  }

  /** Durably starts a new run, which invalidates the frames of earlier runs. */
  #begin(): void {
    if (!this.#files.ensureFree()) return;
    this.#beginFile();
    this.#flushBuffer();
    if (this.#failure !== null) throw this.#failure;
    for (const { file } of this.#files.takeUnsynced()) this.#disk.syncNow(file);
    this.#syncedTo = this.#position;
  }

  /** Returns a file with `bytes` free, switching files if necessary, or null. */
  #fileWith(bytes: number, isNeeded = false): DataWalFile | null {
    const { current, fileBytes } = this.#files;
    // Leave space for the end-of-file frame, and for truncations if no file can follow.
    const spareBytes = isNeeded || this.#files.hasFree ? 0 : fileBytes * TRUNCATIONS_SHARE;
    const endBytes = fileBytes - FRAME_FIXED_BYTES - spareBytes;
    const fits = (usedBytes: number): boolean => usedBytes + bytes <= endBytes;
    if (current !== null && fits(current.usedBytes)) return current;
    const hasFree = this.#files.hasFree || (isNeeded && this.#files.ensureFree());
    if (!fits(FILE_START_BYTES) || !hasFree) return null;
    if (current !== null) this.#appendControlFrame(current, KIND_FILE_END);
    this.#flushBuffer();
    const file = this.#beginFile();
    this.#files.prepare();
    return file;
  }

  #beginFile(): DataWalFile {
    const file = this.#files.next(this.#position);
    this.#writtenTo = 0;
    const oldest = this.#files.live[0] as DataWalFile;
    const validFrom = Buffer.alloc(8);
    writeInt64(validFrom, oldest.startsAt, 0);
    this.#appendControlFrame(file, KIND_FILE_START, this.#files.run, validFrom);
    return file;
  }

  #appendControlFrame(file: DataWalFile, kind: FrameKind, value = 0, body = NO_BODY): void {
    const bodyBytes = body.length;
    const fields = { kind, group: NO_GROUP, segmentBase: value, filePosition: 0, bodyBytes };
    this.#appendFrame(file, fields, body, 0);
  }

  #appendFrame(file: DataWalFile, fields: FrameFields, body: Uint8Array, bodyStart: number): void {
    const { bodyBytes, group } = fields;
    const length = frameBytes(group, bodyBytes);
    const isCopied = bodyBytes <= COPIED_BYTES_MAX;
    const needed = isCopied ? length : FRAME_HEADER_BYTES_MAX + COVERED_BODY_BYTES;
    if (this.#bufferedBytes + needed > BUFFER_BYTES) this.#flushBuffer();
    const into = this.#buffer;
    const at = this.#bufferedBytes;
    const syncedTo = this.#syncedTo;
    const header = writeFrameHeader(into, at, fields, this.#position, syncedTo, body, bodyStart);
    this.#recordedSyncedTo = syncedTo;
    file.usedBytes += length;
    file.isUnsynced = true;
    this.#position += length;
    if (isCopied) {
      into.set(body.subarray(bodyStart, bodyStart + bodyBytes), at + header);
      this.#bufferedBytes += length;
      return;
    }
    this.#bufferedBytes += header;
    this.#flushBuffer();
    this.#write(file, body, bodyStart, bodyBytes);
    this.#writtenTo = file.usedBytes;
  }

  /** Writes the buffered frames to the current file. */
  #flushBuffer(): void {
    const { current } = this.#files;
    if (this.#bufferedBytes === 0 || current === null) return;
    this.#write(current, this.#buffer, 0, this.#bufferedBytes);
    this.#bufferedBytes = 0;
  }

  #write(file: DataWalFile, bytes: Uint8Array, start: number, length: number): void {
    if (this.#failure !== null) return;
    try {
      this.#disk.writeAt(file.file, this.#writtenTo, bytes, start, length);
    } catch (error) {
      this.#fail(error);
    }
    this.#writtenTo += length;
  }

  #startSync(): void {
    this.#flushBuffer();
    if (this.#failure !== null) return this.#settle();
    this.#isSyncing = true;
    const target = this.#position;
    const files = this.#files.takeUnsynced();
    assert(files.length > 0, 'a pending commit has an unsynced file', { target });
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

  /** Completes the commits that are now durable, and starts another sync if any remain. */
  #settle(): void {
    const waiting = this.#waiting;
    this.#waiting = [];
    for (const waiter of waiting) {
      if (this.#failure !== null || waiter.to <= this.#syncedTo) waiter.done(this.#failure);
      else this.#waiting.push(waiter);
    }
    if (this.isCommitted) this.#truncations.clear();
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
