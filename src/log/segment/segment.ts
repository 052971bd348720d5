/**
 * One segment: a `.log` file of batches and its two sparse indexes. A log's newest segment is
 * active; the others are sealed. Invariant: `sizeBytes` and `nextOffset` cover only whole batches,
 * even after a failed write. Runs on the shard thread.
 */
import { assert } from '../../base/assert.js';
import { LograftError } from '../../base/errors.js';
import { isResourceExhausted } from '../../base/resource-exhaustion.js';
import type { FilePosition, Offset, WallMs, TopicId } from '../../base/units.js';
import { type BatchHeader, nextOffsetOf } from '../../records/batch.js';
import { headerAt, walkBatches } from './batch-walk.js';
import type { DiskFile, Disk, FileToCreate } from '../disk/disk.js';
import { type OffsetEntry, OffsetIndex, TimeIndex } from './index-file.js';
import { segmentPath } from './names.js';
import type { SegmentSummary } from '../checkpoint/replica-state.js';
import type { RetainedSegment } from '../retention.js';
import type { Boundary } from '../log-types.js';
import { storageError } from '../disk/storage-error.js';
import type { Clock } from '../../base/clock.js';
import type { FileCache } from '../disk/file-cache.js';
import { beginPartitionMetadata, writePartitionMetadata } from './kafka-files.js';

/** A larger unindexed tail suggests that the index is incomplete. */
const INDEX_GAP_BYTES_MAX = 16 << 20;

/** What all segments of a log share. */
export type SegmentContext = {
  readonly disk: Disk;
  readonly clock: Clock;
  readonly files: FileCache;
  readonly directory: string;
  readonly topicId: TopicId;
  /** Called after a corrupt index is rebuilt. */
  readonly onIndexRebuilt?: ((path: string) => void) | undefined;
};

/** Which indexes matched the log, as far as recovery checked them. */
export type ResumedIndexes = {
  readonly isOffsetIndexValid: boolean;
  readonly isTimeIndexValid: boolean;
};

export class Segment {
  readonly baseOffset: Offset;
  readonly offsetIndex: OffsetIndex;
  readonly timeIndex: TimeIndex;
  /** Bytes of whole batches; the file is exactly that long between calls. */
  sizeBytes = 0;
  /** Offset after the last record. */
  nextOffset: Offset;
  /** Bytes known to be on disk. */
  syncedBytes = 0;
  /** Largest timestamp of a batch and that batch's last offset; -1 when there is none. */
  maxTimestamp: WallMs = -1;
  maxTimestampOffset: Offset = -1;
  /** maxTimestamp of the first batch, for segment.ms; -1 when there is none or it is unknown. */
  firstTimestamp: WallMs = -1;
  /** No earlier than the append of the first visible batch, by this node's clock. */
  firstAppendMs: WallMs;
  /** False until the first write creates the files. */
  hasFiles = true;
  /** Truncation count. A truncation invalidates syncs that started before it. */
  truncations = 0;
  readonly #context: SegmentContext;
  /** When {@link lastAppendMs} was first called after the last append. */
  #unchangedSinceMs: WallMs | null = null;
  /** Built lazily, since most partitions of a large cluster are never written. */
  #path: string | null = null;
  #truncationsSynced = 0;
  #isPinned = false;
  /** Spares each append a lookup. Valid while pinned, in the cache's `#fileGeneration`. */
  #file: DiskFile | null = null;
  #fileGeneration = 0;
  /** The end of the data written by {@link writeAhead} but not yet accepted. */
  #aheadTo: FilePosition = 0;
  #bytesSinceIndexEntry = 0;
  /** False while the indexes of a sealed segment are only in their files. */
  #isLoaded = true;
  /** Where the last lookup ended, which is where a sequential consumer continues. */
  #hint: Boundary;
  #start: Boundary;

  constructor(home: SegmentContext, baseOffset: Offset) {
    this.#context = home;
    this.baseOffset = baseOffset;
    this.nextOffset = baseOffset;
    this.firstAppendMs = home.clock.wallMs();
    this.offsetIndex = new OffsetIndex(home.directory, baseOffset);
    this.timeIndex = new TimeIndex(home.directory, baseOffset);
    this.#start = { offset: baseOffset, filePosition: 0 };
    this.#hint = this.#start;
  }

