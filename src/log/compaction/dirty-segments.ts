/**
 * The tail as the cleaner and retention see it. The prefix may end inside the first segment, whose
 * head then stays on disk, hidden, until a later prefix covers the whole file.
 */
import type { Offset, WallMs } from '../../base/units.js';
import type { LogReader, LogView } from '../log-reader.js';
import type { RetainedSegment } from '../retention.js';
import { headerAt } from '../segment/batch-walk.js';
import type { Segment } from '../segment/segment.js';
import type { CleaningSource } from './cleaning-plan.js';

export type DirtySegment = RetainedSegment & {
  readonly baseOffset: Offset;
  /** The maximum timestamp of the first batch. `firstAppendMs` if it is missing or later. */
  readonly firstTimestamp: WallMs;
  /** Upper bounds by this node's clock, which start over when the log is opened. */
  readonly firstAppendMs: WallMs;
  readonly lastAppendMs: WallMs;
};

/** Oldest first. The last one is active. */
export function dirtySegments(view: LogView): DirtySegment[] {
  const { segments, state } = view;
  return segments
    .filter((it) => it.nextOffset > state.start.offset || it === segments.at(-1))
    .map((segment) => {
      const { offset, filePosition } = segment.start;
      const { firstAppendMs } = segment;
      const first = firstTimestampOf(view, segment);
      return {
        baseOffset: offset,
        nextOffset: segment.nextOffset,
        sizeBytes: segment.sizeBytes - filePosition,
        maxTimestamp: segment.forRetention().maxTimestamp,
        firstTimestamp: first < 0 ? firstAppendMs : Math.min(first, firstAppendMs),
        firstAppendMs,
        lastAppendMs: segment.lastAppendMs(),
      };
    });
}

/** The tail's batches below `endOffset`, a batch boundary. */
export function tailSources(view: LogView, reader: LogReader, endOffset: Offset): CleaningSource[] {
  const { start, epochs } = view.state;
  return view.segments.flatMap((segment) => {
    const baseOffset = Math.max(segment.baseOffset, start.offset);
    const nextOffset = Math.min(segment.nextOffset, endOffset);
    if (baseOffset >= nextOffset) return [];
    const filePosition = reader.filePositionOf(baseOffset);
    const isWhole = nextOffset === segment.nextOffset;
    const end = isWhole ? segment.sizeBytes : reader.filePositionOf(nextOffset);
    const { path, maxTimestamp } = segment;
    const sizeBytes = end - filePosition;
    return { path, baseOffset, nextOffset, filePosition, sizeBytes, maxTimestamp, epochs };
  });
}

function firstTimestampOf({ home }: LogView, segment: Segment): WallMs {
  const { filePosition } = segment.start;
  if (filePosition === segment.sizeBytes || segment.maxTimestamp < 0) return -1;
  if (segment.firstTimestamp >= 0) return segment.firstTimestamp;
  // Cached, or every check would open and read each segment from before the last restart.
  const header = headerAt(home.disk, segment.file, filePosition, segment.sizeBytes);
  segment.firstTimestamp = header?.maxTimestamp ?? -1;
  return segment.firstTimestamp;
}
