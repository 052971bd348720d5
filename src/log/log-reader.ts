/**
 * Reads a replica's log: ranges for consumers, slices for followers, and timestamp lookups. Only
 * timestamp lookups decode records. Synchronous, on the shard thread.
 */
import { assert } from '../base/assert.js';
import { LograftError } from '../base/errors.js';
import { type ControlEntry, positionAfterEntry } from '../base/control-entry.js';
import { type Position, comparePositions } from '../base/position.js';
import type { FilePosition, Offset, WallMs } from '../base/units.js';
import { type BatchHeader, nextOffsetOf } from '../records/batch.js';
import type { Decompress } from '../records/records.js';
import type { Generation } from './compaction/generation.js';
import {
  extentInPrefix,
  locateInPrefix,
  maxTimestampInPrefix,
  timestampInPrefix,
} from './compaction/prefix-reads.js';
import { type OffsetRange, findRecord } from './segment/record-search.js';
import { walkBatches } from './segment/batch-walk.js';
import type { DiskFile } from './disk/disk.js';
import { epochOfOffset } from './epoch-history.js';
import type {
  LogExtent,
  LogRange,
  LogSlice,
  ReadBuffered,
  TimestampOffset,
  Boundary,
} from './log-types.js';
import type { Segment, SegmentContext } from './segment/segment.js';
import { CorruptLogError } from './disk/storage-error.js';
import type { LogConfig } from './log-config.js';
import type { RecentBatches } from './segment/recent-batches.js';
import type { ReplicaState } from './checkpoint/replica-state.js';

/** Sealed segments whose indexes stay in memory for lagging consumers. */
const WARM_SEGMENTS_MAX = 4;
/** Slices per append to a follower. The byte limit does not bound control entries. */
const SLICES_MAX = 1_024;
/** Limit on one read from the write buffer, unless a single batch is larger. */
const BUFFERED_BYTES_MAX = 1 << 20;
const NOTHING_BUFFERED: ReadBuffered = () => null;

/** Shared, since only one result is in use at a time. */
let scratch = Buffer.alloc(0);

type Log = {
  readonly logEnd: Position;
  readonly config: LogConfig;
  readonly prefix: { readonly current: Generation | null };
};

/**
 * A read-only view of a log. It is a class because V8 gives each object literal with getters its
 * own hidden class, about 1 KB per log.
 */
export class LogView {
  readonly home: SegmentContext;
  /** The tail. Oldest first, never empty; the last one is active. */
  readonly segments: readonly Segment[];
  readonly state: ReplicaState;
  readonly recent: RecentBatches;
  readonly #log: Log;

  constructor(
    log: Log,
    home: SegmentContext,
    segments: readonly Segment[],
    state: ReplicaState,
    recent: RecentBatches,
  ) {
    this.#log = log;
    this.home = home;
    this.segments = segments;
    this.state = state;
    this.recent = recent;
  }

  get logEnd(): Position {
    return this.#log.logEnd;
  }

  get indexIntervalBytes(): number {
    return this.#log.config.indexIntervalBytes;
  }

  /** The compacted prefix, which holds all offsets below `state.start`. */
  get prefix(): Generation | null {
    return this.#log.prefix.current;
  }
}

export class LogReader {
  readonly #view: LogView;
  readonly #decompress: Decompress | undefined;
  #warm: Segment[] = [];

  constructor(view: LogView, decompress?: Decompress) {
    this.#view = view;
    this.#decompress = decompress;
  }

  locate(offset: Offset, maxBytes: number, endOffset: Offset): LogRange | null {
    const { state, logEnd } = this.#view;
    const prefix = this.#prefixAt(offset);
    if (prefix !== null) {
      if (offset >= endOffset) return null;
      const isInLastGap = prefix.blockIndexOf(offset) === prefix.blocks.length;
      if (isInLastGap) return this.locate(state.start.offset, maxBytes, endOffset);
      return locateInPrefix(prefix, { startOffset: offset, endOffset }, maxBytes);
    }
    assert(offset >= state.start.offset && endOffset <= logEnd.offset, 'the range is in the log', {
      offset,
      endOffset,
      start: state.start.offset,
      logEnd: logEnd.offset,
    });
    if (offset >= endOffset) return null;
    const segment = this.#segmentOf(offset);
    return this.#range(segment, this.#boundaryOf(segment, offset), endOffset, maxBytes);
  }