  /** The first batch that the compacted prefix does not hide. */
  get start(): Boundary {
    return this.#start;
  }

  /** Nothing before `start` is read from now on, so corruption there cannot affect the rest. */
  hideBefore(start: Boundary): void {
    if (start.offset > this.#start.offset) this.firstAppendMs = this.#context.clock.wallMs();
    this.#start = start;
    this.#hint = start;
    this.firstTimestamp = -1;
  }

  get path(): string {
    this.#path ??= segmentPath(this.#context.directory, this.baseOffset, 'log');
    return this.#path;
  }

  get file(): DiskFile {
    const { files } = this.#context;
    if (this.#file !== null && this.#fileGeneration === files.generation) return this.#file;
    const file = files.open(this.path);
    if (!this.#isPinned) return file;
    // The entry may be new.
    files.setPinned(this.path, true);
    this.#file = file;
    this.#fileGeneration = files.generation;
    return file;
  }

  /** Keeps the file open for a sync on another thread until the returned function is called. */
  hold(): () => void {
    return this.#context.files.hold(this.path);
  }

  get isEmpty(): boolean {
    return this.sizeBytes === 0;
  }

  /** True when the file differs from what is on disk. */
  get isDirty(): boolean {
    return this.syncedBytes < this.sizeBytes || this.hasUnsyncedTruncation;
  }

  /** A power failure could undo a truncation. */
  get hasUnsyncedTruncation(): boolean {
    return this.#truncationsSynced < this.truncations;
  }

  /** Creates the three files, replacing any existing ones. `hasSpares`: use precreated files. */
  create(hasSpares = false): void {
    this.#context.files.forget(this.path);
    makeSegmentFiles(this.#context, this.baseOffset, hasSpares);
    if (!this.hasFiles) holdUntilTopicIdSynced(this.#context, this.file);
    this.hasFiles = true;
  }

  /** Initializes the segment from a checkpoint. Its indexes are loaded on demand. */
  adopt({ sizeBytes, maxTimestamp }: SegmentSummary, nextOffset: Offset): void {
    this.sizeBytes = sizeBytes;
    this.syncedBytes = sizeBytes;
    this.maxTimestamp = maxTimestamp;
    this.nextOffset = nextOffset;
    this.#isLoaded = false;
  }

  /**
   * Restores the segment up to `offset` from its indexes, if they are valid. Recovery then scans on
   * from the segment's new end.
   */
  resume(fileBytes: number, offset: Offset): ResumedIndexes {
    const { disk } = this.#context;
    this.#isLoaded = true;
    this.#restart();
    const anyOffset = Number.MAX_SAFE_INTEGER;
    const isLoaded = this.offsetIndex.load(disk, fileBytes, anyOffset);
    const isTimeLoaded =
      this.timeIndex.load(disk, anyOffset) &&
      (this.timeIndex.count > 0 || this.offsetIndex.count === 0);
    const entry = this.#entryFor(offset - 1);
    const from = isLoaded && entry !== null ? this.#batchAt(entry, fileBytes) : null;
    const isUsed = isTimeLoaded && from !== null && this.#resumeAt(from);
    if (!isUsed) {
      this.offsetIndex.reset(disk);
      this.timeIndex.reset(disk);
      this.#restart();
    }
    return {
      isOffsetIndexValid: isLoaded && (entry === null || from !== null),
      isTimeIndexValid: isTimeLoaded && (from === null || isUsed),
    };
  }

  #resumeAt(from: Boundary): boolean {
    this.sizeBytes = from.filePosition;
    this.nextOffset = from.offset;
    this.offsetIndex.truncateTo(from.filePosition);
    this.timeIndex.truncateTo(from.offset);
    return this.#tryReloadTimestamps();
  }

  /** Writes several batches at once. Each must still go through `write` and `accept`. */
  writeAhead(bytes: Uint8Array, start: number, length: number): void {
    this.write(bytes, start, length);
    this.#aheadTo = this.sizeBytes + length;
  }

  /** Drops what was written ahead and not accepted. */
  endAhead(): void {
    if (this.#aheadTo > this.sizeBytes) this.#context.disk.truncate(this.file, this.sizeBytes);
    this.#aheadTo = 0;
  }

  /** Appends one batch to the file. Throws STORAGE_FULL with the file unchanged. */
  write(bytes: Uint8Array, start: number, length: number): void {
    if (this.sizeBytes + length <= this.#aheadTo) return;
    if (!this.hasFiles) this.create();
    const { file } = this;
    try {
      this.#context.disk.writeAt(file, this.sizeBytes, bytes, start, length);
    } catch (error) {
      this.#context.disk.truncate(file, this.sizeBytes);
      throw storageError(error, `append to ${this.path}`);
    }
  }

  /** Accounts for a written batch, and adds index entries at Kafka's interval. */
  accept(
    sizeBytes: number,
    nextOffset: Offset,
    maxTimestamp: WallMs,
    indexIntervalBytes: number,
  ): void {
    this.#unchangedSinceMs = null;
    if (this.sizeBytes === this.#start.filePosition) {
      this.firstTimestamp = maxTimestamp;
      this.firstAppendMs = this.#context.clock.wallMs();
    }
    if (maxTimestamp > this.maxTimestamp) {
      this.maxTimestamp = maxTimestamp;
      this.maxTimestampOffset = nextOffset - 1;
    }
    if (this.#bytesSinceIndexEntry > indexIntervalBytes) {
      this.offsetIndex.append(nextOffset - 1, this.sizeBytes);
      this.timeIndex.maybeAppend(this.maxTimestamp, this.maxTimestampOffset);
      this.#bytesSinceIndexEntry = 0;
    }
    this.#bytesSinceIndexEntry += sizeBytes;
    this.sizeBytes += sizeBytes;
    this.nextOffset = nextOffset;
    if (!this.#isPinned && this.isDirty) this.#pin();
  }

  /** Records a completed sync, given the size and truncation count at its start. */
  markSynced(sizeBytes: number, truncations: number): void {
    if (truncations !== this.truncations) return;
    this.#truncationsSynced = truncations;
    this.syncedBytes = Math.max(this.syncedBytes, sizeBytes);
    if (this.#isPinned && !this.isDirty) {
      this.#isPinned = false;
      this.#file = null;
      this.#context.files.setPinned(this.path, false);
    }
  }

  /** Loads the indexes from their files, or rebuilds them from the log. True when rebuilt. */
  load(indexIntervalBytes: number): boolean {
    if (this.#isLoaded) return false;
    const { disk } = this.#context;
    const isValid =
      this.offsetIndex.load(disk, this.sizeBytes, this.nextOffset) &&
      this.timeIndex.load(disk, this.nextOffset) &&
      this.#isIndexed(indexIntervalBytes);
    if (!isValid) {
      this.rebuildIndexes(indexIntervalBytes);
      this.#notifyRebuilt();
    }
    this.#isLoaded = true;
    return !isValid;
  }

  /** Sealing and a clean close both write the maximum timestamp as the last time index entry. */
  #isIndexed(indexIntervalBytes: number): boolean {
    const gapBytes = this.#unindexedBytes();
    const last = this.timeIndex.last();
    if (gapBytes > indexIntervalBytes + INDEX_GAP_BYTES_MAX) return false;
    if ((last?.timestamp ?? -1) !== this.maxTimestamp) return false;
    this.maxTimestampOffset = last?.lastOffset ?? -1;
    this.#bytesSinceIndexEntry = gapBytes;
    this.#readFirstTimestamp();
    return true;
  }

  /**
   * Rebuilds the indexes from all batch headers. On an error, the segment keeps its size and the
   * indexes remain unloaded.
   */
  rebuildIndexes(indexIntervalBytes: number): void {
    const { disk } = this.#context;
    const { maxTimestamp, maxTimestampOffset, firstTimestamp } = this;
    const end = this.end();
    this.offsetIndex.reset(disk);
    this.timeIndex.reset(disk);
    this.#restart();
    try {
      walkBatches(disk, this.file, this.#start.filePosition, end, (header) => {
        this.acceptHeader(header, indexIntervalBytes);
        return true;
      });
    } catch (error) {
      this.#isLoaded = false;
      this.sizeBytes = end.filePosition;
      this.nextOffset = end.offset;
      Object.assign(this, { maxTimestamp, maxTimestampOffset, firstTimestamp });
      throw error;
    }
    this.#isLoaded = true;
    this.timeIndex.maybeAppend(this.maxTimestamp, this.maxTimestampOffset);
    this.#tryFlush();
  }

  /** The index files are up to date, so they can be compared with the log. */
  get areIndexesFlushed(): boolean {
    return !this.#isLoaded || (this.offsetIndex.isFlushed && this.timeIndex.isFlushed);
  }

  /** Like {@link rebuildIndexes}, but does nothing if the segment is corrupt. */
  tryRebuildIndexes(indexIntervalBytes: number): void {
    const wasLoaded = this.#isLoaded;
    try {
      this.rebuildIndexes(indexIntervalBytes);
    } catch (error) {
      if (error instanceof LograftError && error.code === 'CORRUPT') return;
      throw error;
    }
    if (!wasLoaded) this.release();
    this.#notifyRebuilt();
  }

  #notifyRebuilt(): void {
    this.#context.onIndexRebuilt?.(segmentPath(this.#context.directory, this.baseOffset, 'index'));
  }

  /** The nearest indexed boundary at or before `offset`, or the start of a corrupt segment. */
  boundaryNear(offset: Offset, indexIntervalBytes: number): Boundary {
    try {
      this.load(indexIntervalBytes);
      return this.#nearestTo(offset, indexIntervalBytes);
    } catch (error) {
      if (!(error instanceof LograftError && error.code === 'CORRUPT')) throw error;
      return this.#start;
    }
  }

  /**
   * A segment without timestamps ages from its last append, as in Kafka. The file's modification
   * time would be too early while writes wait for a slow disk.
   */
  forRetention(): RetainedSegment {
    if (this.maxTimestamp >= 0) return this;
    const { nextOffset, sizeBytes } = this;
    return { nextOffset, sizeBytes, maxTimestamp: this.lastAppendMs() };
  }

  /** No earlier than the last append. Sampled here, so that appends need not read the clock. */
  lastAppendMs(): WallMs {
    this.#unchangedSinceMs ??= this.#context.clock.wallMs();
    return this.#unchangedSinceMs;
  }

  acceptHeader(header: BatchHeader, indexIntervalBytes: number): void {
    this.accept(header.sizeBytes, nextOffsetOf(header), header.maxTimestamp, indexIntervalBytes);
  }

  /** Frees a sealed segment's in-memory indexes, unless they cannot be flushed now. */
  release(): void {
    if (!this.#isLoaded || !this.#tryFlush()) return;
    this.offsetIndex.release();
    this.timeIndex.release();
    this.#isLoaded = false;
  }

  /** Flushes the indexes, with the final time entry that Kafka expects, and frees them. */
  seal(): void {
    if (this.#tryFlush(true)) this.release();
  }

  /** Returns false if space or descriptors have run out. The indexes then stay in memory. */
  #tryFlush(isSealing = false): boolean {
    try {
      this.flushIndexes(isSealing);
      return true;
    } catch (error) {
      if (isResourceExhausted(error)) return false;
      throw error;
    }
  }

  /** Writes the indexes out; with `isSealing` also the last time entry, as Kafka does. */
  flushIndexes(isSealing = false): void {
    if (!this.#isLoaded) return;
    if (isSealing) this.timeIndex.maybeAppend(this.maxTimestamp, this.maxTimestampOffset);
    this.offsetIndex.flush(this.#context.disk);
    this.timeIndex.flush(this.#context.disk);
  }

  /**
   * The start of the batch that contains `offset`, which must be in the segment or equal
   * `nextOffset`. Reads headers from the nearest index entry or the previous lookup.
   */
  boundaryOf(offset: Offset, indexIntervalBytes: number): Boundary {
    const { baseOffset, nextOffset } = this;
    const isInside = offset >= baseOffset && offset <= nextOffset;
    assert(isInside, 'an offset of this segment', { offset, baseOffset, nextOffset });
    if (offset === this.nextOffset) return this.end();
    if (offset <= this.#start.offset) return this.#start;
    this.load(indexIntervalBytes);
    const from = this.#nearestTo(offset, indexIntervalBytes);
    let found = from.offset;
    const filePosition = this.#walk(from.filePosition, (header) => {
      found = header.baseOffset;
      return nextOffsetOf(header) <= offset;
    });
    this.#hint = { offset: found, filePosition };
    return this.#hint;
  }

  /** The last boundary at or before `filePosition` that is not before `from`. */
  boundaryBefore(filePosition: FilePosition, from: Boundary, indexIntervalBytes: number): Boundary {
    if (filePosition >= this.sizeBytes) return this.end();
    this.load(indexIntervalBytes);
    const entry = this.offsetIndex.lookupPosition(filePosition);
    const isAhead = entry !== null && entry.filePosition > from.filePosition;
    const start = (isAhead ? this.#batchAt(entry, this.sizeBytes) : null) ?? from;
    let { offset } = start;
    const reached = this.#walk(start.filePosition, (header, at) => {
      if (at + header.sizeBytes > filePosition) return false;
      offset = nextOffsetOf(header);
      return true;
    });
    return { offset, filePosition: reached };
  }

  end(): Boundary {
    return { offset: this.nextOffset, filePosition: this.sizeBytes };
  }

  /** Truncates the segment at a batch boundary. It becomes the active segment. */
  truncateTo(boundary: Boundary, indexIntervalBytes: number): void {
    this.load(indexIntervalBytes);
    this.#context.disk.truncate(this.file, boundary.filePosition);
    this.truncations += 1;
    if (!this.#isPinned) this.#pin();
    this.offsetIndex.truncateTo(boundary.filePosition);
    this.timeIndex.truncateTo(boundary.offset);
    this.sizeBytes = boundary.filePosition;
    this.syncedBytes = Math.min(this.syncedBytes, this.sizeBytes);
    this.nextOffset = boundary.offset;
    this.#hint = this.#start;
    this.#bytesSinceIndexEntry = this.#unindexedBytes();
    const isMaxGone = this.maxTimestampOffset >= boundary.offset;
    if (isMaxGone && !this.#reloadTimestamps()) this.rebuildIndexes(indexIntervalBytes);
  }

  #pin(): void {
    this.#isPinned = true;
    this.#context.files.setPinned(this.path, true);
  }

  /**
   * Recomputes the maximum timestamp from the last time index entry and the batches after it.
   * Returns false if that entry does not match its batch.
   */
  #reloadTimestamps(): boolean {
    const last = this.timeIndex.last();
    const entry = last === null ? null : this.#entryFor(last.lastOffset);
    if (entry !== null && this.#batchAt(entry, this.sizeBytes) === null) return false;
    let isFound = last === null || last.lastOffset < this.#start.offset;
    this.maxTimestamp = last?.timestamp ?? -1;
    this.maxTimestampOffset = last?.lastOffset ?? -1;
    this.#walk(entry?.filePosition ?? 0, (header) => {
      const lastOffset = nextOffsetOf(header) - 1;
      if (lastOffset === last?.lastOffset) isFound = header.maxTimestamp === last.timestamp;
      if (header.maxTimestamp > this.maxTimestamp) {
        this.maxTimestamp = header.maxTimestamp;
        this.maxTimestampOffset = lastOffset;
      }
      return true;
    });
    this.#readFirstTimestamp();
    this.#bytesSinceIndexEntry = this.#unindexedBytes();
    return isFound;
  }

  #readFirstTimestamp(): void {
    this.#walk(0, (header) => {
      this.firstTimestamp = header.maxTimestamp;
      return false;
    });
  }

  #unindexedBytes(): number {
    const { count } = this.offsetIndex;
    const indexedTo = count === 0 ? 0 : this.offsetIndex.entry(count - 1).filePosition;
    return this.sizeBytes - Math.max(indexedTo, this.#start.filePosition);
  }

  /** The batches are not verified yet, so corruption only means that the indexes are unusable. */
  #tryReloadTimestamps(): boolean {
    try {
      return this.#reloadTimestamps();
    } catch (error) {
      if (error instanceof LograftError && error.code === 'CORRUPT') return false;
      throw error;
    }
  }

  /** Where to start looking for `offset`: hint or index entry, whichever is nearer. */
  #nearestTo(offset: Offset, indexIntervalBytes: number): Boundary {
    const hint = this.#hint;
    const start = this.#start;
    const entry = this.#entryFor(offset);
    if (entry === null || (hint.offset <= offset && hint.filePosition >= entry.filePosition)) {
      return hint.offset <= offset ? hint : start;
    }
    const indexed = this.#batchAt(entry, this.sizeBytes);
    if (indexed !== null) return indexed;
    this.rebuildIndexes(indexIntervalBytes);
    this.#notifyRebuilt();
    return start;
  }

  #entryFor(offset: Offset): OffsetEntry | null {
    const entry = this.offsetIndex.lookup(offset);
    return entry !== null && entry.lastOffset >= this.#start.offset ? entry : null;
  }

