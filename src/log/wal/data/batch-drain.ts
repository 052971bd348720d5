/**
 * After a stop that was not clean: brings the batches of the batch logs back into the segments they
 * belong to, which may have lost them with the page cache, and makes them durable there. Promise:
 * afterwards every batch that a commit was told of is in its segment, on disk, and nothing that was
 * taken back since is; it may be broken off anywhere and begun again. Runs once, blocking, before
 * any log is opened. What it cannot know it leaves to each replica's recovery.
 *
 *  the newest run …                              | verdict
 *  ----------------------------------------------|-----------------------------------------------
 *  ends in zeros, older frames or a broken frame | normal end, or a group that was being written
 *  has a broken frame, a later one says          |
 *    "synced up to behind the break"             | DAMAGED: what lies behind it is lost
 *  has a sound frame with a broken batch         | the same two, for its group
 *  names a folder that is not there              | dropped: the replica's own recovery says so
 *  names a segment below the log's start         | dropped: retention has removed it
 */
import { type GroupKey, groupText } from '../../../base/group.js';
import { GroupMap } from '../../../base/group-map.js';
import type { Offset } from '../../../base/units.js';
import { batchFileNames, readFileStart } from './batch-files.js';
import { type BatchFrame, type FileReading, readBatchFile } from './batch-file-reader.js';
import { KIND_BATCH, KIND_VOID } from './batch-frame.js';
import type { Disk, DiskFile } from '../../disk/disk.js';
import { REPLICA_STATE, segmentPath } from '../../segment/names.js';
import { applyOp, readCheckpoint } from '../../checkpoint/replica-state.js';
import { recoverWal, type SequencedOp, type WalGroup, walPaths } from '../state/wal-recovery.js';
import { BatchFault, BatchRules, validateBatch } from '../../../native/batch.js';

export type DrainOptions = {
  readonly disk: Disk;
  /** Folder of one shard's write-ahead log. */
  readonly directory: string;
  /** A replica's folder; null when this node has none. */
  readonly folderOf: (group: GroupKey) => string | null;
};

export type Drained = {
  /** Batches that were written to segments. */
  readonly batches: number;
  readonly bytes: number;
  /** What had been synced is broken: no replica can vouch for what only this log held. */
  readonly isDamaged: boolean;
};

/** By {@link groupText}. */
type Words = ReadonlyMap<string, WalGroup>;

/** Segments that are open at the same time. */
const OPEN_MAX = 64;

export function drainBatchWal(options: DrainOptions): Drained {
  const { disk, directory } = options;
  const readings = newestRun(disk, directory);
  const { frames, isDamaged } = framesOf(readings);
  const drain = new Drain(options, frames.size === 0 ? null : wordsIn(options));
  try {
    for (const list of frames.values()) drain.group(list);
  } finally {
    drain.close();
  }
  return { batches: drain.batches, bytes: drain.bytes, isDamaged: isDamaged || drain.isDamaged };
}

/** Files of the newest run that its newest start does not call void, oldest first. */
function newestRun(disk: Disk, directory: string): FileReading[] {
  const starts = batchFileNames(disk, directory).flatMap((name) => {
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
    .map(({ path, start }) => readBatchFile(disk, path, start.place));
}

/** What counts, by group, up to the first break. */
function framesOf(readings: readonly FileReading[]) {
  const frames = new GroupMap<BatchFrame[]>();
  const provenTo = Math.max(0, ...readings.map(({ syncedTo }) => syncedTo));
  for (const [i, reading] of readings.entries()) {
    for (const frame of reading.frames) take(frames, { ...frame, isProven: frame.end <= provenTo });
    // The files behind a break were begun before it was synced.
    const isBroken = readings[i + 1]?.startsAt !== reading.end;
    if (isBroken) return { frames, isDamaged: provenTo > reading.end };
  }
  return { frames, isDamaged: false };
}

function take(frames: GroupMap<BatchFrame[]>, frame: BatchFrame): void {
  const list = frames.get(frame.group) ?? [];
  if (frame.kind === KIND_BATCH) list.push(frame);
  if (frame.kind !== KIND_VOID) frames.set(frame.group, list);
  else
    frames.set(
      frame.group,
      list.filter(({ baseOffset }) => baseOffset < frame.baseOffset),
    );
}

/** Writes batches to segments; keeps some of them open, and syncs each before it is closed. */
class Drain {
  batches = 0;
  bytes = 0;
  isDamaged = false;
  readonly #o: DrainOptions;
  readonly #sources = new Map<string, DiskFile>();
  readonly #targets = new Map<string, DiskFile>();
  readonly #folders = new Set<string>();
  readonly #words: Words | null;

  constructor(options: DrainOptions, words: Words | null) {
    this.#o = options;
    this.#words = words;
  }

  group(frames: readonly BatchFrame[]): void {
    const first = frames[0];
    const folder = first === undefined ? null : this.#o.folderOf(first.group);
    if (first === undefined || folder === null) return;
    this.#folders.add(folder);
    const keptFrom = this.#firstKept(folder, first.group, frames);
    for (const frame of frames) {
      if (frame.segmentBase < keptFrom || this.#write(folder, frame)) continue;
      // Batches behind one that is lost would lie behind a hole.
      this.isDamaged ||= frame.isProven;
      return;
    }
  }

  #firstKept(folder: string, group: GroupKey, frames: readonly BatchFrame[]): Offset {
    if (this.#words === null) return 0;
    const ops = this.#words.get(groupText(group))?.ops ?? [];
    return firstKept(this.#o.disk, folder, ops, frames);
  }

  /** False when the batch is not whole. */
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
    for (const file of files.values()) {
      if (files === this.#targets) this.#o.disk.syncNow(file);
      this.#o.disk.close(file);
    }
    files.clear();
  }
}

/** What the write-ahead log beside the batches says of their groups; null when it is damaged. */
function wordsIn({ disk, directory }: DrainOptions): Words | null {
  try {
    return recoverWal(disk, walPaths(directory)).groups;
  } catch {
    // Its shard cannot open it either, and says why.
    return null;
  }
}

/**
 * Base offset of the segment in which recovery will find the log's start. Those before it are gone,
 * or go then: a full disk may have no room for them. 0 where the folder does not say.
 */
function firstKept(
  disk: Disk,
  folder: string,
  ops: readonly SequencedOp[],
  frames: readonly BatchFrame[],
): Offset {
  try {
    const checkpoint = readCheckpoint(disk, `${folder}/${REPLICA_STATE}`);
    if (checkpoint === null) return 0;
    const { state, segments } = checkpoint;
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
    return kept;
  } catch {
    // The replica says so itself when it is opened; whatever it may need is brought back.
    return 0;
  }
}