  extent(offset: Offset, endOffset: Offset): LogExtent {
    const prefix = this.#prefixAt(offset);
    if (prefix === null) return this.#tailExtent(offset, endOffset);
    const tailStart = this.#view.state.start.offset;
    const head = extentInPrefix(prefix, { startOffset: offset, endOffset });
    if (endOffset <= tailStart) return head;
    const tail = this.#tailExtent(tailStart, endOffset);
    if (head.bytes === 0) return tail;
    if (tail.bytes === 0) return head;
    return { ...tail, firstOffset: head.firstOffset, bytes: head.bytes + tail.bytes };
  }

  #prefixAt(offset: Offset): Generation | null {
    return offset < this.#view.state.start.offset ? this.#view.prefix : null;
  }

  #tailExtent(offset: Offset, endOffset: Offset): LogExtent {
    const { segments } = this.#view;
    const first = this.#segmentOf(offset);
    const last = this.#segmentOf(endOffset);
    const start = this.#boundaryOf(first, offset);
    const end = this.#boundaryOf(last, endOffset);
    let bytes = end.filePosition - start.filePosition;
    // Segment sizes are in memory, so this needs no I/O.
    for (let i = segments.indexOf(first); segments[i] !== last; i++) {
      bytes += (segments[i] as Segment).sizeBytes;
    }
    return { firstOffset: start.offset, nextOffset: end.offset, bytes };
  }

  slicesBetween(from: Position, to: Position, maxBytes: number): LogSlice[] {
    const { state, logEnd } = this.#view;
    const isKept =
      comparePositions(from, state.start) >= 0 &&
      comparePositions(from, to) <= 0 &&
      comparePositions(to, logEnd) <= 0;
    assert(isKept, 'the slice is in the log', { from, to, start: state.start, logEnd });
    const slices: LogSlice[] = [];
    let entryIndex = this.#firstControlEntryFrom(from);
    let at = from;
    let bytesLeft = maxBytes;
    while (comparePositions(at, to) < 0 && slices.length < SLICES_MAX) {
      const mark: ControlEntry | undefined = state.marks[entryIndex];
      if (mark !== undefined && comparePositions(mark.at, at) === 0) {
        slices.push({ kind: 'mark', mark });
        at = positionAfterEntry(mark);
        entryIndex += 1;
        continue;
      }
      if (bytesLeft <= 0) break;
      const endOffset = Math.min(to.offset, mark?.at.offset ?? to.offset);
      const slice = this.#batchesFrom(at, endOffset, bytesLeft);
      // Only the first batch may exceed `maxBytes`.
      if (bytesLeft < maxBytes && slice.range.length > bytesLeft) break;
      slices.push(slice);
      bytesLeft -= slice.range.length;
      at = slice.to;
    }
    return slices;
  }

  controlEntriesBetween(from: Position, to: Position): ControlEntry[] {
    return this.#view.state.marks.filter(
      ({ at }) => comparePositions(at, from) >= 0 && comparePositions(at, to) < 0,
    );
  }

  /** The boundary at or before `offset`: the base offset of the batch that holds it. */
  baseOffsetOf(offset: Offset): Offset {
    const { logEnd } = this.#view;
    if (offset >= logEnd.offset) return logEnd.offset;
    return this.#boundaryOf(this.#segmentOf(offset), offset).offset;
  }

  /** The position of a batch boundary of the tail in its segment. Throws CorruptLogError. */
  filePositionOf(offset: Offset): FilePosition {
    const segment = this.#segmentOf(offset);
    if (offset === segment.start.offset) return segment.start.filePosition;
    if (offset === segment.nextOffset) return segment.sizeBytes;
    const range = this.#rangeFrom(offset, segment.nextOffset, 0);
    if (range?.baseOffset !== offset) throw new CorruptLogError(offset);
    return range.filePosition;
  }

  offsetForTimestamp(timestamp: WallMs, range: OffsetRange): TimestampOffset | null {
    const prefix = this.#prefixAt(range.startOffset);
    if (prefix !== null) {
      const found = timestampInPrefix(prefix, timestamp, range, this.#decompress);
      return found ?? this.offsetForTimestamp(timestamp, this.#tailOf(range));
    }
    const { startOffset, endOffset } = range;
    for (const segment of this.#view.segments) {
      if (segment.nextOffset <= startOffset || segment.baseOffset >= endOffset) continue;
      if (segment.maxTimestamp < timestamp) continue;
      const found = this.#searchTimestamp(segment, timestamp, range);
      if (found !== null) return found;
    }
    return null;
  }

  maxTimestamp(range: OffsetRange): TimestampOffset | null {
    const prefix = this.#prefixAt(range.startOffset);
    if (prefix !== null) return this.#maxTimestampFrom(prefix, range);
    let best: TimestampOffset | null = null;
    for (const segment of this.#view.segments) {
      if (segment.baseOffset >= range.endOffset) break;
      const max = this.#maxTimestampIn(segment, range);
      if (max !== null && (best === null || max.timestamp > best.timestamp)) best = max;
    }
    return best;
  }

  #maxTimestampFrom(prefix: Generation, range: OffsetRange): TimestampOffset | null {
    const timestamp = maxTimestampInPrefix(prefix, range);
    const inTail = this.maxTimestamp(this.#tailOf(range));
    if (timestamp < 0 || (inTail !== null && inTail.timestamp > timestamp)) return inTail;
    const found = timestampInPrefix(prefix, timestamp, range, this.#decompress);
    return found ?? this.#trimmedRecord(timestamp, range);
  }

  #tailOf({ endOffset }: OffsetRange): OffsetRange {
    return { startOffset: this.#view.state.start.offset, endOffset };
  }

  #maxTimestampIn(segment: Segment, range: OffsetRange): TimestampOffset | null {
    const { startOffset, endOffset } = range;
    let timestamp = segment.maxTimestamp;
    if (timestamp < 0 || segment.nextOffset <= startOffset) return null;
    this.#warmUp(segment);
    segment.load(this.#view.indexIntervalBytes);
    let lastOffset = segment.maxTimestampOffset;
    if (lastOffset >= endOffset || lastOffset < startOffset) {
      // Rare: the largest one is not visible (yet, or any more), so all headers have to be read.
      timestamp = -1;
      this.#walk(segment, 0, (header) => {
        if (nextOffsetOf(header) > endOffset) return false;
        if (header.maxTimestamp > timestamp && nextOffsetOf(header) > startOffset) {
          timestamp = header.maxTimestamp;
          lastOffset = nextOffsetOf(header) - 1;
        }
        return true;
      });
      if (timestamp < 0) return null;
    }
    const { filePosition } = this.#boundaryOf(segment, lastOffset);
    const found = this.#recordFrom(segment, filePosition, timestamp, range);
    return found ?? this.#trimmedRecord(timestamp, range);
  }

  /** The record was trimmed from the first batch, whose header still has its timestamp. */
  #trimmedRecord(timestamp: WallMs, range: OffsetRange): TimestampOffset | null {
    const { startOffset, endOffset } = range;
    if (startOffset >= endOffset) return null;
    const leaderEpoch = epochOfOffset(this.#view.state.epochs, startOffset);
    return { offset: startOffset, timestamp, leaderEpoch, isRough: true };
  }

  /** First record at or after `timestamp` in a segment that has one, if it is visible. */
  #searchTimestamp(
    segment: Segment,
    timestamp: WallMs,
    range: OffsetRange,
  ): TimestampOffset | null {
    this.#warmUp(segment);
    segment.load(this.#view.indexIntervalBytes);
    const { startOffset, endOffset } = range;
    let found: TimestampOffset | null = null;
    const from = this.#positionBelow(segment, timestamp);
    this.#walk(segment, from, (header, filePosition) => {
      if (header.baseOffset >= endOffset) return false;
      if (header.maxTimestamp < timestamp || nextOffsetOf(header) <= startOffset) return true;
      found = this.#recordFrom(segment, filePosition, timestamp, range);
      return found === null;
    });
    return found;
  }

  /** A start position for the search: all earlier records are older than `timestamp`. */
  #positionBelow(segment: Segment, timestamp: WallMs): FilePosition {
    const below = segment.timeIndex.lookupBelow(timestamp);
    if (below === null || below.lastOffset >= segment.nextOffset) return 0;
    const { filePosition } = this.#boundaryOf(segment, below.lastOffset);
    let isValid = false;
    this.#walk(segment, filePosition, (header) => {
      isValid = nextOffsetOf(header) - 1 === below.lastOffset;
      isValid &&= header.maxTimestamp === below.timestamp;
      return false;
    });
    // A corrupt index entry could skip the record, so scan the whole segment.
    return isValid ? filePosition : 0;
  }

  /** The first record of a batch at or after `timestamp` that a client may see. */
  #recordFrom(
    segment: Segment,
    filePosition: FilePosition,
    timestamp: WallMs,
    range: OffsetRange,
  ): TimestampOffset | null {
    const { disk } = this.#view.home;
    const { epochs } = this.#view.state;
    let header: BatchHeader | null = null;
    this.#walk(segment, filePosition, (first) => {
      header = { ...first };
      return false;
    });
    if (header === null) return null;
    const { baseOffset, sizeBytes } = header as BatchHeader;
    const read = (): Buffer => {
      const bytes = Buffer.allocUnsafe(sizeBytes);
      disk.readAt(segment.file, filePosition, bytes, 0, sizeBytes);
      return bytes;
    };
    const found = findRecord(header, read, { ...range, timestamp, decompress: this.#decompress });
    // No checksum covers the epoch in the header.
    return found && { ...found, leaderEpoch: epochOfOffset(epochs, baseOffset) };
  }

  #batchesFrom(from: Position, endOffset: Offset, maxBytes: number) {
    const range = this.#rangeFrom(from.offset, endOffset, maxBytes);
    // A follower's position is always a batch boundary, so a mismatch means corruption.
    if (range?.baseOffset !== from.offset) throw new CorruptLogError(from.offset);
    const epoch = epochOfOffset(this.#view.state.epochs, from.offset);
    const to = { offset: range.nextOffset, marks: from.marks };
    return { kind: 'batches', from, to, epoch, range } as const;
  }

  /** Also returns null on a corrupt batch header. */
  #rangeFrom(offset: Offset, endOffset: Offset, maxBytes: number): LogRange | null {
    const segment = this.#segmentOf(offset);
    try {
      return this.#range(segment, this.#boundaryOf(segment, offset), endOffset, maxBytes);
    } catch (error) {
      if (error instanceof LograftError && error.code === 'CORRUPT') return null;
      throw error;
    }
  }

  /** Whole batches from `start`, below `endOffset`, within one segment; at least one if any. */
  #range(segment: Segment, start: Boundary, endOffset: Offset, maxBytes: number): LogRange | null {
    let end = segment.end();
    if (endOffset < segment.nextOffset) end = this.#boundaryOf(segment, endOffset);
    if (end.filePosition <= start.filePosition) return null;
    const { file } = segment;
    const writtenTo = this.#view.home.disk.writtenTo(file);
    const limit = limitOf(start.filePosition, maxBytes, writtenTo);
    if (end.filePosition > limit) {
      const capped = this.#boundaryBefore(segment, limit, start);
      end = capped.filePosition > start.filePosition ? capped : this.#batchEnd(segment, start);
    }
    const length = end.filePosition - start.filePosition;
    const isInFile = end.filePosition <= writtenTo;
    // Avoid an object spread, which would dominate the cost of this method.
    return {
      fd: file.fd,
      path: file.path,
      readBuffered: isInFile
        ? NOTHING_BUFFERED
        : this.#bufferedReader(file, start.filePosition, length),
      filePosition: start.filePosition,
      length,
      baseOffset: start.offset,
      nextOffset: end.offset,
    };
  }

  /** Reads lazily, since most ranges located while the disk is slow are not sent immediately. */
  #bufferedReader(file: DiskFile, from: FilePosition, length: number): ReadBuffered {
    const { disk } = this.#view.home;
    return () => {
      if (disk.writtenTo(file) >= from + length) return null;
      if (scratch.length < length) scratch = Buffer.allocUnsafeSlow(length);
      disk.readAt(file, from, scratch, 0, length);
      return scratch.subarray(0, length);
    };
  }

  #batchEnd(segment: Segment, start: Boundary): Boundary {
    let end = start;
    this.#walk(segment, start.filePosition, (header, filePosition) => {
      end = { offset: nextOffsetOf(header), filePosition: filePosition + header.sizeBytes };
      return false;
    });
    return end;
  }

  #boundaryOf(segment: Segment, offset: Offset): Boundary {
    if (offset >= segment.nextOffset) return segment.end();
    const recent = this.#isActive(segment) ? this.#view.recent.find(offset) : null;
    if (recent !== null) return recent;
    this.#warmUp(segment);
    return segment.boundaryOf(offset, this.#view.indexIntervalBytes);
  }

  #boundaryBefore(segment: Segment, filePosition: FilePosition, from: Boundary): Boundary {
    const recent = this.#isActive(segment) ? this.#view.recent.findBefore(filePosition) : null;
    if (recent !== null) return recent;
    this.#warmUp(segment);
    return segment.boundaryBefore(filePosition, from, this.#view.indexIntervalBytes);
  }

  #isActive(segment: Segment): boolean {
    return segment === this.#view.segments.at(-1);
  }

  /** Keeps the indexes of the few sealed segments that are being read, and only those. */
  #warmUp(segment: Segment): void {
    if (this.#isActive(segment) || this.#warm.at(-1) === segment) return;
    this.#warm = this.#warm.filter((warm) => warm !== segment);
    this.#warm.push(segment);
    if (this.#warm.length <= WARM_SEGMENTS_MAX) return;
    const coldest = this.#warm.shift() as Segment;
    if (this.#view.segments.includes(coldest) && !this.#isActive(coldest)) coldest.release();
  }

  #walk(segment: Segment, from: FilePosition, visit: Parameters<typeof walkBatches>[4]): void {
    const start = Math.max(from, segment.start.filePosition);
    walkBatches(this.#view.home.disk, segment.file, start, segment.end(), visit);
  }

  #segmentOf(offset: Offset): Segment {
    const { segments } = this.#view;
    let low = 0;
    let high = segments.length;
    while (high - low > 1) {
      const middle = (low + high) >>> 1;
      if ((segments[middle] as Segment).baseOffset > offset) high = middle;
      else low = middle;
    }
    return segments[low] as Segment;
  }

  #firstControlEntryFrom(from: Position): number {
    const { marks } = this.#view.state;
    // Followers usually read the tail, so search backwards.
    let i = marks.length;
    while (i > 0 && comparePositions((marks[i - 1] as ControlEntry).at, from) >= 0) i -= 1;
    return i;
  }
}

/** The maximum end of a range. One that reaches into the write buffer is copied, so it is small. */
function limitOf(from: FilePosition, maxBytes: number, writtenTo: FilePosition): FilePosition {
  return Math.min(from + maxBytes, Math.max(writtenTo, from + BUFFERED_BYTES_MAX));
}