  /** The boundary that an index entry points to, or null if it does not match the batch there. */
  #batchAt({ lastOffset, filePosition }: OffsetEntry, fileBytes: number): Boundary | null {
    const header = headerAt(this.#context.disk, this.file, filePosition, fileBytes);
    if (header === null || nextOffsetOf(header) - 1 !== lastOffset) return null;
    return { offset: header.baseOffset, filePosition };
  }

  #walk(from: FilePosition, visit: Parameters<typeof walkBatches>[4]): FilePosition {
    const start = Math.max(from, this.#start.filePosition);
    return walkBatches(this.#context.disk, this.file, start, this.end(), visit);
  }

  #restart(): void {
    this.sizeBytes = this.#start.filePosition;
    this.nextOffset = this.#start.offset;
    this.maxTimestamp = -1;
    this.maxTimestampOffset = -1;
    this.firstTimestamp = -1;
    this.#bytesSinceIndexEntry = 0;
    this.#hint = this.#start;
  }
}

/** In creation order. */
const SUFFIXES = ['index', 'timeindex', 'log'] as const;

/** Temporary paths for the next segment, whose base offset is not yet known. */
function sparePaths(directory: string): string[] {
  return SUFFIXES.map((suffix) => `${directory}/next.${suffix}.tmp`);
}

