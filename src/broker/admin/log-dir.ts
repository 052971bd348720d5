/** Disk usage of this node's replicas, for DescribeLogDirs. Runs on the main thread. */
import { statfs } from 'node:fs/promises';
import type { LogDir } from '../../service/backend.js';
import { asStorageError } from '../../log/disk/storage-error.js';
import type { ShardStatus } from '../runtime/thread-messages.js';

export async function describeLogDir(
  path: string,
  shards: readonly ShardStatus[],
): Promise<LogDir> {
  const { blocks, bavail, bsize } = await statfs(path).catch((error: unknown) => {
    throw asStorageError(error, `cannot get the disk usage of ${path}`);
  });
  const partitions = shards.flatMap((shard) => shard.partitions);
  const replicas = partitions.map(({ group, topic, logBytes, highWatermark, logEndOffset }) => ({
    topic,
    partition: group.partition,
    bytes: logBytes,
    offsetLag: Math.max(0, highWatermark - logEndOffset),
  }));
  return { path, totalBytes: blocks * bsize, usableBytes: bavail * bsize, replicas };
}
