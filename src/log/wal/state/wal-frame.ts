/**
 * Encodes and decodes the frames of the state WAL. Pure.
 *
 *  0       4        8            12             16         20     21        22        24
 *  | crc32c | length | generation | filePosition | syncedTo | kind | version | textLen | body …
 *
 * Integers are big-endian and frames are 8-byte aligned. `crc32c` covers the rest of the frame, and
 * `length` includes the header. `generation` increases with each reuse of a file; with
 * `filePosition` it detects stale frames. `syncedTo` is the file's synced position when the frame
 * was written: an invalid frame below a later frame's `syncedTo` is corruption, and any other is a
 * torn tail.
 *
 * The body starts with text: the topic id and any voters' directory ids, separated by "\0". Then
 * come the partition, an operation's sequence number and its fields, all 64 bits wide since this is
 * not a fast path.
 */
import { assert } from '../../../base/assert.js';
import type { PartitionKey, VoterId } from '../../../base/partition-key.js';
import { readInt64, readUint32, writeInt64, writeUint32 } from '../../../base/int64.js';
import {
  type ControlEntry,
  compactionFields,
  readCompactionEntry,
  type VotersEntry,
} from '../../../base/control-entry.js';
import type { EpochEntry, Position } from '../../../base/position.js';
import type { DirectoryId } from '../../../base/units.js';
import { crc32c } from '../../../native/crc32c.js';
import type { HardState, PrefixChange, ReplicaOp } from '../../log-types.js';

const FRAME_HEADER_BYTES = 24;
const FRAME_VERSION = 1;
const FRAME_BYTES_MAX = 1 << 20;
const ALIGNMENT = 8;

const KIND_FILE_START = 1;
const KIND_SNAPSHOT_END = 2;
const KIND_NOOP = 3;
const KIND_HARD_STATE = 4;
const KIND_OPERATION = 5;
const KIND_GROUP = 6;
const KIND_REMOVED = 7;

const OP_ENTRY_EPOCH_START = 1;
const OP_ENTRY_LOG_START = 2;
const OP_TRUNCATE = 3;
const OP_RESET = 4;
const OP_LOG_START = 5;
const OP_SYNCED = 6;
const OP_RECOVERING = 7;
const OP_UNPROMISE = 8;
const OP_ENTRY_VOTERS = 9;
/** A reset with a voters entry. Others use {@link OP_RESET}, which older versions can read. */
const OP_RESET_VOTERS = 10;
const OP_ENTRY_COMPACTION = 11;
const OP_PREFIX = 12;
/** A prefix, followed by the reset that installs it. */
const OP_RESET_PREFIX = 13;
/** Encoded as negative log start offsets, which older versions ignore. */
const LATE = -1;
const CACHED = -2;

export type WalFrame =
  | { readonly kind: 'file-start' }
  | { readonly kind: 'snapshot-end' }
  /** Carries only its `syncedTo`. */
  | { readonly kind: 'nothing' }
  | { readonly kind: 'hard-state'; readonly group: PartitionKey; readonly hardState: HardState }
  | {
      readonly kind: 'operation';
      readonly group: PartitionKey;
      readonly sequence: number;
      readonly op: ReplicaOp;
    }
  /** Records that a partition exists, and its last sequence number. */
  | { readonly kind: 'group'; readonly group: PartitionKey; readonly sequence: number }
  | { readonly kind: 'removed'; readonly group: PartitionKey };

export type FramePosition = {
  readonly generation: number;
  readonly filePosition: number;
  readonly syncedTo: number;
};

/** Bytes from one frame's start to the next one's. */
export function alignFrame(length: number): number {
  return (length + ALIGNMENT - 1) & ~(ALIGNMENT - 1);
}

/** Encodes a frame without its position and checksum, which {@link sealFrame} adds. */
export function encodeFrame(frame: WalFrame): Buffer {
  const body: number[] = [];
  const kind = writeBody(body, frame);
  const text = Buffer.from(textOf(frame));
  const length = FRAME_HEADER_BYTES + text.length + body.length * 8;
  assert(length <= FRAME_BYTES_MAX, 'a state WAL frame is within the size limit', { length });
  // Frames are small and numerous, so use the Buffer pool.
  const bytes = Buffer.allocUnsafe(alignFrame(length)).fill(0);
  writeUint32(bytes, length, 4);
  bytes[20] = kind;
  bytes[21] = FRAME_VERSION;
  bytes.writeUInt16BE(text.length, 22);
  text.copy(bytes, FRAME_HEADER_BYTES);
  let at = FRAME_HEADER_BYTES + text.length;
  for (const value of body) {
    writeInt64(bytes, value, at);
    at += 8;
  }
  return bytes;
}

