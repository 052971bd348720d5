/**
 * Frames between two nodes, inside the length that the socket layer puts around every frame:
 *
 *     0        1         5          5+H
 *     | kind   | H int32 | header   | payload: the batches of the appends, in their order
 *     |        |         | msgpack  |
 *
 * hello and welcome name both ends, a refusal says why there will be no link, a turn carries what
 * one loop turn has to say: Raft messages `[topicId, partition, message, number]`, from then on
 * `[number, message]`, and control messages `[message]`.
 * A beat says that its sender is there, and of which groups it is the quiet leader, see
 * quiet-groups.ts. There is little else on an idle link, so nothing is unpacked for it:
 *
 *     0        1              5           9         10
 *     | kind   | groups int32 | sum int32 | is lost |
 *
 * Bytes from outside become null or a fault in words, never a throw. Pure.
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
export const FRAME_BEAT = 5;
export const FRAME_STALL = 6;
export const FRAME_KEEPALIVE = 7;
export const FRAME_FRAGMENT = 8;
export const FRAME_LAST_FRAGMENT = 9;
export const FRAME_CREDIT = 10;

/** The frames of a stall channel are a length and a kind, with no body. */
export const STALL_NOTICE = Uint8Array.of(0, 0, 0, 1, FRAME_STALL);
export const KEEPALIVE = Uint8Array.of(0, 0, 0, 1, FRAME_KEEPALIVE);

/** kind and header length. */
export const FRAME_PREFIX_BYTES = 5;
/** The same, and the length in front. */
export const FRAME_HEAD_BYTES = 4 + FRAME_PREFIX_BYTES;
const BEAT_BYTES = 10;
/** A connection that has not been greeted may not send more than this. */
export const HELLO_BYTES_MAX = 4096;

const PROTOCOL = 'lograft-peer';

/** Shard index of the main thread in a hello. */
export const MAIN_SHARD = -1;

/** One end of a link. */
export type PeerHello = {
  /** Versions of this protocol that it speaks. */
  readonly versions: VersionRange;
  /** Null before the cluster has an id; two ids that differ are two clusters. */
  readonly clusterId: string | null;
  readonly nodeId: NodeId;
  readonly directoryId: DirectoryId;
  /** New with every start of the process. */
  readonly incarnation: string;
  /** Shard that speaks here; {@link MAIN_SHARD} for the control plane. */
  readonly shard: number;
  /** Shards of its node. */
  readonly shards: number;
};

/** A hello, and whom it is meant for. */
export type Greeting = PeerHello & {
  readonly toNode: NodeId;
  readonly toShard: number;
  /** Absent on the link itself. */
  readonly channel?: 'stall' | 'rpc';
};

export type RefusalReason =
  | 'not-a-peer'
  | 'other-version'
  | 'other-cluster'
  | 'other-node'
  | 'same-node'
  /** Another process of this node is linked and is heard: one of them runs on a copy. */
  | 'copied-directory'
  | 'no-such-shard'
  /** A forced recovery declared the refused node's directory lost. */
  | 'lost-directory'
  | 'closing';

export type Refusal = {
  readonly reason: RefusalReason;
  /** Shards of the refusing node, so that the other one may ask for the right one. */
  readonly shards: number;
};

/** What a shard says of the groups that it leads quietly with a replica at the other end. */
export type Beat = {
  readonly groups: number;
  /** Of a hash of each; modulo 2^32. */
  readonly sum: number;
  /** What the other end said of its own did not fit: they are to speak again. */
  readonly isLost: boolean;
};

const packr = new Packr({ useRecords: false });

export type Header = {
  readonly kind: number;
  readonly value: unknown;
};

/** Kind and header; null when the frame is not one of ours. */
export function decodeFrame(bytes: Uint8Array, start: number, length: number): Header | null {
  const payloadStart = payloadStartOf(bytes, start, length);
  if (payloadStart === -1) return null;
  // Nobody is trusted before the hello, and few after it.
  const header = new WireReader(bytes, start + FRAME_PREFIX_BYTES, payloadStart);
  const value = header.value();
  return header.isWhole ? { kind: bytes[start] as number, value } : null;
}

