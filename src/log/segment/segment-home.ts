/** Shapes that a log's segments and those who walk over them share. */
import type { Clock } from '../../base/clock.js';
import type { FilePosition, Offset, TopicId } from '../../base/units.js';
import type { Disk } from '../disk/disk.js';
import type { FileCache } from '../disk/file-cache.js';

/** What all segments of a log share. */
export type SegmentHome = {
  readonly disk: Disk;
  readonly clock: Clock;
  readonly files: FileCache;
  readonly directory: string;
  readonly topicId: TopicId;
  /** An index file was not what the log says, and was made anew. */
  readonly onIndexRebuilt?: ((path: string) => void) | undefined;
};

/** A place between two batches: the batch that begins there, if any, begins with `offset`. */
export type Boundary = { readonly offset: Offset; readonly filePosition: FilePosition };

/** Which indexes were what the log says, as far as recovery needed to look. */
export type ResumedIndexes = {
  readonly isOffsetIndexSound: boolean;
  readonly isTimeIndexSound: boolean;
};