/** Sets the position fields and the checksum of the frame at `start`. */
export function sealFrame(bytes: Uint8Array, start: number, place: FramePosition): void {
  const length = readUint32(bytes, start + 4);
  writeUint32(bytes, place.generation, start + 8);
  writeUint32(bytes, place.filePosition, start + 12);
  writeUint32(bytes, place.syncedTo, start + 16);
  writeUint32(bytes, crc32c(bytes, start + 4, length - 4), start);
}

/** Concatenates and seals frames to be written at `place`. */
export function sealFrames(frames: readonly Uint8Array[], place: FramePosition): Buffer {
  const bytes = Buffer.concat(frames);
  for (let at = 0, i = 0; i < frames.length; at += (frames[i++] as Uint8Array).length) {
    sealFrame(bytes, at, { ...place, filePosition: place.filePosition + at });
  }
  return bytes;
}

/** The header of the valid frame at `start`, or null. `filePosition` is where it was read. */
export function frameAt(
  bytes: Uint8Array,
  start: number,
  filePosition: number,
): (FramePosition & { readonly length: number }) | null {
  if (start + FRAME_HEADER_BYTES > bytes.length) return null;
  if (readUint32(bytes, start + 12) !== filePosition) return null;
  const length = readUint32(bytes, start + 4);
  if (length < FRAME_HEADER_BYTES || length > FRAME_BYTES_MAX) return null;
  if (start + length > bytes.length || bytes[start + 21] !== FRAME_VERSION) return null;
  if (crc32c(bytes, start + 4, length - 4) !== readUint32(bytes, start)) return null;
  return {
    generation: readUint32(bytes, start + 8),
    filePosition,
    syncedTo: readUint32(bytes, start + 16),
    length,
  };
}

/**
 * Decodes a frame that {@link frameAt} accepted. Returns null for an unknown kind or a body of the
 * wrong length, since a 32-bit checksum can match by chance. Frames that are decoded with the same
 * `ids` share their id strings, which stay in memory for every replica.
 */
export function decodeFrame(
  bytes: Uint8Array,
  start: number,
  ids = new Map<string, string[]>(),
): WalFrame | null {
  const kind = bytes[start + 20];
  if (kind === KIND_FILE_START) return { kind: 'file-start' };
  if (kind === KIND_SNAPSHOT_END) return { kind: 'snapshot-end' };
  if (kind === KIND_NOOP) return { kind: 'nothing' };
  const textStart = start + FRAME_HEADER_BYTES;
  const textLength = ((bytes[start + 22] as number) << 8) | (bytes[start + 23] as number);
  const end = start + readUint32(bytes, start + 4);
  if (textStart + textLength > end) return null;
  const text = Buffer.from(bytes.buffer, bytes.byteOffset + textStart, textLength).toString();
  if (!ids.has(text)) ids.set(text, text.split('\0'));
  const [topicId = '', ...directoryIds] = ids.get(text) as string[];
  const cursor = new Cursor(bytes, textStart + textLength, end, directoryIds);
  const frame = readBody(kind, topicId, cursor);
  return cursor.isComplete ? frame : null;
}

export function isSnapshotEnd(bytes: Uint8Array, start: number): boolean {
  return bytes[start + 20] === KIND_SNAPSHOT_END;
}

function readBody(kind: number | undefined, topicId: string, cursor: Cursor): WalFrame | null {
  const group = { topicId, partition: cursor.next() };
  if (kind === KIND_HARD_STATE) {
    const term = cursor.next();
    const nodeId = cursor.next();
    const votedFor = nodeId === -1 ? null : { nodeId, directoryId: cursor.directoryId() };
    return { kind: 'hard-state', group, hardState: { term, votedFor } };
  }
  if (kind === KIND_REMOVED) return { kind: 'removed', group };
  const sequence = cursor.next();
  if (kind === KIND_GROUP) return { kind: 'group', group, sequence };
  if (kind !== KIND_OPERATION) return null;
  const op = readOp(cursor);
  return op === null ? null : { kind: 'operation', group, sequence, op };
}

