/**
 * Encodes Raft messages as msgpack arrays. `from` and `to` are omitted, because the link knows them
 * from its handshake. The layout depends on the link's version (peer-version.ts). Pure.
 *
 *     [kind, term, fields of the kind …]     position = offset, marks     slices = count, slice …
 */
import type { VoterId } from '../../base/partition-key.js';
import {
  type ControlEntry,
  compactionFields,
  readCompactionEntry,
  type VotersEntry,
} from '../../base/control-entry.js';
import type { EpochEntry, Position } from '../../base/position.js';
import { isUuidText } from '../../base/uuid.js';
import type { Append, RaftMessage, Rejection, Slice, SnapshotChunk } from '../../raft/messages.js';
import type { WireReader } from './wire-reader.js';
import type { WireWriter } from './wire-writer.js';

const KINDS = [
  'pre-vote',
  'pre-voted',
  'vote',
  'voted',
  'append',
  'heartbeat',
  'appended',
  'snapshot',
  'snapshot-received',
  'timeout-now',
  'snapshot-offer',
] as const;

const SLICE_BATCHES = 0;
const SLICE_EPOCH_START = 1;
const SLICE_LOG_START = 2;
const SLICE_VOTERS = 3;
const SLICE_COMPACTION = 4;

export function writeMessage(out: WireWriter, message: RaftMessage, _version: number): void {
  out.begin();
  const isOffer = message.type === 'snapshot' && message.isOffer === true;
  out.integer(KINDS.indexOf(isOffer ? 'snapshot-offer' : message.type));
  out.integer(message.term);
  writeBody(out, message);
  out.end();
}

/** Returns null for a malformed message, including one with extra values. */
export function readMessage(
  from: WireReader,
  sender: VoterId,
  receiver: VoterId,
  _version: number,
): RaftMessage | null {
  const outer = from.begin();
  const kind = KINDS[from.integer(0)];
  const term = from.integer(0);
  if (kind === undefined || from.isFaulty) {
    from.fail();
    return null;
  }
  const message = readBody(kind, from, term, sender, receiver);
  from.end(outer);
  return from.isFaulty ? null : message;
}

/** The size of the batches that follow the frame header for this message. */
export function payloadBytes(message: RaftMessage): number {
  if (message.type !== 'append') return 0;
  let bytes = 0;
  for (const slice of message.slices) if (slice.kind === 'batches') bytes += slice.byteLength;
  return bytes;
}

function writeBody(out: WireWriter, message: RaftMessage): void {
  switch (message.type) {
    case 'pre-vote':
      out.integer(message.nonce);
      out.integer(message.lastEpoch);
      out.flag(message.isForgetful);
      return writePosition(out, message.lastPosition);
    case 'pre-voted':
      out.integer(message.nonce);
      out.flag(message.isGranted);
      out.flag(message.hasLeader);
      out.flag(message.isForgetful);
      out.integer(message.lastEpoch);
      return writePosition(out, message.lastPosition);
    case 'vote':
      out.integer(message.lastEpoch);
      out.flag(message.isTransfer);
      out.flag(message.isRecovery);
      return writePosition(out, message.lastPosition);
    case 'voted':
      return out.flag(message.isGranted);
    case 'append':
      out.integer(message.round);
      out.integer(message.prevEpoch);
      out.integer(message.remembered);
      writePosition(out, message.prevPosition);
      writePosition(out, message.commit);
      out.integer(message.slices.length);
      for (const slice of message.slices) writeSlice(out, slice);
      return;
    case 'heartbeat':
      out.integer(message.round);
      out.integer(message.remembered);
      out.flag(message.isQuiet);
      return writePosition(out, message.commit);
    case 'appended':
      out.integer(message.round);
      out.integer(message.forgetful);
      writePosition(out, message.match);
      writePosition(out, message.received);
      writeRejection(out, message.rejection);
      if (message.cleanedOffset !== undefined) out.integer(message.cleanedOffset);
      return;
    case 'snapshot':
      out.integer(message.round);
      out.integer(message.totalBytes);
      out.integer(message.chunkStart);
      out.blob(message.bytes);
      writePosition(out, message.position);
      writeEpochs(out, message.epochs);
      if (message.voters !== null) writeVoters(out, message.voters);
      return;
    case 'snapshot-received':
      out.integer(message.round);
      out.integer(message.receivedBytes);
      return writePosition(out, message.position);
    case 'timeout-now':
  }
}

