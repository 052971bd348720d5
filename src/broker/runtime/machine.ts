/**
 * A broker thread's access to the host: clock, logger, disk and sockets. This file has the real
 * implementation, and `src/testing` has one in memory.
 */
import { type TimerClock, systemClock } from '../../base/clock.js';
import { catchingClock, failStop } from '../../base/fail-stop.js';
import type { LogLevel } from '../../base/log-levels.js';
import type { Cleaner } from '../../log/compaction/clean-job.js';
import type { Disk } from '../../log/disk/disk.js';
import { readAt } from '../../native/files.js';
import { SocketLayer, type SocketLayerOptions, type Sockets } from '../../native/sockets.js';
import { StallBeacon } from '../../native/stall-beacon.js';
import { createLogger, type Logger, type ThreadLogger } from '../../observability/logger.js';
import type { ShardCounters } from '../../observability/shard-counters.js';
import type { SegmentAge } from '../../partition/shard/expiry-check.js';
import { CodecPool } from '../../pool/codec-pool.js';
import type { BatchCodecs } from '../../records/batch-codecs.js';
import { STALL_NOTICE } from '../../replication/transport/peer-frame.js';
import { type Capacity, fileSystemCapacity } from '../admin/log-dir.js';
import { PoolCleaner } from '../cleaner/pool-cleaner.js';
import { mountWarning } from '../node/mount.js';
import { segmentAgeOnDisk } from '../shard/segment-age.js';
import { maybeLimitHeapGrowth } from './heap-growth.js';
import { meteredDisk, type MeteredDisk } from './metered-disk.js';
import type { FrontEnd, ShardHost } from '../../frontend/front-end.js';
import { FRONT_ENDS } from '../../frontend/registry.js';
import type { ThreadTls } from '../../security/tls/thread-tls.js';

export type Machine = {
  /** The engine's: an exception in one of its timers ends the process. */
  readonly clock: TimerClock;
  /** `fields` are added to every log line. */
  logger(fields: Record<string, unknown>, level: LogLevel): ThreadLogger;
  disk(counters: ShardCounters, logger: Logger): MeteredDisk;
  sockets(options: SocketLayerOptions, tls?: ThreadTls): Sockets;
  /** Absent where peers are not reached through real sockets. */
  stallBeacon?(): StallBeacon;
  readonly frontEnds: readonly FrontEnd[];
  readonly codecs: BatchCodecs;
  /** Compacts the logs of the shard that owns `disk`. */
  cleaner(disk: Disk): Cleaner;
  /** Absent for a disk that cannot hold data of an earlier release. */
  readonly segmentAge?: SegmentAge;
  /** Overrides the chunk size in which compacted prefixes are transferred. */
  readonly prefixChunkBytes?: number;
  /** Absent for a disk in memory. */
  capacityOf?(directory: string): Promise<Capacity>;
  /** Adapts garbage collection to the node's replica count. Absent in a shared process. */
  tuneHeap?(replicas: number): void;
  /** A warning about the directory's file system, or null. */
  mountWarningFor(directory: string): string | null;
  /** Copies a range of a file that this thread has open. */
  readRange(fd: number, filePosition: number, length: number): Uint8Array<ArrayBuffer>;
  readonly readAt: ShardHost['readAt'];
};

const codecs = new CodecPool();

export const thisMachine: Machine = {
  clock: catchingClock(systemClock, failStop),
  logger: createLogger,
  disk: (counters, logger) => meteredDisk(systemClock, counters, logger),
  sockets: (options, tls) => tls?.sockets(options) ?? new SocketLayer(options),
  stallBeacon: () => new StallBeacon(STALL_NOTICE),
  frontEnds: FRONT_ENDS,
  codecs,
  cleaner: () => new PoolCleaner(),
  segmentAge: segmentAgeOnDisk(codecs),
  capacityOf: fileSystemCapacity,
  tuneHeap: maybeLimitHeapGrowth,
  mountWarningFor: mountWarning,
  readRange: (fd, filePosition, length) => {
    const bytes = new Uint8Array(length);
    readAt(fd, filePosition, bytes, 0, length);
    return bytes;
  },
  readAt,
};
