/**
 * Recovers the state WAL after any kind of shutdown. The result includes at least the last
 * completed sync. Corruption of synced data is repaired from the mirror or raises an error, so a
 * vote is never lost silently. Read-only: the WAL rewrites its whole state when it is opened.
 *
 *  the newest file …                                  | result
 *  ---------------------------------------------------|------------------------------------
 *  ends in zeros or older generations                 | normal end
 *  has an invalid frame that is valid in the mirror   | repaired, and reading continues
 *  has an invalid frame and no valid one after it     | torn tail
 *  has an invalid frame at or above all `syncedTo`    | torn tail
 *  has an invalid frame below a later `syncedTo`      | CORRUPT
 *  has an invalid snapshot, never recorded as synced  | torn switch: use the previous file
 *  has an invalid snapshot, recorded as synced        | CORRUPT
 */
import { LograftError } from '../../../base/errors.js';
import type { PartitionKey } from '../../../base/partition-key.js';
import { PartitionMap } from '../../../base/partition-map.js';
import { listWith } from '../../../base/list-with.js';
import { readUint32 } from '../../../base/int64.js';
import type { Disk } from '../../disk/disk.js';
import { isZeroBlockOf, nextFramePosition } from '../frame-positions.js';
import type { HardState, ReplicaOp } from '../../log-types.js';
import { MirroredFrames } from './wal-mirror.js';
import {
  type WalFrame,
  alignFrame,
  decodeFrame,
  encodeFrame,
  frameAt,
  isSnapshotEnd,
} from './wal-frame.js';

export type SequencedOp = { readonly sequence: number; readonly op: ReplicaOp };

/** One partition's state in the WAL. */
export type WalGroup = {
  readonly key: PartitionKey;
  hardState: HardState | null;
  /** The latest operation's sequence number. Numbers are never reused. */
  sequence: number;
  /** Operations not yet in the replica's checkpoint, in order. */
  ops: SequencedOp[];
};

export type WalState = {
  readonly groups: PartitionMap<WalGroup>;
  /** Highest generation seen anywhere; the next file takes a higher one. */
  readonly generation: number;
  /** Slot that holds the state and must not be overwritten yet, or -1. */
  readonly slot: number;
  /** The slot's contents if no frame records that they were synced, otherwise null. */
  readonly unproven: Uint8Array | null;
  /** Number of corrupt frames repaired from the mirror. */
  readonly repaired: number;
};

/** The valid prefix of a file. */
type FileReading = {
  readonly slot: number;
  readonly path: string;
  readonly bytes: Uint8Array;
  /** 0 if the first frame is invalid. */
  readonly generation: number;
  readonly end: number;
  readonly isComplete: boolean;
  /** A frame records that the snapshot was synced. */
  readonly isProven: boolean;
  /** Number of corrupt frames repaired from the mirror. */
  readonly repaired: number;
};

const SLOT_NAMES = ['00000000.wal', '00000001.wal'];

/** The paths of the two alternating files, by slot. */
export function walPaths(directory: string): string[] {
  return SLOT_NAMES.map((name) => `${directory}/${name}`);
}

/** Reads the state without modifying the files. Throws CORRUPT. */
export function recoverWal(disk: Disk, paths: readonly string[]): WalState {
  const readings = paths.map((path, slot) => readFile(disk, path, slot));
  let best: FileReading | null = null;
  for (const reading of readings) {
    if (!reading.isComplete) continue;
    if (best === null || reading.generation > best.generation) best = reading;
  }
  let generation = 0;
  for (const reading of readings) {
    generation = Math.max(generation, reading.generation, checkRest(reading, best));
  }
  return {
    groups: best === null ? new PartitionMap() : replay(best),
    generation,
    slot: best === null ? -1 : best.slot,
    unproven: best === null || best.isProven ? null : best.bytes.subarray(0, best.end),
    repaired: best?.repaired ?? 0,
  };
}

function readFile(disk: Disk, path: string, slot: number): FileReading {
  const frames = new MirroredFrames(disk, path);
  const { bytes } = frames;
  const first = frames.at(0, null);
  const startsFile = first !== null && decodeFrame(bytes, 0)?.kind === 'file-start';
  if (!startsFile) {
    return {
      slot,
      path,
      bytes,
      generation: 0,
      end: 0,
      isComplete: false,
      isProven: false,
      repaired: 0,
    };
  }
  const generation = first.generation;
  let end = 0;
  let isComplete = false;
  let isProven = false;
  for (;;) {
    const frame = frames.at(end, generation);
    if (frame === null) break;
    isProven ||= frame.syncedTo > 0;
    isComplete ||= isSnapshotEnd(bytes, end);
    end += alignFrame(frame.length);
  }
  return { slot, path, bytes, generation, end, isComplete, isProven, repaired: frames.repaired };
}

