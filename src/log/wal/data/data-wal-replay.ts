/**
 * Replays the data WAL into the segments after an unclean shutdown, and syncs them. It restores
 * every committed batch that was not later truncated, and can safely be interrupted and repeated.
 * Runs before any log is opened and blocks. Each replica's recovery handles the rest.
 *
 *  the latest run …                                | result
 *  ------------------------------------------------|-------------------------------------------
 *  ends in zeros, old frames or an invalid frame   | normal end, or a torn write
 *  has an invalid frame below a later `syncedTo`   | corrupt: everything after it is lost
 *  has a valid frame with an invalid batch         | as the two above, for that partition only
 *  refers to a missing directory                   | skipped: the replica's recovery reports it
 *  refers to a segment below the log start         | skipped: retention has deleted it
 */
import type { PartitionKey } from '../../../base/partition-key.js';
import { PartitionMap } from '../../../base/partition-map.js';
import type { Offset } from '../../../base/units.js';
import { dataWalFileNames, readFileStart } from './data-wal-files.js';
import { type BatchFrame, type FileReading, readDataWalFile } from './data-wal-reader.js';
import { KIND_BATCH, KIND_TRUNCATE } from './data-wal-frame.js';
import type { Disk, DiskFile } from '../../disk/disk.js';
import { REPLICA_STATE, segmentOffsets, segmentPath } from '../../segment/names.js';
import { applyOp, newState, readCheckpoint } from '../../checkpoint/replica-state.js';
import { recoverWal, type SequencedOp, type WalGroup, walPaths } from '../state/wal-recovery.js';
import { BatchFault, BatchRules, validateBatch } from '../../../native/batch.js';

export type ReplayOptions = {
  readonly disk: Disk;
  /** Folder of one shard's write-ahead log. */
  readonly directory: string;
  /** A replica's folder; null when this node has none. */
  readonly folderOf: (group: PartitionKey) => string | null;
};

export type ReplayResult = {
  /** Batches that were written to segments. */
  readonly batches: number;
  readonly bytes: number;
  /** Synced frames are corrupt, so any replica may have lost acknowledged data. */
  readonly isDamaged: boolean;
};

type PartitionStates = PartitionMap<WalGroup>;

/** Limit on open segments. */
const OPEN_MAX = 64;

export function replayDataWal(options: ReplayOptions): ReplayResult {
  const { disk, directory } = options;
  const readings = newestRun(disk, directory);
  const { frames, isDamaged } = framesOf(readings);
  const replay = new Replay(options, frames.size === 0 ? null : readStateWal(options));
  try {
    for (const list of frames.values()) replay.group(list);
  } finally {
    replay.close();
  }
  return { batches: replay.batches, bytes: replay.bytes, isDamaged: isDamaged || replay.isDamaged };
}

/** The latest run's files from its highest `validFrom` on, oldest first. */
function newestRun(disk: Disk, directory: string): FileReading[] {
  const starts = dataWalFileNames(disk, directory).flatMap((name) => {
    const path = `${directory}/${name}`;
    const file = disk.openFile(path, 'read');
    try {
      const start = readFileStart(disk, file);
      return start === null ? [] : [{ path, start }];
    } finally {
      disk.close(file);
    }
  });
  const run = Math.max(0, ...starts.map(({ start }) => start.run));
  const ofRun = starts.filter(({ start }) => start.run === run);
  const validFrom = Math.max(0, ...ofRun.map(({ start }) => start.validFrom));
  return ofRun
    .filter(({ start }) => start.place >= validFrom)
    .sort((a, b) => a.start.place - b.start.place)
    .map(({ path, start }) => readDataWalFile(disk, path, start.place));
}

/** The live frames of each partition, up to the first invalid frame. */
function framesOf(readings: readonly FileReading[]) {
  const frames = new PartitionMap<BatchFrame[]>();
  const provenTo = Math.max(0, ...readings.map(({ syncedTo }) => syncedTo));
  for (const [i, reading] of readings.entries()) {
    for (const frame of reading.frames) take(frames, { ...frame, isProven: frame.end <= provenTo });
    // Later files may have been started before this one was synced.
    const isBroken = readings[i + 1]?.startsAt !== reading.end;
    if (isBroken) return { frames, isDamaged: provenTo > reading.end };
  }
  return { frames, isDamaged: false };
}

function take(frames: PartitionMap<BatchFrame[]>, frame: BatchFrame): void {
  const list = frames.get(frame.group) ?? [];
  if (frame.kind === KIND_BATCH) list.push(frame);
  if (frame.kind !== KIND_TRUNCATE) frames.set(frame.group, list);
  else
    frames.set(
      frame.group,
      list.filter(({ baseOffset }) => baseOffset < frame.baseOffset),
    );
}

