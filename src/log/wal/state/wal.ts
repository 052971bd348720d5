/**
 * A shard's state WAL, for small records that must be durable quickly: terms, votes, control
 * entries and truncations. One sync serves all partitions. After a successful {@link Wal.flush},
 * all earlier records survive a power failure. The files are preallocated, so it works on a full
 * disk. Runs on the shard thread.
 *
 *   slot 0  [file-start g=7][snapshot][snapshot-end][frame][frame] … (zeros or g=5)
 *   slot 1  [file-start g=6] … full; reusable once the snapshot of g=7 is synced
 *
 * The two files alternate. When one fills, the other starts with a snapshot of all partitions. Its
 * size is bounded because replicas drop their operations at each checkpoint.
 */
import { LograftError } from '../../../base/errors.js';
import type { PartitionKey } from '../../../base/partition-key.js';
import { PartitionMap } from '../../../base/partition-map.js';
import { type Disk, type DiskFile, makeDurableDirectory } from '../../disk/disk.js';
import type { HardState, ReplicaOp } from '../../log-types.js';
import { WalFiles } from './wal-files.js';
import { type WalFrame, encodeFrame, sealFrames } from './wal-frame.js';
import {
  type SequencedOp,
  type WalGroup,
  appendOp,
  encodeState,
  framesOf,
  groupIn,
  isOlder,
  recoverWal,
  walPaths,
} from './wal-recovery.js';

export type WalOptions = {
  readonly disk: Disk;
  /** Created if missing. */
  readonly directory: string;
  /** Initial size of each file. They grow if the snapshot requires it. */
  readonly fileBytes?: number;
};

export type FlushDone = (error: Error | null) => void;

type Note = { readonly group: PartitionKey; readonly op: ReplicaOp };

const FILE_BYTES = 4 << 20;
/** Buffering more than this starts a flush. */
const PENDING_BYTES_MAX = 256 << 10;
const NO_OPS: readonly SequencedOp[] = [];

export class Wal {
  /** Number of corrupt frames repaired at open. */
  readonly repairedFrames: number;
  readonly directory: string;
  readonly #disk: Disk;
  readonly #files: WalFiles;
  readonly #groups: PartitionMap<WalGroup>;
  /** The recovered file contents, if they may be only in the page cache. */
  #unproven: Uint8Array | null;
  #generation: number;
  /** Slot that holds the newest synced state; -1 before the first sync of a new log. */
  #slot: number;
  /** -1 if the next write starts a new file. */
  #writePosition = -1;
  /** The synced position in the current file. */
  #syncedTo = 0;
  /** The position that a flush must sync. Later frames need not be durable. */
  #wantedTo = 0;
  #pending: Buffer[] = [];
  #pendingBytes = 0;
  /** Each partition's latest synced offsets, included in the next write. */
  readonly #notes = new PartitionMap<Note>();
  readonly #awaited = new PendingRecords();
  /** Target of the current file's sync in flight, or NaN. */
  #syncingTo = Number.NaN;
  #isSyncing = false;
  #waiting: FlushDone[] = [];
  #inFlight: FlushDone[] = [];
  #failure: LograftError | null = null;
  #isClosed = false;

  static open(options: WalOptions): Wal {
    const { disk, directory, fileBytes = FILE_BYTES } = options;
    makeDurableDirectory(disk, directory);
    const wal = new Wal(disk, directory);
    try {
      wal.#files.open(fileBytes);
      if (wal.#unproven !== null) wal.#files.rewrite(wal.#slot, wal.#unproven);
      wal.#unproven = null;
      wal.flushNow();
    } catch (error) {
      wal.closeAbruptly();
      throw error;
    }
    return wal;
  }

  private constructor(disk: Disk, directory: string) {
    this.#disk = disk;
    this.directory = directory;
    const paths = walPaths(directory);
    const state = recoverWal(disk, paths);
    this.#files = new WalFiles(disk, directory, paths);
    this.repairedFrames = state.repaired;
    this.#groups = state.groups;
    this.#unproven = state.unproven;
    this.#generation = state.generation;
    this.#slot = state.slot;
    // The recovered state may be only in the page cache, so force a rewrite and a sync.
    if (this.#groups.size > 0) this.#enqueue({ kind: 'nothing' });
  }

  /** Nothing needs syncing, so {@link flush} would call back immediately. */
  get #isFlushed(): boolean {
    const isIdle = !this.#isSyncing && this.#pendingBytes === 0 && this.#failure === null;
    return isIdle && this.#wantedTo <= this.#syncedTo;
  }

  /** The reason why the WAL rejects writes, or null. */
  get failure(): LograftError | null {
    return this.#failure;
  }

  /**
   * Whether all records that the partition's acknowledgements depend on are persisted. This
   * excludes `log-start` operations, which only segment deletion waits for.
   */
  isPersisted(group: PartitionKey): boolean {
    return this.#failure === null && !this.#awaited.has(group);
  }

  get #current(): DiskFile {
    return this.#files.at(this.#slot);
  }