/** Behind the header; -1 when the frame is shorter than it says. */
export function payloadStartOf(bytes: Uint8Array, start: number, length: number): number {
  if (length < FRAME_PREFIX_BYTES) return -1;
  const headerBytes = readUint32(bytes, start + 1);
  const isWhole = headerBytes <= length - FRAME_PREFIX_BYTES;
  return isWhole ? start + FRAME_PREFIX_BYTES + headerBytes : -1;
}

/** A frame without payload, length in front, ready for a socket. */
export function encodeFrame(kind: number, value: unknown): Buffer {
  const header = packr.pack(value);
  const frame = Buffer.allocUnsafe(FRAME_HEAD_BYTES + header.length);
  writeFrameHead(frame, kind, 0);
  header.copy(frame, FRAME_HEAD_BYTES);
  return frame;
}

/** Fills the first bytes of a frame that ends with its header; the payload follows it. */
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

export function encodeBeat({ groups, sum, isLost }: Beat): Buffer {
  const frame = Buffer.allocUnsafe(4 + BEAT_BYTES);
  frame.writeInt32BE(BEAT_BYTES, 0);
  frame[4] = FRAME_BEAT;
  frame.writeUInt32BE(groups, 5);
  frame.writeUInt32BE(sum, 9);
  frame[13] = isLost ? 1 : 0;
  return frame;
}

/** The beat that a frame is; null when it is another one. */
export function decodeBeat(bytes: Uint8Array, start: number, length: number): Beat | null {
  const last = bytes[start + BEAT_BYTES - 1];
  if (length !== BEAT_BYTES || bytes[start] !== FRAME_BEAT || (last !== 0 && last !== 1)) {
    return null;
  }
  const groups = readUint32(bytes, start + 1);
  return { groups, sum: readUint32(bytes, start + 5), isLost: last === 1 };
}

/** The hello that a frame body holds, or why it holds none. */
export function acceptHello(
  bytes: Uint8Array,
  start: number,
  length: number,
): Greeting | RefusalReason {
  const frame = decodeFrame(bytes, start, length);
  if (frame === null || frame.kind !== FRAME_HELLO) return 'not-a-peer';
  const hello = toHello(frame.value);
  if (typeof hello === 'string') return hello;
  const { toNode, toShard, channel } = frame.value as Record<string, unknown>;
  if (!isCount(toNode) || !isShard(toShard)) return 'not-a-peer';
  if (channel === undefined) return { ...hello, toNode, toShard };
  return channel === 'stall' || channel === 'rpc'
    ? { ...hello, toNode, toShard, channel }
    : 'other-version';
}

/** The hello in a welcome's header, or why it is none. */
export function toHello(value: unknown): PeerHello | RefusalReason {
  if (typeof value !== 'object' || value === null) return 'not-a-peer';
  const fields = value as Record<string, unknown>;
  if (fields['protocol'] !== PROTOCOL) return 'not-a-peer';
  const versions = toVersions(fields);
  if (versions === null) return 'not-a-peer';
  const { clusterId, nodeId, directoryId, incarnation, shard, shards } = fields;
  const isSound =
    (clusterId === null || isText(clusterId)) &&
    isCount(nodeId) &&
    isText(directoryId) &&
    isText(incarnation) &&
    isShard(shard) &&
    isCount(shards);
  // A version that this build does not know may say the rest in another way.
  const isOther = commonVersion(versions, PEER_VERSIONS) === null;
  if (!isSound) return isOther ? 'other-version' : 'not-a-peer';
  return { versions, clusterId, nodeId, directoryId, incarnation, shard, shards };
}

/** Why a node refuses a greeting; null when it is welcome. */
export function refusalOf(greeting: Greeting, self: PeerHello): RefusalReason | null {
  if (commonVersion(greeting.versions, self.versions) === null) return 'other-version';
  if (greeting.nodeId === self.nodeId) return 'same-node';
  if (greeting.toNode !== self.nodeId) return 'other-node';
  if (isOtherCluster(greeting.clusterId, self.clusterId)) return 'other-cluster';
  if (greeting.toShard >= self.shards) return 'no-such-shard';
  // Control planes speak to each other, shards to shards.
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
