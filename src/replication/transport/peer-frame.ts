/**
 * Frames between nodes. The socket layer prefixes each with its length.
 *
 *     0        1         5          5+H
 *     | kind   | H int32 | header   | payload: the batches of the appends, in order
 *     |        |         | msgpack  |
 *
 * Hello and welcome identify the two ends, and a refusal gives the reason for rejecting a link. A
 * turn frame carries the messages of one loop iteration: Raft messages as `[topicId, partition,
 * message, alias]` and later `[alias, message]`, and control messages as `[message]`. The most
 * frequent Raft messages are binary values instead (fixed-messages.ts).
 *
 * A heartbeat carries the quiescence digest (quiescence-tracker.ts). It is nearly all the traffic
 * of an idle link, so it has a fixed layout that needs no msgpack decoding:
 *
 *     0        1              5           9         10
 *     | kind   | groups int32 | sum int32 | is lost |
 *
 * The frames of an RPC channel are described in credit-stream.ts, those of authentication in
 * auth/auth-frames.ts, and those of relays in relay/relay-frames.ts. Decoders never throw. Pure.
 */
import { Packr } from 'msgpackr/pack';
import { readUint32, writeUint32 } from '../../base/int64.js';
import type { DirectoryId, NodeId } from '../../base/units.js';
import { commonVersion, PEER_VERSIONS, toVersions, type VersionRange } from './peer-version.js';
import { WireReader } from './wire-reader.js';

export const FRAME_HELLO = 1;
export const FRAME_WELCOME = 2;
export const FRAME_REFUSAL = 3;
export const FRAME_TURN = 4;
export const FRAME_HEARTBEAT = 5;
export const FRAME_STALL = 6;
export const FRAME_KEEPALIVE = 7;
export const FRAME_FRAGMENT = 8;
export const FRAME_LAST_FRAGMENT = 9;
export const FRAME_CREDIT = 10;
export const FRAME_PREFACE = 11;
export const FRAME_AUTH_STEP = 12;
export const FRAME_REJECTION = 13;
export const FRAME_REACH_QUERY = 14;
export const FRAME_REACH_REPLY = 15;
export const FRAME_TUNNEL_REQUEST = 16;

/** The frames of a stall channel are a length and a kind, with no body. */
export const STALL_NOTICE = Uint8Array.of(0, 0, 0, 1, FRAME_STALL);
export const KEEPALIVE = Uint8Array.of(0, 0, 0, 1, FRAME_KEEPALIVE);

/** The kind and the header length. */
export const FRAME_PREFIX_BYTES = 5;
/** The same, plus the length prefix. */
export const FRAME_HEAD_BYTES = 4 + FRAME_PREFIX_BYTES;
const HEARTBEAT_BYTES = 10;
/** The frame size limit until the handshake completes. */
export const HELLO_BYTES_MAX = 4096;

const PROTOCOL = 'lograft-peer';

/** Shard index of the main thread in a hello. */
export const MAIN_SHARD = -1;

/** One end of a link. */
export type PeerHello = {
  /** The supported protocol versions. */
  readonly versions: VersionRange;
  /** Null until the cluster has an id. */
  readonly clusterId: string | null;
  readonly nodeId: NodeId;
  readonly directoryId: DirectoryId;
  /** Unique to each start of the process. */
  readonly incarnation: string;
  /** {@link MAIN_SHARD} for the control plane. */
  readonly shard: number;
  /** The node's shard count. */
  readonly shards: number;
};

/** A hello and its destination. */
export type Greeting = PeerHello & {
  readonly toNode: NodeId;
  readonly toShard: number;
  /** Absent on the link itself. */
  readonly channel?: 'stall' | 'rpc';
  /** The node that relays the link. Absent on a direct link and on channels. */
  readonly via?: NodeId;
};

