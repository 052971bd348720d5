/**
 * A replica's state apart from its batches: log start, control entries, epoch history and synced
 * offsets. Normal operation and recovery both derive it with {@link applyOp}.
 *
 * The `replica-state` file holds a {@link Checkpoint} as JSON, so the property names here are part
 * of the disk format. It is stored twice, each copy padded to a multiple of 4096 bytes, to survive
 * a corrupt sector:
 *
 *   lograft-replica-state 1 <crc32c of the JSON, hex> <bytes of the JSON>\n<JSON>\n\n\n…
 */
import { assert } from '../../base/assert.js';
import { listWith } from '../../base/list-with.js';
import type { ControlEntry, VotersEntry } from '../../base/control-entry.js';
import { type EpochEntry, ORIGIN, type Position, comparePositions } from '../../base/position.js';
import { readWhole } from '../../base/small-file.js';
import type { Offset, TopicId, WallMs } from '../../base/units.js';
import { crc32c } from '../../native/crc32c.js';
import type { Disk } from '../disk/disk.js';
import { pruneEpochs, truncateEpochs } from '../epoch-history.js';
import type { PrefixChange, PrefixReference, ReplicaOp } from '../log-types.js';

export type ReplicaState = {
  /** Sequence number of the last operation applied. */
  opSequence: number;
  /** First offset a client may read; it may lie inside a batch. */
  logStartOffset: Offset;
  /** Position of the first entry that Raft can replicate; a batch boundary. */
  start: Position;
  /** Holds the offsets below `start`. Invariant: set exactly if logStartOffset < start.offset. */
  prefix?: PrefixReference;
  /** Number of control entries before the log end. */
  endMarks: number;
  /** Control entries at or after `start`, in order. */
  marks: ControlEntry[];
  /** The last epoch that starts before the first retained batch, and all that start later. */
  epochs: EpochEntry[];
  /** The last voters entry before `start`, if any. */
  votersBefore?: VotersEntry | undefined;
  /** Every byte below is on disk. */
  syncedOffset: Offset;
  /** Everything below may have been acknowledged as durable, as the topic defines it. */
  promisedOffset: Offset;
  /**
   * Unsynced records below this offset may have been acknowledged from the page cache.
   * {@link ALL_OFFSETS} while the topic is `cached`. If absent, the topic's setting applies.
   */
  cachedBelow?: Offset;
  /** The replica is recovering: it may have lost acknowledged data that a leader must restore. */
  isForgetful: boolean;
  /** Recovering, and never held the full log, so even its voter set may be outdated. */
  isLate?: boolean;
};

export const ALL_OFFSETS: Offset = Number.MAX_SAFE_INTEGER;

export type SegmentSummary = {
  readonly baseOffset: Offset;
  readonly sizeBytes: number;
  /** Largest timestamp of its batches; -1 when there is none. */
  readonly maxTimestamp: WallMs;
};

export type Checkpoint = {
  readonly topicId: TopicId;
  readonly state: ReplicaState;
  readonly segments: readonly SegmentSummary[];
  /** Set by a clean shutdown, so that opening needs no scan. */
  readonly closed: ClosedTail | null;
};

export type ClosedTail = { readonly logEndOffset: Offset };

/**
 * A compacted log's start may never move, so its epochs need a bound. An older epoch appears to end
 * where the history starts, which never makes a consumer truncate.
 */
const PREFIX_EPOCHS_MAX = 256;

const MAGIC = 'lograft-replica-state';
const VERSION = 1;
const COPY_BYTES = 4096;
const LINE_FEED = 10;
/** Magic, version, checksum and length of the JSON, which is never empty. */
const HEADER_LINE = /^lograft-replica-state (\d+) ([0-9a-f]{8}) ([1-9]\d{0,9})$/;

/** The state of a new, empty log. */
export function newState(): ReplicaState {
  return {
    opSequence: 0,
    logStartOffset: 0,
    start: ORIGIN,
    endMarks: 0,
    marks: [],
    epochs: [],
    syncedOffset: 0,
    promisedOffset: 0,
    isForgetful: false,
  };
}