/** Writes batches to segments; keeps some of them open, and syncs each before it is closed. */
class Replay {
  batches = 0;
  bytes = 0;
  isDamaged = false;
  readonly #o: ReplayOptions;
  readonly #sources = new Map<string, DiskFile>();
  readonly #targets = new Map<string, DiskFile>();
  readonly #folders = new Set<string>();
  readonly #states: PartitionStates | null;

  constructor(options: ReplayOptions, states: PartitionStates | null) {
    this.#o = options;
    this.#states = states;
  }

  group(frames: readonly BatchFrame[]): void {
    const first = frames[0];
    const folder = first === undefined ? null : this.#o.folderOf(first.group);
    if (first === undefined || folder === null) return;
    this.#folders.add(folder);
    const keptFrom = this.#firstKept(folder, first.group, frames);
    for (const frame of frames) {
      if (frame.segmentBase < keptFrom || this.#write(folder, frame)) continue;
      // Replaying later batches would leave a hole.
      this.isDamaged ||= frame.isProven;
      return;
    }
  }

  #firstKept(folder: string, group: PartitionKey, frames: readonly BatchFrame[]): Offset {
    if (this.#states === null) return 0;
    const ops = this.#states.get(group)?.ops ?? [];
    return firstKept(this.#o.disk, folder, ops, frames);
  }

  /** Returns false if the batch is incomplete or corrupt. */
  #write(folder: string, frame: BatchFrame): boolean {
    const { disk } = this.#o;
    const source = this.#open(this.#sources, frame.path, 'read');
    const bytes = Buffer.allocUnsafe(frame.bodyBytes);
    const count = disk.readAt(source, frame.bodyPosition, bytes, 0, bytes.length);
    if (count < bytes.length) return false;
    if (validateBatch(bytes, 0, count, BatchRules.FILE) !== BatchFault.NONE) return false;
    const path = segmentPath(folder, frame.segmentBase, 'log');
    const target = this.#open(this.#targets, path, 'create');
    disk.writeAt(target, frame.filePosition, bytes, 0, count);
    this.batches += 1;
    this.bytes += count;
    return true;
  }

  #open(files: Map<string, DiskFile>, path: string, mode: 'read' | 'create'): DiskFile {
    const known = files.get(path);
    if (known !== undefined) return known;
    if (files.size >= OPEN_MAX) this.#closeAll(files);
    const file = this.#o.disk.openFile(path, mode);
    files.set(path, file);
    return file;
  }

  close(): void {
    this.#closeAll(this.#sources);
    this.#closeAll(this.#targets);
    for (const folder of this.#folders) this.#o.disk.syncDirectory(folder);
  }

  #closeAll(files: Map<string, DiskFile>): void {
    try {
      if (files === this.#targets) for (const file of files.values()) this.#o.disk.syncNow(file);
    } finally {
      for (const file of files.values()) this.#o.disk.close(file);
      files.clear();
    }
  }
}

/** Reads the shard's state WAL. Returns null if it is corrupt. */
function readStateWal({ disk, directory }: ReplayOptions): PartitionStates | null {
  try {
    return recoverWal(disk, walPaths(directory)).groups;
  } catch {
    // The shard reports the error when it opens the WAL.
    return null;
  }
}

/**
 * Base offset of the segment that contains the log start, or 0 if unknown. Earlier segments are not
 * restored: recovery would delete them, and they may not fit on the disk.
 */
function firstKept(
  disk: Disk,
  folder: string,
  ops: readonly SequencedOp[],
  frames: readonly BatchFrame[],
): Offset {
  try {
    const names = disk.list(folder);
    const checkpoint = readCheckpoint(disk, `${folder}/${REPLICA_STATE}`);
    // A full disk may have prevented the first checkpoint. The WAL then has all operations.
    if (checkpoint === null && (names.includes(REPLICA_STATE) || ops[0]?.sequence !== 1)) return 0;
    const { state, segments } = checkpoint ?? { state: newState(), segments: [] };
    for (const { sequence, op } of ops) if (sequence > state.opSequence) applyOp(state, op);
    let kept = 0;
    const look = (base: Offset): void => {
      if (base <= state.start.offset) kept = Math.max(kept, base);
    };
    for (const { baseOffset } of segments) look(baseOffset);
    for (const { segmentBase } of frames) look(segmentBase);
    // The checkpoint may name segments that a truncation has removed since.
    for (const { baseOffset, segmentBase } of frames) {
      if (baseOffset >= state.start.offset) kept = Math.min(kept, segmentBase);
    }
    // Recovery deletes every segment before a file that starts at or below the log start.
    for (const baseOffset of segmentOffsets(names)) look(baseOffset);
    return kept;
  } catch {
    // Replay everything. The replica reports the error when it is opened.
    return 0;
  }
}
