/** Small parts of a simulated node: its log lines, its clients' requests, what its disk refuses. */
import type { Clock } from '#src/base/clock.js';
import { type PartitionKey, formatPartitionKey } from '#src/base/partition-key.js';
import { Prng } from '#src/base/prng.js';
import { type ReplayResult, replayDataWal } from '#src/log/wal/data/data-wal-replay.js';
import { DataWal, type DataWalOptions } from '#src/log/wal/data/data-wal.js';
import type { Disk } from '#src/log/disk/disk.js';
import type { LogRange } from '#src/log/log-types.js';
import { folderOwner } from '#src/log/recovery/recovery-state.js';
import { WriteBehind } from '#src/log/disk/write-behind.js';
import type { Logger } from '#src/observability/logger.js';
import type { ProduceOutcome } from '#src/partition/access.js';
import { MemoryDisk } from '#src/testing/memory-disk.js';
import { topicOf } from './node-config.js';
import type { BatchKnobs } from './plan.js';
import type { SyncPace } from './sync-pace.js';
import type { World } from './world.js';

/** How a request ended; null: the process ended before. */
export type Answer<T = ProduceOutcome> = (outcome: T | null) => void;

/** Requests of clients that wait at a node; each is answered once. */
export class Requests {
  readonly #waiting = new Set<() => void>();

  /** Returns how to answer it. */
  add<T>(answer: Answer<T>): Answer<T> {
    const finish: Answer<T> = (outcome) => {
      if (this.#waiting.delete(lose)) answer(outcome);
    };
    const lose = (): void => finish(null);
    this.#waiting.add(lose);
    return finish;
  }

  /** The process ended: the connections are gone. */
  drop(): void {
    for (const lose of [...this.#waiting]) lose();
  }
}

/** The shard's log lines are its branches: what Raft and recovery tell people. */
export function branchLogger(world: World, nodeId: number): Logger {
  const note = (fields: object, message: string): void => {
    const { kind } = fields as { kind?: string };
    const name = message === 'log recovered' ? `recovery ${kind}` : (kind ?? message);
    world.branch(name);
    if (world.isTraced) world.note(`${nodeId} ${name} ${JSON.stringify(fields)}`);
  };
  const logger = { debug: note, info: note, warn: note, error: note };
  return { ...logger, child: () => branchLogger(world, nodeId) };
}

/** A turn that is wanted soon is under way; one for later comes, if the process lives. */
export function laterTurns(world: World, clock: { rate: number }, turn: () => void) {
  return (afterMs = 0): void => {
    if (afterMs === 0) return;
    world.branch('spares-held');
    world.after(afterMs / clock.rate, turn);
  };
}

const DISK_TROUBLE = new Set([
  'STORAGE_FULL',
  'STORAGE_FAILED',
  'DIRECTORY_FOREIGN',
  'ENOSPC',
  'EIO',
  'EKILLED',
]);

/** True for what a disk does, false for a bug. */
export function isDiskTrouble(error: unknown): boolean {
  const { code } = error as { code?: string };
  return code !== undefined && DISK_TROUBLE.has(code);
}

type DiskOwner = {
  readonly life: number;
  readonly disk: MemoryDisk;
  readonly syncPace: SyncPace;
  turn(run: () => void): void;
};

/** An empty disk, whose threads end their work as turns of the life that asked for it. */
export function newDisk(owner: DiskOwner, root: string): MemoryDisk {
  const disk: MemoryDisk = new MemoryDisk({
    root,
    schedule: (run) => {
      const { life } = owner;
      owner.syncPace.schedule(() => {
        if (life === owner.life && disk === owner.disk) owner.turn(run);
      });
    },
  });
  return disk;
}

/** What stands between a process and its disk. */
export function writeBehind(disk: MemoryDisk, clock: Clock, world: World): WriteBehind {
  const onSlow = (isSlow: boolean): void => world.branch(isSlow ? 'writes-behind' : 'writes-calm');
  return new WriteBehind({ disk, clock, onSlow });
}

const NO_BYTES = Buffer.alloc(0);

/** What a socket would send; null when the disk cannot be read: the link breaks. */
export function readRanges(
  disk: MemoryDisk,
  ranges: readonly LogRange[],
  world: World,
): Buffer | null {
  if (ranges.length === 0) return NO_BYTES;
  try {
    const parts = ranges.map((range) => {
      const waiting = range.readBuffered();
      if (waiting === null) return disk.readFd(range.fd, range.filePosition, range.length);
      world.branch('sent-from-memory');
      return Buffer.from(waiting);
    });
    return parts.length === 1 ? (parts[0] as Buffer) : Buffer.concat(parts);
  } catch (error) {
    if (!isDiskTrouble(error)) throw error;
    world.branch('send-unreadable');
    return null;
  }
}

/** What the broker does before a log is opened. */
export function drainBatches(
  disk: Disk,
  root: string,
  groups: readonly PartitionKey[],
): ReplayResult {
  const folderOf = (group: PartitionKey): string | null => {
    const isHere = groups.some((key) => formatPartitionKey(key) === formatPartitionKey(group));
    const folder = `${root}/${topicOf(group)}-${group.partition}`;
    return isHere && folderOwner(disk, folder) === group.topicId ? folder : null;
  };
  return replayDataWal({ disk, directory: `${root}/wal`, folderOf });
}

/** The log of all batches, which has no room now and then, as its contract allows. */
export function openBatches(
  options: Pick<DataWalOptions, 'disk' | 'directory'>,
  { filesMax, fileBytes, refusal }: BatchKnobs,
  seed: number,
): DataWal {
  const batches = DataWal.open({ ...options, filesMax, fileBytes });
  const random = new Prng(seed);
  const append = batches.append.bind(batches);
  batches.append = (...args) => !random.chance(refusal) && append(...args);
  return batches;
}