export type RefusalReason =
  | 'not-a-peer'
  | 'other-version'
  | 'other-cluster'
  | 'other-node'
  | 'same-node'
  /** Another live process has this node's identity, so one of them runs on a copied directory. */
  | 'copied-directory'
  | 'no-such-shard'
  /** A forced recovery declared the refused node's directory lost. */
  | 'lost-directory'
  | 'authentication-required'
  | 'closing';

export type Refusal = {
  readonly reason: RefusalReason;
  /** The refusing node's shard count, so that the dialer can address the right shard. */
  readonly shards: number;
};

/** A digest of the quiescent partitions that the sender leads and the receiver follows. */
export type LinkHeartbeat = {
  readonly groups: number;
  /** The sum of their hashes, modulo 2^32. */
  readonly sum: number;
  /** The receiver's own digest did not match, so it must wake the partitions that it leads. */
  readonly isLost: boolean;
};

const packr = new Packr({ useRecords: false });

export type Header = {
  readonly kind: number;
  readonly value: unknown;
};

/** Returns null for a malformed frame. */
export function decodeFrame(bytes: Uint8Array, start: number, length: number): Header | null {
  const payloadStart = payloadStartOf(bytes, start, length);
  if (payloadStart === -1) return null;
  // The bytes are untrusted, so use the validating reader.
  const header = new WireReader(bytes, start + FRAME_PREFIX_BYTES, payloadStart);
  const value = header.value();
  return header.isComplete ? { kind: bytes[start] as number, value } : null;
}

/** The position after the header, or -1 if the frame is truncated. */
export function payloadStartOf(bytes: Uint8Array, start: number, length: number): number {
  if (length < FRAME_PREFIX_BYTES) return -1;
  const headerBytes = readUint32(bytes, start + 1);
  const isWhole = headerBytes <= length - FRAME_PREFIX_BYTES;
  return isWhole ? start + FRAME_PREFIX_BYTES + headerBytes : -1;
}

/** Encodes a frame without payload, including its length prefix. */
export function encodeFrame(kind: number, value: unknown): Buffer {
  const header = packr.pack(value);
  const frame = Buffer.allocUnsafe(FRAME_HEAD_BYTES + header.length);
  writeFrameHead(frame, kind, 0);
  header.copy(frame, FRAME_HEAD_BYTES);
  return frame;
}

/**
 * Fills in the lengths and the kind. `frame` ends with the header, and the payload is sent after
 * it.
 */
export function writeFrameHead(frame: Uint8Array, kind: number, payloadBytes: number): void {
  writeUint32(frame, frame.length - 4 + payloadBytes, 0);
  frame[4] = kind;
  writeUint32(frame, frame.length - FRAME_HEAD_BYTES, 5);
}

export function encodeGreeting(greeting: Greeting): Buffer {
  return encodeFrame(FRAME_HELLO, toFields(greeting));
}

export function encodeWelcome(hello: PeerHello): Buffer {
  return encodeFrame(FRAME_WELCOME, toFields(hello));
}

/** See peer-version.ts for the two versions. */
function toFields({ versions, ...fields }: PeerHello): Readonly<Record<string, unknown>> {
  const { lowest: version, highest: versionMax } = versions;
  return { protocol: PROTOCOL, version, versionMax, ...fields };
}

export function encodeRefusal(refusal: Refusal): Buffer {
  return encodeFrame(FRAME_REFUSAL, refusal);
}

export function encodeHeartbeat({ groups, sum, isLost }: LinkHeartbeat): Buffer {
  const frame = Buffer.allocUnsafe(4 + HEARTBEAT_BYTES);
  frame.writeInt32BE(HEARTBEAT_BYTES, 0);
  frame[4] = FRAME_HEARTBEAT;
  frame.writeUInt32BE(groups, 5);
  frame.writeUInt32BE(sum, 9);
  frame[13] = isLost ? 1 : 0;
  return frame;
}

