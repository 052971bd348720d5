/**
 * Moves each partition's records to the state WAL of its new shard after `num.shards` changes. A
 * crash at any point leaves each partition complete in at least one WAL, and the next startup
 * finishes the move. Runs on the main thread before any shard opens its WAL.
 *
 *   <root>/shard-0/ … <root>/shard-<n-1>/     the WALs
 *   <root>/shard-count                        n; absent while a move is in progress
 */
import type { PartitionKey } from '../../../base/partition-key.js';
import { readWhole, writeAtomically } from '../../../base/small-file.js';
import { type Disk, makeDurableDirectory } from '../../disk/disk.js';
import { type ReplayResult, replayDataWal } from '../data/data-wal-replay.js';
import { Wal } from './wal.js';

export type WalShards = {
  readonly disk: Disk;
  /** Parent directory of the WALs; created if missing. */
  readonly root: string;
  readonly shards: number;
  /** Index of the shard that owns a partition. */
  readonly ownerOf: (group: PartitionKey) => number;
  readonly fileBytes?: number;
};

const SHARD_COUNT = 'shard-count';
const SHARD_NAME = /^shard-(\d+)$/;

/** Folder of a shard's write-ahead log. */
export function walDirectory(root: string, shard: number): string {
  return `${root}/shard-${shard}`;
}

/** Replays every shard's data WAL. Call after an unclean shutdown. */
export function replayDataWals(
  disk: Disk,
  root: string,
  folderOf: (group: PartitionKey) => string | null,
): ReplayResult {
  const all = shardsPresent(disk, root).map((shard) =>
    replayDataWal({ disk, directory: walDirectory(root, shard), folderOf }),
  );
  return {
    batches: all.reduce((sum, { batches }) => sum + batches, 0),
    bytes: all.reduce((sum, { bytes }) => sum + bytes, 0),
    isDamaged: all.some(({ isDamaged }) => isDamaged),
  };
}

/** Redistributes partitions if the shard count has changed. Returns whether it had. */
export function redistributeWals(options: WalShards): boolean {
  const { disk, root, shards } = options;
  const before = readShardCount(disk, root);
  if (before === shards) return false;
  makeDurableDirectory(disk, root);
  // An interrupted move must resume even if the node restarts with the old count.
  disk.unlink(`${root}/${SHARD_COUNT}`);
  disk.syncDirectory(root);
  const present = shardsPresent(disk, root);
  if (present.length > 0) moveGroups(options, present);
  // Delete the WALs of removed shards, or their stale state could be used later.
  for (const shard of present) if (shard >= shards) disk.removeTree(walDirectory(root, shard));
  disk.syncDirectory(root);
  writeAtomically(disk, root, SHARD_COUNT, Buffer.from(`${shards}\n`));
  return before !== null;
}

function moveGroups(options: WalShards, present: readonly number[]): void {
  const { disk, root, ownerOf, fileBytes } = options;
  const wals = new Map<number, Wal>();
  const open = (shard: number): Wal => {
    const known = wals.get(shard);
    if (known !== undefined) return known;
    const size = fileBytes === undefined ? {} : { fileBytes };
    const wal = Wal.open({ disk, directory: walDirectory(root, shard), ...size });
    wals.set(shard, wal);
    return wal;
  };
  try {
    const moves = present.flatMap((shard) =>
      open(shard)
        .groups()
        .map((group) => ({ group, shard, owner: ownerOf(group) }))
        .filter(({ owner }) => owner !== shard),
    );
    for (const { group, shard, owner } of moves) open(owner).adopt(group, open(shard));
    // Sync the copies before removing any original.
    for (const wal of wals.values()) wal.flushNow();
    for (const { group, shard } of moves) open(shard).remove(group);
    for (const wal of wals.values()) wal.closeCleanly();
  } finally {
    for (const wal of wals.values()) wal.closeAbruptly();
  }
}

function readShardCount(disk: Disk, root: string): number | null {
  const path = `${root}/${SHARD_COUNT}`;
  if (!disk.exists(path)) return null;
  const count = Number(readWhole(disk, path).toString().trim());
  return Number.isSafeInteger(count) && count > 0 ? count : null;
}

function shardsPresent(disk: Disk, root: string): number[] {
  return disk.list(root).flatMap((name) => {
    const match = SHARD_NAME.exec(name);
    return match === null ? [] : [Number(match[1])];
  });
}