function readBody(
  type: (typeof KINDS)[number],
  r: WireReader,
  term: number,
  from: VoterId,
  to: VoterId,
): RaftMessage {
  switch (type) {
    case 'pre-vote': {
      const [nonce, lastEpoch, isForgetful] = [r.integer(0), r.integer(-1), r.flag()];
      const lastPosition = readPosition(r);
      return { type, from, to, term, nonce, lastEpoch, isForgetful, lastPosition };
    }
    case 'pre-voted': {
      const [nonce, isGranted, hasLeader] = [r.integer(0), r.flag(), r.flag()];
      const [isForgetful, lastEpoch, lastPosition] = [r.flag(), r.integer(-1), readPosition(r)];
      const envelope = { type, from, to, term, nonce } as const;
      return { ...envelope, isGranted, hasLeader, isForgetful, lastEpoch, lastPosition };
    }
    case 'vote': {
      const [lastEpoch, isTransfer, isRecovery] = [r.integer(-1), r.flag(), r.flag()];
      const lastPosition = readPosition(r);
      return { type, from, to, term, lastEpoch, isTransfer, isRecovery, lastPosition };
    }
    case 'voted':
      return { type, from, to, term, isGranted: r.flag() };
    case 'append':
      return readAppend(r, term, from, to);
    case 'heartbeat': {
      const [round, remembered, isQuiet] = [r.integer(0), r.integer(0), r.flag()];
      return { type, from, to, term, round, remembered, isQuiet, commit: readPosition(r) };
    }
    case 'appended': {
      const round = r.integer(0);
      const forgetful = r.integer(0);
      const match = readPosition(r);
      const received = readPosition(r);
      const rejection = readRejection(r);
      const message = { type, from, to, term, round, forgetful, match, received, rejection };
      return r.isAtEnd ? message : { ...message, cleanedOffset: r.integer(1) };
    }
    case 'snapshot':
      return readChunk(r, term, from, to);
    case 'snapshot-offer':
      return { ...readChunk(r, term, from, to), isOffer: true };
    case 'snapshot-received': {
      const [round, receivedBytes, position] = [r.integer(0), r.integer(0), readPosition(r)];
      return { type, from, to, term, round, receivedBytes, position };
    }
    case 'timeout-now':
      return { type, from, to, term };
  }
}

function readAppend(r: WireReader, term: number, from: VoterId, to: VoterId): Append {
  const round = r.integer(0);
  const prevEpoch = r.integer(-1);
  const remembered = r.integer(0);
  const prevPosition = readPosition(r);
  const commit = readPosition(r);
  const slices = readSlices(r);
  return {
    type: 'append',
    from,
    to,
    term,
    round,
    prevEpoch,
    remembered,
    prevPosition,
    commit,
    slices,
  };
}

function readChunk(r: WireReader, term: number, from: VoterId, to: VoterId): SnapshotChunk {
  const [round, totalBytes, chunkStart] = [r.integer(0), r.integer(0), r.integer(0)];
  const [bytes, position, epochs] = [r.blob(), readPosition(r), readEpochs(r)];
  const voters = r.isAtEnd ? null : readVoters(r);
  const envelope = { type: 'snapshot', from, to, term, round } as const;
  return { ...envelope, totalBytes, chunkStart, bytes, position, epochs, voters };
}

function writePosition(out: WireWriter, position: Position): void {
  out.integer(position.offset);
  out.integer(position.marks);
}

function readPosition(r: WireReader): Position {
  const offset = r.integer(0);
  return { offset, marks: r.integer(0) };
}