/** Returns null unless the frame is a valid heartbeat. */
export function decodeHeartbeat(
  bytes: Uint8Array,
  start: number,
  length: number,
): LinkHeartbeat | null {
  const last = bytes[start + HEARTBEAT_BYTES - 1];
  if (
    length !== HEARTBEAT_BYTES ||
    bytes[start] !== FRAME_HEARTBEAT ||
    (last !== 0 && last !== 1)
  ) {
    return null;
  }
  const groups = readUint32(bytes, start + 1);
  return { groups, sum: readUint32(bytes, start + 5), isLost: last === 1 };
}

/** Decodes a greeting, or returns the reason to refuse it. */
export function acceptHello(
  bytes: Uint8Array,
  start: number,
  length: number,
): Greeting | RefusalReason {
  const frame = decodeFrame(bytes, start, length);
  if (frame === null || frame.kind !== FRAME_HELLO) return 'not-a-peer';
  const hello = toHello(frame.value);
  if (typeof hello === 'string') return hello;
  const { toNode, toShard, channel, via } = frame.value as Record<string, unknown>;
  if (!isCount(toNode) || !isShard(toShard)) return 'not-a-peer';
  if (via !== undefined && !isCount(via)) return 'not-a-peer';
  if (channel === undefined) return { ...hello, toNode, toShard, ...(isCount(via) && { via }) };
  return channel === 'stall' || channel === 'rpc'
    ? { ...hello, toNode, toShard, channel }
    : 'other-version';
}

/** Validates a decoded hello or welcome, or returns the reason to refuse it. */
export function toHello(value: unknown): PeerHello | RefusalReason {
  if (typeof value !== 'object' || value === null) return 'not-a-peer';
  const fields = value as Record<string, unknown>;
  if (fields['protocol'] !== PROTOCOL) return 'not-a-peer';
  const versions = toVersions(fields);
  if (versions === null) return 'not-a-peer';
  const { clusterId, nodeId, directoryId, incarnation, shard, shards } = fields;
  const isValid =
    (clusterId === null || isText(clusterId)) &&
    isCount(nodeId) &&
    isText(directoryId) &&
    isText(incarnation) &&
    isShard(shard) &&
    isCount(shards);
  // An unknown version may use different fields.
  const isOther = commonVersion(versions, PEER_VERSIONS) === null;
  if (!isValid) return isOther ? 'other-version' : 'not-a-peer';
  return { versions, clusterId, nodeId, directoryId, incarnation, shard, shards };
}

/** The reason to refuse a greeting, or null to accept it. */
export function refusalOf(greeting: Greeting, self: PeerHello): RefusalReason | null {
  if (commonVersion(greeting.versions, self.versions) === null) return 'other-version';
  if (greeting.nodeId === self.nodeId) return 'same-node';
  if (greeting.toNode !== self.nodeId) return 'other-node';
  if (isOtherCluster(greeting.clusterId, self.clusterId)) return 'other-cluster';
  if (greeting.toShard >= self.shards) return 'no-such-shard';
  // Main threads link only to main threads, and shards only to shards.
  const isPair = (greeting.shard === MAIN_SHARD) === (greeting.toShard === MAIN_SHARD);
  return isPair ? null : 'no-such-shard';
}

export function isOtherCluster(a: string | null, b: string | null): boolean {
  return a !== null && b !== null && a !== b;
}

export function toRefusal(value: unknown): Refusal {
  const fields = (typeof value === 'object' && value !== null ? value : {}) as Partial<Refusal>;
  const shards = isCount(fields.shards) ? fields.shards : 0;
  return {
    reason: isText(fields.reason) ? (fields.reason as RefusalReason) : 'not-a-peer',
    shards,
  };
}

function isText(value: unknown): value is string {
  return typeof value === 'string' && value.length > 0 && value.length <= 256;
}

function isCount(value: unknown): value is number {
  return typeof value === 'number' && Number.isInteger(value) && value >= 0 && value < 2 ** 31;
}

function isShard(value: unknown): value is number {
  return value === MAIN_SHARD || isCount(value);
}
