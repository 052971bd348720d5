/**
 * A log's segments, oldest first. Never empty; the last one is active. Rolls, truncates and deletes
 * segments, and tracks which of those changes are unsynced. Runs on the shard thread.
 */
import { assert } from '../../base/assert.js';
import { fnv1a } from '../../base/hash.js';
import type { MonotonicMs, Offset, WallMs } from '../../base/units.js';
import { type DiskFile, parentOf } from '../disk/disk.js';
import type { LogConfig } from '../log-config.js';
import type { Boundary } from '../log-types.js';
import { PARTITION_METADATA, segmentPath } from './names.js';
import { spareFiles, Segment, type SegmentContext } from './segment.js';
import type { SegmentSummary } from '../checkpoint/replica-state.js';

/** Offsets in a segment's indexes, and positions in its file, are int32. */
const INT32_MAX = 2 ** 31 - 1;
const INDEX_ENTRY_BYTES = 8;
const TIME_ENTRY_BYTES = 12;
/** Segments of at least this size may defer a roll, by at most {@link OVERSHOOT_BYTES_MAX}. */
const DEFERRED_ROLL_BYTES_MIN = 1 << 20;
const OVERSHOOT_BYTES_MAX = 256 << 20;
/** A new segment preallocates space for this long at the recent write rate. */
const PREALLOCATE_MS = 30_000;
/** Preallocate only if this multiple of the size is free. */
const FREE_SPACE_FACTOR = 16;

/** A file to sync. `settle` records the result and releases the file. */
export type SyncItem = {
  readonly file: DiskFile;
  readonly settle: (error: Error | null) => void;
};

/** Throws errno errors, with nothing left open. */
type Opener = () => SyncItem;

export class SegmentList {
  readonly all: Segment[];
  readonly #context: SegmentContext;
  /** Number of directory changes, and how many of them are synced. */
  #folderChanges = 0;
  #folderSynced = 0;
  /** Files for the next segment, requested when the active one fills. */
  #spares: { isAnswered: boolean; areCreated: boolean } | null = null;
  /** Number of leading sealed segments known to be synced. */
  #cleanSegments = 0;
  /** When the active segment was created or opened. */
  #activeSinceMs: MonotonicMs;

  constructor(home: SegmentContext, segments: readonly Segment[]) {
    assert(segments.length > 0, 'a log has a segment');
    this.#context = home;
    this.all = [...segments];
    this.#activeSinceMs = home.clock.monotonicMs();
    for (const sealed of segments.slice(0, -1)) sealed.seal();
    // Files may have been made or removed by recovery.
    this.#folderChanges = 1;
  }

  get active(): Segment {
    return this.all[this.all.length - 1] as Segment;
  }

  get endOffset(): Offset {
    return this.active.nextOffset;
  }

  /** No batch was ever written, so there are no segment files. */
  get isBare(): boolean {
    return this.all.length === 1 && !this.active.hasFiles;
  }

  get sizeBytes(): number {
    let sum = 0;
    for (const { sizeBytes } of this.all) sum += sizeBytes;
    return sum;
  }

  /** Applies Kafka's roll conditions: size, offset range, index size and age. */
  mustRoll(length: number, nextOffset: Offset, maxTimestamp: WallMs, config: LogConfig): boolean {
    const { active } = this;
    active.load(config.indexIntervalBytes);
    if (active.isEmpty) return false;
    const sizeBytes = active.sizeBytes + length;
    return (
      sizeBytes > this.#limitOf(config, sizeBytes) ||
      nextOffset - 1 - active.baseOffset > INT32_MAX ||
      active.offsetIndex.sizeBytes + INDEX_ENTRY_BYTES > config.indexBytesMax ||
      active.timeIndex.sizeBytes + 2 * TIME_ENTRY_BYTES > config.indexBytesMax ||
      (active.firstTimestamp >= 0 && maxTimestamp - active.firstTimestamp > this.#ageMsMax(config))
    );
  }

  /** The jitter is a hash, so it differs between partitions and survives a restart. */
  #ageMsMax({ segmentMs, segmentJitterMs }: LogConfig): number {
    if (segmentJitterMs === 0) return segmentMs;
    const hash = fnv1a(`${this.active.baseOffset}:${this.#context.directory}`);
    return segmentMs - Math.floor((hash / 2 ** 32) * Math.min(segmentJitterMs, segmentMs));
  }

