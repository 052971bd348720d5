/**
 * Parses a turn frame into its messages and the positions of their batches in the payload.
 * Malformed input never throws.
 */
import type { PartitionKey, VoterId } from '../../base/partition-key.js';
import type { NodeId } from '../../base/units.js';
import type { RaftMessage } from '../../raft/messages.js';
import { fixedAlias, readFixed } from './fixed-messages.js';
import type { ReceivedAliases } from './partition-aliases.js';
import { FRAME_PREFIX_BYTES, type PeerHello, payloadStartOf } from './peer-frame.js';
import { VERSION_WITH_FIXED_LAYOUTS } from './peer-version.js';
import { payloadBytes, readMessage } from './raft-wire.js';
import { WireReader } from './wire-reader.js';

/** A turn frame without its length prefix. */
export type TurnFrame = {
  readonly bytes: Uint8Array;
  readonly start: number;
  readonly length: number;
};

export type TurnHandler = {
  /** `bytes` is valid only during the call. The payload of an append begins at `start`. */
  onMessage(group: PartitionKey, message: RaftMessage, bytes: Uint8Array, start: number): void;
  onControl?(from: NodeId, message: unknown): void;
};

/** The connection state needed to decode a frame. */
export type TurnEnds = {
  readonly peer: PeerHello;
  readonly self: PeerHello;
  readonly version: number;
  readonly aliases: ReceivedAliases;
};

/** Shared by all messages of a frame. */
type Link = Pick<TurnEnds, 'version' | 'aliases'> & {
  readonly from: VoterId;
  readonly to: VoterId;
};

type PartitionMessage = { readonly group: PartitionKey; readonly message: RaftMessage };
type ControlMessage = { readonly group: null; readonly message: unknown };

/** Delivers the frame's messages while `isCurrent`. Returns a description of a fault, or null. */
export function readTurn(
  { bytes, start, length }: TurnFrame,
  ends: TurnEnds,
  handler: TurnHandler,
  isCurrent: () => boolean,
): string | null {
  let at = payloadStartOf(bytes, start, length);
  if (at === -1) return 'malformed frame';
  const end = start + length;
  const { peer, self, version, aliases } = ends;
  const link: Link = { from: voterOf(peer), to: voterOf(self), version, aliases };
  const from = new WireReader(bytes, start + FRAME_PREFIX_BYTES, at);
  const outer = from.begin();
  while (!from.isAtEnd) {
    if (!isCurrent()) return null;
    const fixedAt = version >= VERSION_WITH_FIXED_LAYOUTS ? from.skipShortBlob() : -1;
    const parsed =
      fixedAt === -1 ? readItem(from, link) : readFixedItem(from, bytes, fixedAt, link);
    if (parsed === null || from.isFaulty) return 'malformed message';
    if (parsed.group === null) {
      handler.onControl?.(peer.nodeId, parsed.message);
      continue;
    }
    const byteLength = payloadBytes(parsed.message);
    if (byteLength > end - at) return 'payload shorter than declared';
    handler.onMessage(parsed.group, parsed.message, bytes, at);
    at += byteLength;
  }
  from.end(outer);
  if (!from.isComplete) return 'malformed message';
  return at === end || !isCurrent() ? null : 'payload longer than declared';
}

function readItem(reader: WireReader, link: Link): PartitionMessage | ControlMessage | null {
  const outer = reader.begin();
  const item =
    reader.left === 1
      ? { group: null, message: reader.value() }
      : readPartitionMessage(reader, link);
  reader.end(outer);
  return item;
}

function readFixedItem(
  { position: end }: WireReader,
  bytes: Uint8Array,
  at: number,
  { from, to, aliases }: Link,
): PartitionMessage | null {
  const message = readFixed(bytes, at, end, from, to);
  const group = message && aliases.find(fixedAlias(bytes, at));
  return message && group && { group, message };
}

/** Reads `[alias, message]`, or `[topicId, partition, message]` with an optional new alias. */
function readPartitionMessage(
  reader: WireReader,
  { from, to, version, aliases }: Link,
): PartitionMessage | null {
  const isShort = reader.left === 2;
  const group = isShort
    ? aliases.find(reader.integer(0))
    : { topicId: reader.text(), partition: reader.integer(0) };
  const message = readMessage(reader, from, to, version);
  const isNumbered = !isShort && !reader.isAtEnd;
  const isKnown = group !== null && (!isNumbered || aliases.add(reader.integer(0), group));
  if (isKnown && message !== null && !reader.isFaulty) return { group, message };
  reader.fail();
  return null;
}

function voterOf({ nodeId, directoryId }: PeerHello): VoterId {
  return { nodeId, directoryId };
}