/**
 * The files to precreate for the next segment. Preallocation raises throughput by a quarter and
 * avoids write stalls in the block allocator (1.5 s on a busy disk).
 */
export function spareFiles(directory: string, logBytes: number): FileToCreate[] {
  return sparePaths(directory).map((path, i) => {
    return { path, reservedBytes: SUFFIXES[i] === 'log' ? logBytes : 0 };
  });
}

/**
 * Creates three empty files, replacing any existing ones. The log file comes last, so a failure
 * leaves only orphaned indexes and the previous segment can keep growing.
 */
function makeSegmentFiles(
  { disk, directory }: SegmentContext,
  baseOffset: Offset,
  hasSpares: boolean,
): void {
  const spares = hasSpares ? sparePaths(directory) : [];
  for (const [i, suffix] of SUFFIXES.entries()) {
    const path = segmentPath(directory, baseOffset, suffix);
    const spare = spares[i];
    if (spare !== undefined && disk.exists(spare)) {
      disk.rename(spare, path);
      continue;
    }
    const file = disk.openFile(path, 'create');
    disk.truncate(file, 0);
    disk.close(file);
  }
}

/**
 * Buffers writes to the first segment until `partition.metadata` is synced, so that batches never
 * exist without a topic id. Blocking instead costs 500 ms per new partition on a busy disk.
 */
function holdUntilTopicIdSynced({ disk, directory, topicId }: SegmentContext, log: DiskFile): void {
  const file = beginPartitionMetadata(disk, directory, topicId);
  let isNamed = false;
  const release = disk.hold(log, () => {
    writePartitionMetadata(disk, directory, topicId);
    isNamed = true;
  });
  if (isNamed) return disk.close(file);
  disk.syncLater(file, (error) => {
    disk.close(file);
    release(error);
  });
}