  /** Lets a large segment grow past its limit until the next can be created without blocking. */
  #limitOf({ segmentBytes }: LogConfig, sizeBytes: number): number {
    const { disk, directory } = this.#context;
    const limit = Math.min(segmentBytes, INT32_MAX);
    if (sizeBytes <= limit || segmentBytes < DEFERRED_ROLL_BYTES_MIN) return limit;
    if (this.#spares === null) {
      const spares = { isAnswered: false, areCreated: false };
      this.#spares = spares;
      disk.createFilesLater(
        spareFiles(directory, this.#preallocationBytes(limit)),
        (areCreated) => {
          Object.assign(spares, { isAnswered: true, areCreated });
        },
      );
    }
    const isReady = this.#spares.isAnswered && !disk.isDirectoryBusy(directory);
    return isReady ? limit : Math.min(segmentBytes + OVERSHOOT_BYTES_MAX, INT32_MAX);
  }

  #preallocationBytes(limit: number): number {
    const { disk, directory, clock } = this.#context;
    const ageMs = Math.max(1, clock.monotonicMs() - this.#activeSinceMs);
    const bytes = Math.min(limit, Math.floor((limit * PREALLOCATE_MS) / ageMs));
    return disk.freeBytes(directory) < bytes * FREE_SPACE_FACTOR ? 0 : bytes;
  }