function writeSlice(out: WireWriter, slice: Slice): void {
  if (slice.kind === 'mark') return writeMark(out, slice.mark);
  out.integer(SLICE_BATCHES);
  out.integer(slice.epoch);
  out.integer(slice.byteLength);
  writePosition(out, slice.from);
  out.integer(slice.to.offset);
}

function writeMark(out: WireWriter, mark: ControlEntry): void {
  switch (mark.kind) {
    case 'epoch-start':
      out.integer(SLICE_EPOCH_START);
      out.integer(mark.epoch);
      return writePosition(out, mark.at);
    case 'log-start':
      out.integer(SLICE_LOG_START);
      out.integer(mark.epoch);
      writePosition(out, mark.at);
      return out.integer(mark.logStartOffset);
    case 'compaction':
      out.integer(SLICE_COMPACTION);
      for (const field of compactionFields(mark)) out.integer(field);
      return;
    case 'voters':
      out.integer(SLICE_VOTERS);
      writeVoters(out, mark);
  }
}

function readSlices(r: WireReader): Slice[] {
  const slices: Slice[] = [];
  // The count is untrusted, so stop when the values run out.
  for (let left = r.integer(0); left > 0 && !r.isFaulty; left--) slices.push(readSlice(r));
  return slices;
}

function readSlice(r: WireReader): Slice {
  const kind = r.integer(0);
  if (kind === SLICE_VOTERS) return markSlice(readVoters(r));
  if (kind === SLICE_COMPACTION) return markSlice(readCompactionEntry(r, () => r.integer(0)));
  const epoch = r.integer(0);
  if (kind === SLICE_BATCHES) {
    const byteLength = r.integer(0);
    const from = readPosition(r);
    const to = { offset: r.integer(0), marks: from.marks };
    return { kind: 'batches', from, to, epoch, byteLength };
  }
  const at = readPosition(r);
  if (kind === SLICE_EPOCH_START) return markSlice({ kind: 'epoch-start', epoch, at });
  if (kind !== SLICE_LOG_START) r.fail();
  return markSlice({ kind: 'log-start', epoch, at, logStartOffset: r.integer(0) });
}

function markSlice(mark: ControlEntry): Slice {
  return { kind: 'mark', mark };
}

function writeVoters(out: WireWriter, { epoch, at, wish, voters }: VotersEntry): void {
  out.integer(epoch);
  writePosition(out, at);
  out.integer(wish);
  out.integer(voters.length);
  for (const { nodeId, directoryId } of voters) {
    out.integer(nodeId);
    out.text(directoryId);
  }
}

function readVoters(r: WireReader): VotersEntry {
  const [epoch, at, wish] = [r.integer(0), readPosition(r), r.integer(0)];
  const voters: VoterId[] = [];
  for (let left = r.integer(0); left > 0 && !r.isFaulty; left--) {
    voters.push({ nodeId: r.integer(0), directoryId: readUuid(r) });
  }
  if (voters.length === 0) r.fail();
  return { kind: 'voters', epoch, at, wish, voters };
}

function readUuid(r: WireReader): string {
  const text = r.text();
  if (!isUuidText(text)) r.fail();
  return text;
}

function writeRejection(out: WireWriter, rejection: Rejection | null): void {
  out.flag(rejection !== null);
  if (rejection === null) return;
  writePosition(out, rejection.position);
  out.integer(rejection.epoch);
  writePosition(out, rejection.end);
}

function readRejection(r: WireReader): Rejection | null {
  if (!r.flag()) return null;
  return { position: readPosition(r), epoch: r.integer(-1), end: readPosition(r) };
}

function writeEpochs(out: WireWriter, epochs: readonly EpochEntry[]): void {
  out.integer(epochs.length);
  for (const { epoch, start } of epochs) {
    out.integer(epoch);
    writePosition(out, start);
  }
}

function readEpochs(r: WireReader): EpochEntry[] {
  const epochs: EpochEntry[] = [];
  for (let left = r.integer(0); left > 0 && !r.isFaulty; left--) {
    epochs.push({ epoch: r.integer(0), start: readPosition(r) });
  }
  return epochs;
}