  /** All partitions with state in this WAL. */
  groups(): PartitionKey[] {
    return Array.from(this.#groups.values(), (group) => group.key);
  }

  hardState(group: PartitionKey): HardState | null {
    return this.#groups.get(group)?.hardState ?? null;
  }

  /** Durable with the next {@link flush}. */
  setHardState(group: PartitionKey, hardState: HardState): void {
    groupIn(this.#groups, group).hardState = hardState;
    this.#awaited.add(group, false);
    this.#push({ kind: 'hard-state', group, hardState });
  }

  /** Operations of a replica that its checkpoint may not hold, oldest first. */
  ops(group: PartitionKey): readonly SequencedOp[] {
    return this.#groups.get(group)?.ops ?? NO_OPS;
  }

  /** The partition's highest `promisedOffset` that may be on disk, or 0. */
  promisedOffset(group: PartitionKey): number {
    const promised = this.ops(group).map(({ op }) =>
      op.kind === 'synced' ? op.promisedOffset : 0,
    );
    return Math.max(0, ...promised);
  }

  /** Skips sequence numbers that a checkpoint contains, since their frames may have been lost. */
  raiseSequence(group: PartitionKey, sequence: number): void {
    const entry = groupIn(this.#groups, group);
    entry.sequence = Math.max(entry.sequence, sequence);
  }

  /** The partition's latest sequence number, or 0. */
  sequence(group: PartitionKey): number {
    return this.#groups.get(group)?.sequence ?? 0;
  }

  /**
   * Appends an operation and returns its sequence number. Durable with the next {@link flush}.
   * `isCacheOnly`: acknowledgements need it only in the page cache.
   */
  append(group: PartitionKey, op: ReplicaOp, isCacheOnly = false): number {
    // Pending synced offsets would be wrong if written after a truncation.
    this.#notes.delete(group);
    const entry = groupIn(this.#groups, group);
    const sequence = entry.sequence + 1;
    appendOp(entry, sequence, op);
    if (op.kind !== 'log-start') this.#awaited.add(group, isCacheOnly);
    this.#push({ kind: 'operation', group, sequence, op });
    return sequence;
  }

  /** Drops the operations that a durable checkpoint contains. */
  dropOps(group: PartitionKey, upTo: number): void {
    const entry = this.#groups.get(group);
    if (entry === undefined) return;
    entry.ops = entry.ops.filter(({ sequence }) => sequence > upTo);
  }

  /**
   * Records a replica's durable offsets, so that recovery can tell a torn tail from corruption.
   * Written lazily with the next frames or {@link tick}.
   */
  noteSynced(group: PartitionKey, syncedOffset: number, promisedOffset: number): void {
    this.#notes.set(group, { group, op: { kind: 'synced', syncedOffset, promisedOffset } });
  }

  /** Copies a partition's state from another WAL if it is newer. */
  adopt(key: PartitionKey, from: Wal): void {
    const other = from.#groups.get(key);
    const own = this.#groups.get(key);
    if (other === undefined || (own !== undefined && !isOlder(own, other))) return;
    this.#groups.set(key, { ...other, ops: [...other.ops] });
    this.#awaited.add(key, false);
    for (const frame of framesOf(other)) this.#push(frame);
  }

  /** Removes a deleted partition. Durable with the next {@link flush}. */
  remove(group: PartitionKey): void {
    this.#notes.delete(group);
    this.#awaited.forget(group);
    if (this.#groups.delete(group)) this.#push({ kind: 'removed', group });
  }

  /** Makes all records so far durable. Calls share syncs. May call back synchronously. */
  flush(done: FlushDone): void {
    if (this.#failure !== null) done(this.#failure);
    else if (this.#isFlushed) done(null);
    else if (this.#pendingBytes === 0 && this.#syncingTo === this.#writePosition) {
      this.#inFlight.push(done);
    } else {
      this.#waiting.push(done);
      if (!this.#isSyncing) this.#startSync();
    }
  }

  /** Calls `done` once all records so far are in the page cache. */
  write(done: FlushDone): void {
    if (this.#failure !== null || !this.#tryWrite()) return done(this.#failure);
    const records = this.#awaited.count;
    this.#disk.whenWritten(this.#current, (error) => {
      if (error === null) this.#awaited.written(records);
      done(error);
    });
  }

  /** Calls `done` once the partition's records so far satisfy {@link isPersisted}. */
  persist(group: PartitionKey, done: FlushDone): void {
    if (this.#awaited.needsDisk(group)) this.flush(done);
    else this.write(done);
  }

  /** As {@link flush}, blocking; for start-up and rare paths. */
  flushNow(): void {
    if (this.#failure !== null) throw this.#failure;
    try {
      this.#writePending();
      if (this.#wantedTo > this.#syncedTo) this.#disk.syncNow(this.#current);
      else return;
    } catch (error) {
      throw this.#fail(error);
    }
    this.#syncedTo = this.#writePosition;
    this.#awaited.synced(this.#awaited.count);
  }

  /** Call every 50 to 100 ms. Writes pending synced offsets without a sync. */
  tick(): void {
    if (this.#notes.size === 0 || this.#isSyncing || this.#failure !== null) return;
    const isWanted = this.#pendingBytes > 0;
    const wantedTo = this.#wantedTo;
    const generation = this.#generation;
    this.#tryWrite();
    if (!isWanted && generation === this.#generation) this.#wantedTo = wantedTo;
  }

  /**
   * Ends a failure by writing the whole state from memory as a new generation, so nothing depends
   * on pages whose write or sync has failed. Blocks. Throws, and stays failed, if that fails.
   */
  recover(): void {
    if (this.#isSyncing || this.#isClosed) throw this.#failure;
    for (const done of this.#waiting.splice(0)) done(this.#failure);
    this.#files.reopen();
    // Until this file has been synced once, the other one holds the only durable state.
    if (this.#writePosition >= 0 && this.#syncedTo === 0) this.#slot = 1 - this.#slot;
    this.#writePosition = -1;
    this.#failure = null;
    this.#enqueue({ kind: 'nothing' });
    this.flushNow();
  }

  /** Flushes, blocking, and closes the files. */
  closeCleanly(): void {
    if (this.#failure === null && !this.#isClosed) this.flushNow();
    this.closeAbruptly();
  }

  closeAbruptly(): void {
    if (this.#isClosed) return;
    this.#isClosed = true;
    this.#failure ??= new LograftError('CLOSED', 'the write-ahead log is closed');
    if (!this.#isSyncing) this.#files.close();
  }

  #push(frame: WalFrame): void {
    // Safe to drop: every flush fails from now on, so the record is never acknowledged.
    if (this.#failure !== null) return;
    this.#enqueue(frame);
    if (this.#pendingBytes > PENDING_BYTES_MAX && !this.#isSyncing) this.#startSync();
  }

  #enqueue(frame: WalFrame): void {
    const bytes = encodeFrame(frame);
    this.#pending.push(bytes);
    this.#pendingBytes += bytes.length;
  }

  #startSync(): void {
    if (!this.#tryWrite()) return;
    this.#isSyncing = true;
    this.#inFlight = this.#waiting;
    this.#waiting = [];
    const target = this.#writePosition;
    this.#syncingTo = target;
    const generation = this.#generation;
    const records = this.#awaited.count;
    this.#disk.sync(this.#current, (error) => {
      this.#isSyncing = false;
      this.#syncingTo = Number.NaN;
      if (this.#isClosed) return this.#files.close();
      if (error !== null) this.#fail(error);
      // A concurrent sync may have failed, and this one then succeeds without the lost pages.
      else if (this.#failure === null) {
        if (generation === this.#generation) this.#syncedTo = Math.max(this.#syncedTo, target);
        this.#awaited.synced(records);
      }
      this.#settle();
    });
  }

  /** Completes the flushes that the last sync covered, and starts another if any remain. */
  #settle(): void {
    for (const done of this.#inFlight.splice(0)) done(this.#failure);
    if (this.#failure !== null || this.#isSyncing) return;
    if (this.#waiting.length > 0) this.#startSync();
    else if (this.#pendingBytes === 0 && this.#syncedTo === this.#writePosition) {
      // Record the new synced position in the file.
      this.#enqueue({ kind: 'nothing' });
      this.#tryWrite();
      this.#wantedTo = this.#syncedTo;
    }
  }

  #tryWrite(): boolean {
    try {
      this.#writePending();
      return true;
    } catch (error) {
      this.#fail(error);
      for (const done of this.#waiting.splice(0)) done(this.#failure);
      return false;
    }
  }

  #writePending(): void {
    this.#takeNotes();
    if (this.#pendingBytes === 0) return;
    const size = this.#files.sizeOf(this.#slot);
    if (this.#writePosition < 0 || this.#writePosition + this.#pendingBytes > size) {
      this.#beginFile();
    }
    const place = { filePosition: this.#writePosition, syncedTo: this.#syncedTo };
    const bytes = sealFrames(this.#pending, { generation: this.#generation, ...place });
    this.#files.write(this.#slot, this.#writePosition, bytes);
    this.#writePosition += bytes.length;
    this.#wantedTo = this.#writePosition;
    this.#pending = [];
    this.#pendingBytes = 0;
  }

  #takeNotes(): void {
    for (const { group, op } of this.#notes.values()) {
      const entry = this.#groups.get(group);
      if (entry === undefined) continue;
      appendOp(entry, entry.sequence + 1, op);
      this.#enqueue({ kind: 'operation', group: entry.key, sequence: entry.sequence, op });
    }
    this.#notes.clear();
  }

  /** Switches to the other file. Its snapshot includes the pending records. */
  #beginFile(): void {
    // The other file holds the only durable state until this one's snapshot is synced.
    if (this.#writePosition >= 0 && this.#syncedTo === 0) this.#disk.syncNow(this.#current);
    this.#pending = encodeState(this.#groups.values());
    this.#pendingBytes = this.#pending.reduce((sum, frame) => sum + frame.length, 0);
    const slot = this.#slot === 0 ? 1 : 0;
    this.#files.ensureCapacity(slot, this.#pendingBytes);
    this.#slot = slot;
    this.#generation += 1;
    this.#syncingTo = Number.NaN;
    this.#writePosition = 0;
    this.#syncedTo = 0;
  }

  #fail(cause: unknown): LograftError {
    const reason = cause instanceof Error ? cause.message : String(cause);
    this.#failure ??= new LograftError(
      'STORAGE_FAILED',
      `the write-ahead log cannot be written: ${reason}`,
      'check the disk, then restart the node',
      { cause },
    );
    return this.#failure;
  }
}

type PendingRecord = { readonly group: PartitionKey; readonly number: number };

/**
 * Tracks the records that block each partition's acknowledgements until they are synced or, where
 * that suffices, in the page cache.
 */
class PendingRecords {
  /** The latest record of each partition. */
  readonly #forDisk = new PartitionMap<PendingRecord>();
  readonly #forCache = new PartitionMap<PendingRecord>();
  #count = 0;

  /** Number of records so far. A write or sync started now covers them all. */
  get count(): number {
    return this.#count;
  }

  has(group: PartitionKey): boolean {
    return this.needsDisk(group) || (this.#forCache.size > 0 && this.#forCache.has(group));
  }

  needsDisk(group: PartitionKey): boolean {
    return this.#forDisk.size > 0 && this.#forDisk.has(group);
  }

  add(group: PartitionKey, isCacheOnly: boolean): void {
    (isCacheOnly ? this.#forCache : this.#forDisk).set(group, { group, number: ++this.#count });
  }

  forget(group: PartitionKey): void {
    this.#forDisk.delete(group);
    this.#forCache.delete(group);
  }

  /** The first `count` records have reached the page cache. */
  written(count: number): void {
    drop(this.#forCache, count);
  }

  /** The first `count` records are synced. */
  synced(count: number): void {
    drop(this.#forDisk, count);
    drop(this.#forCache, count);
  }
}

function drop(records: PartitionMap<PendingRecord>, count: number): void {
  if (records.size === 0) return;
  for (const { group, number } of [...records.values()]) if (number <= count) records.delete(group);
}