  /** Seals the active segment and starts the next one at `offset`. Returns the sealed one. */
  roll(offset: Offset): Segment {
    const sealed = this.active;
    const hasSpares = this.#spares?.areCreated === true;
    this.#spares = null;
    this.#activeSinceMs = this.#context.clock.monotonicMs();
    sealed.endAhead();
    const next = new Segment(this.#context, offset);
    next.create(hasSpares);
    this.#folderChanges += 1;
    this.all.push(next);
    sealed.seal();
    return sealed;
  }

  /** Truncates at a batch boundary. The segment that contains it becomes active. */
  truncateTo(offset: Offset, indexIntervalBytes: number): void {
    this.#cleanSegments = 0;
    const isAcross = this.active.baseOffset > offset && this.all.length > 1;
    while (this.active.baseOffset > offset && this.all.length > 1) {
      this.#unlink(this.all.pop() as Segment);
    }
    // If a deleted segment reappeared after the truncated one, recovery would see a hole.
    if (isAcross) this.#context.disk.syncDirectory(this.#context.directory);
    const { active } = this;
    const boundary = active.boundaryOf(offset, indexIntervalBytes);
    active.truncateTo(boundary, indexIntervalBytes);
  }

  /** Unlinks everything and starts over, empty, at `offset`. */
  resetTo(offset: Offset): void {
    this.#context.files.removeUnder(this.#context.directory);
    const next = new Segment(this.#context, offset);
    next.create();
    const old = this.all.splice(0, this.all.length, next);
    for (const segment of old) if (segment.baseOffset !== offset) this.#unlink(segment);
    this.#folderChanges += 1;
    this.#cleanSegments = 0;
  }

  /** Unlinks sealed segments that lie wholly below `offset`. */
  dropBelow(offset: Offset): void {
    while (this.all.length > 1 && (this.all[0] as Segment).nextOffset <= offset) this.#dropFirst();
  }

  #dropFirst(): void {
    for (const path of this.#pathsOf(this.all.shift() as Segment)) this.#context.files.remove(path);
    this.#folderChanges += 1;
    this.#cleanSegments = 0;
  }

  /** The last batch boundary that at least `bytes` follow, or null if the log is shorter. */
  offsetKeeping(bytes: number, indexIntervalBytes: number): Offset | null {
    let leftBytes = bytes;
    for (const segment of this.all.toReversed()) {
      const { start, sizeBytes } = segment;
      if (sizeBytes - leftBytes >= start.filePosition) {
        return segment.boundaryBefore(sizeBytes - leftBytes, start, indexIntervalBytes).offset;
      }
      leftBytes -= sizeBytes - start.filePosition;
    }
    return null;
  }

  /**
   * Replaces the first segment, which is sealed, with a synced copy of its batches from `from` on.
   * Blocks. After an error the files may no longer match this list.
   */
  replaceFirst(copyPath: string, from: Boundary, indexIntervalBytes: number): void {
    const { disk, directory } = this.#context;
    const old = this.all[0] as Segment;
    const copy = new Segment(this.#context, from.offset);
    const sizeBytes = old.sizeBytes - from.filePosition;
    copy.adopt({ ...summaryOf(old), sizeBytes }, old.nextOffset);
    disk.rename(copyPath, copy.path);
    disk.syncDirectory(directory);
    this.all.splice(1, 0, copy);
    this.#dropFirst();
    try {
      copy.rebuildIndexes(indexIntervalBytes);
      copy.release();
    } catch (error) {
      // The first read builds the indexes again, and reports what is wrong.
      if ((error as NodeJS.ErrnoException).code === undefined) throw error;
    }
  }

  summary(): SegmentSummary[] {
    return this.all.map(summaryOf);
  }

  /** Files to sync before a checkpoint drops the truncation records. */
  unsyncedTruncations(): SyncItem[] {
    const cut = this.all.filter((segment) => segment.hasUnsyncedTruncation);
    return openAll([...cut.map(openerOf), ...this.#changedFolders()]);
  }

  /** Files to sync before all batches so far can be acknowledged. */
  unsynced(): SyncItem[] {
    return openAll([...this.#dirty().map(openerOf), ...this.#changedFolders()]);
  }

  get isBehind(): boolean {
    return this.#behind().length > 0;
  }

  /** Segments with writes not yet in the page cache. `settle` only releases the file. */
  waiting(): SyncItem[] {
    return openAll(this.#behind().map((one) => () => ({ file: one.file, settle: one.hold() })));
  }

  /** Files that identify a new directory's topic. Even `cached` topics must sync these. */
  unsyncedIdentity(): SyncItem[] {
    return this.#folderSynced === 0 ? openAll(this.#changedFolders()) : [];
  }

  /** Directories with unsynced entries. */
  #changedFolders(): Opener[] {
    if (this.#folderSynced === this.#folderChanges || this.isBare) return [];
    const { disk, directory } = this.#context;
    const changes = this.#folderChanges;
    const paths = [directory];
    // The first sync also covers the directory's own entry and `partition.metadata`.
    if (this.#folderSynced === 0) {
      paths.push(parentOf(directory), `${directory}/${PARTITION_METADATA}`);
    }
    let left = paths.length;
    return paths.map((path) => () => {
      const file = disk.openFile(path, 'read');
      const settle = (error: Error | null) => {
        disk.close(file);
        if (error === null) left -= 1;
        if (left === 0) this.#folderSynced = Math.max(this.#folderSynced, changes);
      };
      return { file, settle };
    });
  }

  /** This log's segments with buffered writes. Other files on the disk are irrelevant. */
  #behind(): Segment[] {
    const { disk } = this.#context;
    if (!disk.isBehind) return [];
    return this.#dirty().filter(({ file, sizeBytes }) => disk.writtenTo(file) < sizeBytes);
  }

  #dirty(): Segment[] {
    const { all } = this;
    while (this.#cleanSegments < all.length - 1 && !(all[this.#cleanSegments] as Segment).isDirty) {
      this.#cleanSegments += 1;
    }
    const dirty: Segment[] = [];
    for (let i = this.#cleanSegments; i < all.length; i++) {
      const segment = all[i] as Segment;
      if (segment.isDirty) dirty.push(segment);
    }
    return dirty;
  }

  #unlink(segment: Segment): void {
    const { disk, files } = this.#context;
    files.forget(segment.path);
    for (const path of this.#pathsOf(segment)) disk.unlink(path);
    this.#folderChanges += 1;
  }

  /** The log file comes first, since recovery removes an orphaned index. */
  #pathsOf({ baseOffset }: Segment): string[] {
    const { directory } = this.#context;
    return ['log', 'index', 'timeindex'].map((suffix) =>
      segmentPath(directory, baseOffset, suffix),
    );
  }
}

export function summaryOf({ baseOffset, sizeBytes, maxTimestamp }: Segment): SegmentSummary {
  return { baseOffset, sizeBytes, maxTimestamp };
}

/** Opens all files or none: on an error, releases those already opened. */
function openAll(openers: readonly Opener[]): SyncItem[] {
  const items: SyncItem[] = [];
  try {
    for (const open of openers) items.push(open());
  } catch (error) {
    for (const { settle } of items) settle(error as Error);
    throw error;
  }
  return items;
}

function openerOf(segment: Segment): Opener {
  return () => itemOf(segment);
}

/** A sync of the segment as it is now. */
export function itemOf(segment: Segment): SyncItem {
  const { file, sizeBytes, truncations: cuts } = segment;
  const release = segment.hold();
  return {
    file,
    settle: (error) => {
      release();
      if (error === null) segment.markSynced(sizeBytes, cuts);
    },
  };
}
