/** What a replica's log is opened with. */
import type { Clock } from '../base/clock.js';
import type { Offset, TopicId } from '../base/units.js';
import type { Decompress } from '../records/records.js';
import type { BatchWal } from './wal/data/batch-wal.js';
import type { Disk } from './disk/disk.js';
import type { FileCache } from './disk/file-cache.js';
import type { LogConfig } from './log-config.js';
import type { Wal } from './wal/state/wal.js';

export type PartitionLogOptions = {
  readonly disk: Disk;
  /** The partition's own folder, `<dataDir>/<topic>-<partition>`; made when absent. */
  readonly directory: string;
  readonly topicId: TopicId;
  readonly partition: number;
  readonly config: LogConfig;
  readonly wal: Wal;
  /** Holds batches of `synced` topics, and was drained; without it segments are synced. */
  readonly batches?: BatchWal | undefined;
  /** Part of what it held was damaged when it was drained. */
  readonly areBatchesLost?: boolean | undefined;
  readonly clock: Clock;
  /** The broker ended in good order last time: nothing is scanned. */
  readonly isCleanStop: boolean;
  /** Another boot or mount than last time: what was not synced may be gone. */
  readonly isPageCacheLost: boolean;
  /**
   * A replica that is made now was not there when its group was founded: others have acknowledged
   * what it does not have, and an earlier one of its kind may have been here. It is forgetful until
   * a leader has brought it up to date.
   */
  readonly isLate?: boolean | undefined;
  /** A scrub found damage in the batch at this offset: from there on nothing is believed. */
  readonly suspectFrom?: Offset | undefined;
  /** An index file was not what the log says, and was made anew while the log is open. */
  readonly onIndexRebuilt?: (path: string) => void;
  /** Shared by the logs of a shard, so that the bound on open files is theirs together. */
  readonly files?: FileCache | undefined;
  /** For searches by time in compressed batches; without it they answer with whole batches. */
  readonly decompress?: Decompress;
};