function textOf(frame: WalFrame): string {
  if (!('group' in frame)) return '';
  return [frame.group.topicId, ...votersIn(frame).map((id) => id.directoryId)].join('\0');
}

function votersIn(frame: WalFrame): readonly VoterId[] {
  if (frame.kind === 'hard-state') {
    const { votedFor } = frame.hardState;
    return votedFor === null ? [] : [votedFor];
  }
  if (frame.kind !== 'operation') return [];
  const { op } = frame;
  if (op.kind === 'reset') return op.voters?.voters ?? [];
  return op.kind === 'mark' && op.mark.kind === 'voters' ? op.mark.voters : [];
}

function writeBody(body: number[], frame: WalFrame): number {
  if ('group' in frame) body.push(frame.group.partition);
  switch (frame.kind) {
    case 'file-start':
      return KIND_FILE_START;
    case 'snapshot-end':
      return KIND_SNAPSHOT_END;
    case 'nothing':
      return KIND_NOOP;
    case 'removed':
      return KIND_REMOVED;
    case 'group':
      body.push(frame.sequence);
      return KIND_GROUP;
    case 'hard-state':
      body.push(frame.hardState.term, frame.hardState.votedFor?.nodeId ?? -1);
      return KIND_HARD_STATE;
    case 'operation':
      body.push(frame.sequence);
      writeOp(body, frame.op);
      return KIND_OPERATION;
  }
}

function writeOp(body: number[], op: ReplicaOp): void {
  switch (op.kind) {
    case 'mark':
      return writeControlEntry(body, op.mark);
    case 'truncate':
      body.push(OP_TRUNCATE, op.to.offset, op.to.marks);
      return;
    case 'unpromise':
      body.push(OP_UNPROMISE, op.offset);
      return;
    case 'prefix':
      body.push(OP_PREFIX, op.start.offset, op.start.marks, ...prefixFields(op.prefix));
      return;
    case 'reset':
      if (op.prefix !== undefined) body.push(OP_RESET_PREFIX, ...prefixFields(op.prefix));
      body.push(op.voters === null ? OP_RESET : OP_RESET_VOTERS);
      body.push(op.to.offset, op.to.marks, op.epochs.length);
      for (const { epoch, start } of op.epochs) body.push(epoch, start.offset, start.marks);
      if (op.voters !== null) writeVoters(body, op.voters);
      return;
    case 'log-start':
      body.push(OP_LOG_START, op.logStartOffset, op.start.offset, op.start.marks);
      return;
    case 'synced':
      body.push(OP_SYNCED, op.syncedOffset, op.promisedOffset);
      return;
    case 'forgetful':
      body.push(OP_RECOVERING, op.isForgetful ? 1 : 0);
      return;
    case 'late':
      body.push(OP_LOG_START, LATE, 0, 0);
      return;
    case 'cached':
      body.push(OP_LOG_START, CACHED, op.below, 0);
  }
}

function prefixFields({ generation, hiddenBytes, logStartOffset }: PrefixChange): number[] {
  return [generation, hiddenBytes, logStartOffset];
}

function writeControlEntry(body: number[], mark: ControlEntry): void {
  if (mark.kind === 'voters') {
    body.push(OP_ENTRY_VOTERS);
    writeVoters(body, mark);
    return;
  }
  if (mark.kind === 'compaction') {
    body.push(OP_ENTRY_COMPACTION, ...compactionFields(mark));
    return;
  }
  const { kind, epoch, at } = mark;
  body.push(kind === 'epoch-start' ? OP_ENTRY_EPOCH_START : OP_ENTRY_LOG_START, epoch);
  body.push(at.offset, at.marks, mark.kind === 'log-start' ? mark.logStartOffset : -1);
}

function writeVoters(body: number[], { epoch, at, wish, voters }: VotersEntry): void {
  body.push(epoch, at.offset, at.marks, wish, voters.length);
  for (const { nodeId } of voters) body.push(nodeId);
}