/** Applies one operation to the state, in place. */
export function applyOp(state: ReplicaState, op: ReplicaOp): void {
  switch (op.kind) {
    case 'mark':
      return applyControlEntry(state, op.mark);
    case 'truncate':
      return truncateState(state, op.to);
    case 'cached':
      state.cachedBelow = op.below;
      return;
    case 'unpromise':
      state.syncedOffset = Math.min(state.syncedOffset, op.offset);
      state.promisedOffset = Math.min(state.promisedOffset, op.offset);
      return;
    case 'reset':
      state.logStartOffset = op.to.offset;
      state.start = op.to;
      state.endMarks = op.to.marks;
      state.marks = [];
      state.epochs = [...op.epochs];
      state.votersBefore = op.voters ?? undefined;
      if (state.cachedBelow !== ALL_OFFSETS) delete state.cachedBelow;
      state.syncedOffset = op.to.offset;
      state.promisedOffset = op.to.offset;
      if (op.prefix === undefined) delete state.prefix;
      else setPrefix(state, op.prefix);
      return;
    case 'log-start':
      if (op.logStartOffset <= state.logStartOffset) return;
      state.logStartOffset = op.logStartOffset;
      if (op.logStartOffset >= op.start.offset && state.prefix !== undefined) delete state.prefix;
      return moveStart(state, op.start);
    case 'prefix':
      setPrefix(state, op.prefix);
      return moveStart(state, op.start);
    case 'synced':
      state.syncedOffset = Math.max(state.syncedOffset, op.syncedOffset);
      state.promisedOffset = Math.max(state.promisedOffset, op.promisedOffset);
      return;
    case 'forgetful':
      state.isForgetful = op.isForgetful;
      if (!op.isForgetful) delete state.isLate;
      return;
    case 'late':
      state.isLate = true;
  }
}

/**
 * Returns the operation that records a durability change at offset `end`, or null if there is no
 * change. It is persisted because the setting may change again while the node is down.
 */
export function durabilityChangeOp(
  { cachedBelow }: ReplicaState,
  isCached: boolean,
  end: Offset,
): ReplicaOp | null {
  if ((cachedBelow === ALL_OFFSETS) === isCached) return null;
  return { kind: 'cached', below: isCached ? ALL_OFFSETS : end };
}

/** Whether a power failure can lose acknowledged data. `isCached` is the current setting. */
export function dependsOnPageCache(
  { cachedBelow, syncedOffset }: ReplicaState,
  isCached: boolean,
): boolean {
  return cachedBelow === undefined ? isCached : cachedBelow > syncedOffset;
}

/** The last voters entry before the log start, and all later ones. */
export function votersOf({ votersBefore, marks }: ReplicaState): VotersEntry[] {
  const later = marks.filter((mark) => mark.kind === 'voters');
  return votersBefore === undefined ? later : [votersBefore, ...later];
}

/** The position of the first entry at `offset`, which is a batch boundary or the log end. */
export function positionBefore({ marks, endMarks }: ReplicaState, offset: Offset): Position {
  let behind = 0;
  while (behind < marks.length && (marks.at(-1 - behind) as ControlEntry).at.offset >= offset)
    behind++;
  return { offset, marks: endMarks - behind };
}

function setPrefix(state: ReplicaState, { logStartOffset, ...prefix }: PrefixChange): void {
  state.logStartOffset = logStartOffset;
  state.prefix = prefix;
}

/** Consumers still need the epochs of a compacted prefix, to detect truncation (KIP-320). */
function moveStart(state: ReplicaState, start: Position): void {
  state.start = start;
  state.votersBefore = votersOf(state).findLast(({ at }) => comparePositions(at, start) < 0);
  state.marks = state.marks.filter(({ at }) => comparePositions(at, start) >= 0);
  const first = state.prefix === undefined ? start : { offset: state.logStartOffset, marks: 0 };
  const countMax = pruneEpochs(state.epochs, start).length + PREFIX_EPOCHS_MAX;
  state.epochs = pruneEpochs(state.epochs, first).slice(-countMax);
}

