/** Disk usage of this node's replicas, for DescribeLogDirs. Runs on the main thread. */
import { statfs } from 'node:fs/promises';
import type { LogDir } from '../../service/backend.js';
import { asStorageError } from '../../log/disk/storage-error.js';
import type { ShardStatus } from '../runtime/thread-messages.js';

export type Capacity = Pick<LogDir, 'totalBytes' | 'usableBytes'>;

const UNKNOWN: Capacity = { totalBytes: -1, usableBytes: -1 };

export async function fileSystemCapacity(path: string): Promise<Capacity> {
  const { blocks, bavail, bsize } = await statfs(path).catch((error: unknown) => {
    throw asStorageError(error, `cannot get the disk usage of ${path}`);
  });
  return { totalBytes: blocks * bsize, usableBytes: bavail * bsize };
}

export function describeLogDir(
  path: string,
  shards: readonly ShardStatus[],
  capacity = UNKNOWN,
): LogDir {
  const partitions = shards.flatMap((shard) => shard.partitions);
  const replicas = partitions.map(({ group, topic, logBytes, highWatermark, logEndOffset }) => ({
    topic,
    partition: group.partition,
    bytes: logBytes,
    offsetLag: Math.max(0, highWatermark - logEndOffset),
  }));
  return { path, ...capacity, replicas };
}