function readOp(cursor: Cursor): ReplicaOp | null {
  const kind = cursor.next();
  switch (kind) {
    case OP_ENTRY_EPOCH_START:
    case OP_ENTRY_LOG_START:
      return { kind: 'mark', mark: readControlEntry(cursor, kind) };
    case OP_ENTRY_VOTERS:
      return { kind: 'mark', mark: readVoters(cursor) };
    case OP_ENTRY_COMPACTION:
      return { kind: 'mark', mark: readCompactionEntry(cursor, () => cursor.next()) };
    case OP_TRUNCATE:
      return { kind: 'truncate', to: cursor.position() };
    case OP_UNPROMISE:
      return { kind: 'unpromise', offset: cursor.next() };
    case OP_PREFIX:
      return { kind: 'prefix', start: cursor.position(), prefix: readPrefix(cursor) };
    case OP_RESET_PREFIX: {
      const prefix = readPrefix(cursor);
      const reset = readOp(cursor);
      return reset?.kind === 'reset' ? { ...reset, prefix } : null;
    }
    case OP_RESET:
    case OP_RESET_VOTERS: {
      const to = cursor.position();
      const epochs: EpochEntry[] = [];
      // The frame's length bounds the loop even if the count is corrupt.
      for (let left = cursor.next(); left > 0 && !cursor.isFaulty; left--) {
        epochs.push({ epoch: cursor.next(), start: cursor.position() });
      }
      const voters = kind === OP_RESET_VOTERS ? readVoters(cursor) : null;
      return { kind: 'reset', to, epochs, voters };
    }
    case OP_LOG_START: {
      const [logStartOffset, start] = [cursor.next(), cursor.position()];
      if (logStartOffset === CACHED) return { kind: 'cached', below: start.offset };
      return logStartOffset === LATE
        ? { kind: 'late' }
        : { kind: 'log-start', logStartOffset, start };
    }
    case OP_SYNCED:
      return { kind: 'synced', syncedOffset: cursor.next(), promisedOffset: cursor.next() };
    case OP_RECOVERING:
      return { kind: 'forgetful', isForgetful: cursor.next() === 1 };
    default:
      return null;
  }
}

function readPrefix(cursor: Cursor): PrefixChange {
  return { generation: cursor.next(), hiddenBytes: cursor.next(), logStartOffset: cursor.next() };
}

function readControlEntry(cursor: Cursor, kind: number): ControlEntry {
  const epoch = cursor.next();
  const at = cursor.position();
  const logStartOffset = cursor.next();
  return kind === OP_ENTRY_EPOCH_START
    ? { kind: 'epoch-start', epoch, at }
    : { kind: 'log-start', epoch, at, logStartOffset };
}

function readVoters(cursor: Cursor): VotersEntry {
  const [epoch, at, wish] = [cursor.next(), cursor.position(), cursor.next()];
  const voters: VoterId[] = [];
  for (let left = cursor.next(); left > 0 && !cursor.isFaulty; left--) {
    voters.push({ nodeId: cursor.next(), directoryId: cursor.directoryId() });
  }
  return { kind: 'voters', epoch, at, wish, voters };
}

/** Reads a body's 64-bit fields in order. A read past the end sets `isFaulty` and returns 0. */
class Cursor {
  readonly #bytes: Uint8Array;
  readonly #end: number;
  readonly #directoryIds: readonly DirectoryId[];
  #directoryAt = 0;
  #at: number;
  isFaulty = false;

  constructor(bytes: Uint8Array, at: number, end: number, directoryIds: readonly DirectoryId[]) {
    this.#bytes = bytes;
    this.#at = at;
    this.#end = end;
    this.#directoryIds = directoryIds;
  }

  /** The body was consumed exactly. */
  get isComplete(): boolean {
    return !this.isFaulty && this.#at === this.#end;
  }

  next(): number {
    const value = this.#at + 8 > this.#end ? Number.NaN : readInt64(this.#bytes, this.#at);
    this.#at += 8;
    if (Number.isSafeInteger(value)) return value;
    this.isFaulty = true;
    return 0;
  }

  position(): Position {
    return { offset: this.next(), marks: this.next() };
  }

  /** The next voter's directory id from the frame's text. */
  directoryId(): DirectoryId {
    const directoryId = this.#directoryIds[this.#directoryAt++];
    if (directoryId === undefined) this.isFaulty = true;
    return directoryId ?? '';
  }
}