/** Throws if a frame past the valid prefix proves corruption. Returns the highest generation. */
function checkRest(reading: FileReading, best: FileReading | null): number {
  const { bytes, end, path } = reading;
  // Ignore stale frames from earlier generations, and files older than the chosen one.
  const since = reading.generation > 0 ? reading.generation : (best?.generation ?? 0) + 1;
  const isZeroBlock = (start: number): boolean => isZeroBlockOf(bytes, start);
  let highest = 0;
  for (let at = end; at < bytes.length; at = nextFramePosition(at, isZeroBlock)) {
    const frame = frameAt(bytes, at, at);
    if (frame === null) continue;
    highest = Math.max(highest, frame.generation);
    const isHistory = best !== null && frame.generation < best.generation;
    if (!isHistory && frame.generation >= since && frame.syncedTo > end) {
      throw new LograftError(
        'CORRUPT',
        `write-ahead log ${path} is corrupt at ${end}: the frame at ${at} records it as synced`,
        'votes may be lost: move the data directory aside, restart, and run `lograft node replace`',
      );
    }
  }
  return highest;
}

function replay(reading: FileReading): PartitionMap<WalGroup> {
  const groups = new PartitionMap<WalGroup>();
  const ids = new Map<string, string[]>();
  for (let at = 0; at < reading.end; ) {
    const frame = decodeFrame(reading.bytes, at, ids);
    if (frame === null) {
      throw new LograftError(
        'CORRUPT',
        `write-ahead log ${reading.path} has a frame of a kind unknown to this version at ${at}`,
        'a newer lograft wrote it: start this node with that version or newer',
      );
    }
    if (frame.kind === 'removed') groups.delete(frame.group);
    else if ('group' in frame) {
      const group = groupIn(groups, frame.group);
      if (frame.kind === 'hard-state') group.hardState = frame.hardState;
      if (frame.kind === 'group') group.sequence = Math.max(group.sequence, frame.sequence);
      if (frame.kind === 'operation' && frame.sequence > (group.ops.at(-1)?.sequence ?? 0)) {
        appendOp(group, frame.sequence, frame.op);
      }
    }
    at += alignFrame(readUint32(reading.bytes, at + 4));
  }
  return groups;
}

/** Returns the partition's entry, creating it if needed. */
export function groupIn(groups: PartitionMap<WalGroup>, key: PartitionKey): WalGroup {
  let group = groups.get(key);
  if (group === undefined) {
    group = { key, hardState: null, sequence: 0, ops: [] };
    groups.set(key, group);
  }
  return group;
}

/** Whether `other` has newer state for the same partition. */
export function isOlder(own: WalGroup, other: WalGroup): boolean {
  const [term, otherTerm] = [own.hardState?.term ?? -1, other.hardState?.term ?? -1];
  return term < otherTerm || own.sequence < other.sequence;
}

/** Appends an operation. Consecutive `synced` operations collapse into the latest. */
export function appendOp(group: WalGroup, sequence: number, op: ReplicaOp): void {
  group.sequence = Math.max(group.sequence, sequence);
  if (op.kind === 'synced' && group.ops.at(-1)?.op.kind === 'synced') group.ops.pop();
  group.ops = listWith(group.ops, { sequence, op });
}

/**
 * The frames for a partition's whole state. The sequence number comes last, so that a prefix left
 * by a crash compares as older.
 */
export function framesOf({ key, hardState, sequence, ops }: WalGroup): WalFrame[] {
  const frames: WalFrame[] = [];
  if (hardState !== null) frames.push({ kind: 'hard-state', group: key, hardState });
  for (const op of ops) frames.push({ kind: 'operation', group: key, ...op });
  frames.push({ kind: 'group', group: key, sequence });
  return frames;
}

/** The snapshot at the start of a new file, which supersedes the previous file. */
export function encodeState(groups: Iterable<WalGroup>): Buffer[] {
  const frames: WalFrame[] = [{ kind: 'file-start' }];
  for (const group of groups) frames.push(...framesOf(group));
  frames.push({ kind: 'snapshot-end' });
  return frames.map(encodeFrame);
}
