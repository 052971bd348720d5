/**
 * Fixed layouts for the two Raft messages of steady replication: an append of one run of batches,
 * and its acknowledgement. Each is a msgpack binary value in a turn frame. Any other message, and
 * one whose fields do not fit, is encoded by raft-wire.ts. Pure.
 *
 *     0      1       3      7       11          23          35
 *     | kind | alias | term | round | position  | position  | rest
 *
 *     append                         previous    commit      end offset:8 epoch:4 batch bytes:4
 *     acknowledgement                match       received    cleaned offset:8, 0 if there is none
 *
 * A position is an offset (8) and a count of control entries (4). Integers are big-endian.
 */
import { readInt64, readUint32, writeInt64, writeUint32 } from '../../base/int64.js';
import type { VoterId } from '../../base/partition-key.js';
import { isSamePosition, type Position } from '../../base/position.js';
import type { Append, Appended, BatchSlice, RaftMessage } from '../../raft/messages.js';

const KIND_APPEND = 0;
const KIND_ACK = 1;
const APPEND_BYTES = 51;
const ACK_BYTES = 43;
const AT_ALIAS = 1;
const AT_TERM = 3;
const AT_ROUND = 7;
const AT_FIRST = 11;
const AT_SECOND = 23;
const AT_OFFSET = 35;
const AT_EPOCH = 43;
const AT_BATCH_BYTES = 47;
const UINT32_MAX = 2 ** 32 - 1;

/** The size of the message's fixed layout, or 0 if it has none. */
export function fixedBytes(message: RaftMessage): number {
  if (message.type === 'appended') {
    const { term, round, match, received } = message;
    const isPlain = message.rejection === null && message.forgetful === 0;
    const largest = Math.max(term, round, match.marks, received.marks);
    return isPlain && largest <= UINT32_MAX ? ACK_BYTES : 0;
  }
  if (message.type !== 'append' || message.slices.length !== 1) return 0;
  const { term, round, prevEpoch, prevPosition, commit } = message;
  const slice = message.slices[0];
  if (slice?.kind !== 'batches' || message.remembered !== 0) return 0;
  if (slice.epoch !== prevEpoch || !isSamePosition(slice.from, prevPosition)) return 0;
  const { byteLength } = slice;
  const largest = Math.max(term, round, prevEpoch, byteLength, prevPosition.marks, commit.marks);
  return largest <= UINT32_MAX ? APPEND_BYTES : 0;
}

/** Writes a message for which {@link fixedBytes} is not 0. */
export function writeFixed(bytes: Uint8Array, at: number, alias: number, of: RaftMessage): void {
  const message = of as Append | Appended;
  bytes[at + AT_ALIAS] = alias >>> 8;
  bytes[at + AT_ALIAS + 1] = alias;
  writeUint32(bytes, message.term, at + AT_TERM);
  writeUint32(bytes, message.round, at + AT_ROUND);
  if (message.type === 'appended') {
    bytes[at] = KIND_ACK;
    writePosition(bytes, message.match, at + AT_FIRST);
    writePosition(bytes, message.received, at + AT_SECOND);
    writeInt64(bytes, message.cleanedOffset ?? 0, at + AT_OFFSET);
    return;
  }
  const slice = message.slices[0] as BatchSlice;
  bytes[at] = KIND_APPEND;
  writePosition(bytes, message.prevPosition, at + AT_FIRST);
  writePosition(bytes, message.commit, at + AT_SECOND);
  writeInt64(bytes, slice.to.offset, at + AT_OFFSET);
  writeUint32(bytes, slice.epoch, at + AT_EPOCH);
  writeUint32(bytes, slice.byteLength, at + AT_BATCH_BYTES);
}

export function fixedAlias(bytes: Uint8Array, at: number): number {
  return ((bytes[at + AT_ALIAS] as number) << 8) | (bytes[at + AT_ALIAS + 1] as number);
}

/** Reads the message in `bytes[at, end)`; null if it is malformed. */
export function readFixed(
  bytes: Uint8Array,
  at: number,
  end: number,
  from: VoterId,
  to: VoterId,
): RaftMessage | null {
  const kind = bytes[at];
  const length = kind === KIND_APPEND ? APPEND_BYTES : kind === KIND_ACK ? ACK_BYTES : -1;
  if (end - at !== length) return null;
  const term = readUint32(bytes, at + AT_TERM);
  const round = readUint32(bytes, at + AT_ROUND);
  const first = readPosition(bytes, at + AT_FIRST);
  const second = readPosition(bytes, at + AT_SECOND);
  const offset = readInt64(bytes, at + AT_OFFSET);
  if (Math.min(first.offset, second.offset, offset) < 0) return null;
  if (Math.max(first.offset, second.offset, offset) > Number.MAX_SAFE_INTEGER) return null;
  // The fields are in raft-wire.ts's order, so that V8 gives both decoders' messages one shape.
  if (kind === KIND_ACK) {
    const ack: Appended = {
      type: 'appended',
      from,
      to,
      term,
      round,
      forgetful: 0,
      match: first,
      received: second,
      rejection: null,
    };
    return offset === 0 ? ack : { ...ack, cleanedOffset: offset };
  }
  const epoch = readUint32(bytes, at + AT_EPOCH);
  const byteLength = readUint32(bytes, at + AT_BATCH_BYTES);
  const sliceEnd = { offset, marks: first.marks };
  return {
    type: 'append',
    from,
    to,
    term,
    round,
    prevEpoch: epoch,
    remembered: 0,
    prevPosition: first,
    commit: second,
    slices: [{ kind: 'batches', from: first, to: sliceEnd, epoch, byteLength }],
  };
}

function writePosition(bytes: Uint8Array, { offset, marks }: Position, at: number): void {
  writeInt64(bytes, offset, at);
  writeUint32(bytes, marks, at + 8);
}

function readPosition(bytes: Uint8Array, at: number): Position {
  return { offset: readInt64(bytes, at), marks: readUint32(bytes, at + 8) };
}