/** Removes control entries and epochs at or after `to`, and caps the durability offsets. */
function truncateState(state: ReplicaState, to: Position): void {
  state.marks = state.marks.filter(({ at }) => comparePositions(at, to) < 0);
  state.epochs = truncateEpochs(state.epochs, to);
  state.endMarks = to.marks;
  const { cachedBelow = ALL_OFFSETS } = state;
  if (cachedBelow !== ALL_OFFSETS) state.cachedBelow = Math.min(cachedBelow, to.offset);
  state.syncedOffset = Math.min(state.syncedOffset, to.offset);
  state.promisedOffset = Math.min(state.promisedOffset, to.offset);
}

function applyControlEntry(state: ReplicaState, mark: ControlEntry): void {
  assert(mark.at.marks === state.endMarks, 'control entries are numbered consecutively', {
    marks: mark.at.marks,
    endMarks: state.endMarks,
  });
  state.marks = listWith(state.marks, mark);
  state.endMarks = mark.at.marks + 1;
  if (mark.kind !== 'epoch-start') return;
  const last = state.epochs.at(-1);
  assert(last === undefined || mark.epoch > last.epoch, 'leader epochs increase', {
    epoch: mark.epoch,
    last: last?.epoch,
  });
  state.epochs = listWith(state.epochs, { epoch: mark.epoch, start: mark.at });
}

/** The bytes of the file `replica-state`. */
export function encodeCheckpoint(checkpoint: Checkpoint): Buffer {
  const json = Buffer.from(JSON.stringify(checkpoint));
  const crc = crc32c(json, 0, json.length).toString(16).padStart(8, '0');
  const copy = Buffer.concat([
    Buffer.from(`${MAGIC} ${VERSION} ${crc} ${json.length}\n`),
    json,
    Buffer.from('\n'),
  ]);
  const size = Math.ceil(copy.length / COPY_BYTES) * COPY_BYTES;
  const bytes = Buffer.allocUnsafe(size * 2).fill(LINE_FEED);
  copy.copy(bytes, 0);
  copy.copy(bytes, size);
  return bytes;
}

/** Returns null if both copies are corrupt. */
export function decodeCheckpoint(bytes: Buffer): Checkpoint | null {
  return decodeCopy(bytes, 0) ?? decodeCopy(bytes, bytes.length / 2);
}

function decodeCopy(bytes: Buffer, start: number): Checkpoint | null {
  const lineEnd = bytes.indexOf('\n', start);
  if (lineEnd < 0) return null;
  // The checksum does not cover this line, so it is read as strictly as it is written.
  const line = HEADER_LINE.exec(bytes.toString('latin1', start, lineEnd));
  if (line === null || Number(line[1]) !== VERSION) return null;
  const jsonStart = lineEnd + 1;
  const jsonBytes = Number(line[3]);
  if (jsonStart + jsonBytes > bytes.length) return null;
  if (crc32c(bytes, jsonStart, jsonBytes) !== Number.parseInt(line[2] as string, 16)) return null;
  // The checksum holds, so this is what encodeCheckpoint wrote.
  return JSON.parse(bytes.toString('utf8', jsonStart, jsonStart + jsonBytes)) as Checkpoint;
}

/** False if any byte of either copy is corrupt. True if the file does not exist. */
export function isCheckpointValid(disk: Disk, path: string): boolean {
  if (disk.fileSize(path) < 0) return true;
  const bytes = readWhole(disk, path);
  const checkpoint = decodeCheckpoint(bytes);
  return checkpoint !== null && encodeCheckpoint(checkpoint).equals(bytes);
}

/** Returns null if the file is missing or both copies are corrupt. */
export function readCheckpoint(disk: Disk, path: string): Checkpoint | null {
  const size = disk.fileSize(path);
  if (size <= 0) return null;
  const bytes = Buffer.alloc(size);
  const file = disk.openFile(path, 'read');
  try {
    disk.readAt(file, 0, bytes, 0, size);
  } finally {
    disk.close(file);
  }
  return decodeCheckpoint(bytes);
}
