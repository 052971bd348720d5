/**
 * The frames that authenticate a peer connection before its greeting (peer version 5). The preface
 * is plaintext, because it selects the thread and a TLS session cannot move between threads:
 *
 *     0      1        2         3        7       11       15        19      51
 *     | kind | method | channel | nodeId | shard | toNode | toShard | nonce |
 *
 * A step is a kind and the bytes that handshake.ts defines. A rejection is a kind and the index of
 * its cause. It may be forged, so it is only reported. Decoders never throw. Pure.
 */
import { asBuffer } from '../../../base/as-buffer.js';
import { FRAME_PREFACE, FRAME_REJECTION, type Greeting, MAIN_SHARD } from '../peer-frame.js';

export const NONCE_BYTES = 32;
const NONCE_START = 19;

/** The indexes of these lists are the values on the wire. */
const METHODS = ['secret', 'tls'] as const;
const CHANNELS = [undefined, 'rpc', 'stall'] as const;
const REJECTIONS = ['method', 'secret', 'identity'] as const;

export type Rejection = (typeof REJECTIONS)[number];

/** The threads at both ends of a connection, and its channel. */
export type Route = Pick<Greeting, 'nodeId' | 'shard' | 'toNode' | 'toShard'> & {
  readonly channel?: Greeting['channel'] | undefined;
};

/** What the dialing side claims. */
export type Preface = Route & {
  readonly method: (typeof METHODS)[number];
  readonly nonce: Uint8Array;
};

/** Its layout is in relay-frames.ts. */
export type TunnelRequest = {
  readonly nodeId: number;
  readonly shard: number;
  readonly toShard: number;
  /** If this is the accepting node itself, the request only tests the direct route to it. */
  readonly target: number;
};

/** The first frame of a peer connection. */
export type Opening = Greeting | Preface | TunnelRequest;

export function isSameRoute(a: Route, b: Route): boolean {
  const keys = ['nodeId', 'shard', 'toNode', 'toShard', 'channel'] as const;
  return keys.every((key) => a[key] === b[key]);
}

/** Includes the length prefix. */
export function encodeAuthFrame(kind: number, ...parts: readonly Uint8Array[]): Buffer {
  const frame = Buffer.concat([Uint8Array.of(0, 0, 0, 0, kind), ...parts]);
  frame.writeInt32BE(frame.length - 4, 0);
  return frame;
}

export function encodePreface(preface: Preface): Buffer {
  const { method, channel, nodeId, shard, toNode, toShard, nonce } = preface;
  const kinds = Uint8Array.of(METHODS.indexOf(method), CHANNELS.indexOf(channel));
  const ends = Buffer.alloc(16);
  for (const [i, id] of [nodeId, shard, toNode, toShard].entries()) ends.writeInt32BE(id, 4 * i);
  return encodeAuthFrame(FRAME_PREFACE, kinds, ends, nonce);
}

export function decodePreface(bytes: Uint8Array): Preface | null {
  if (bytes.length !== NONCE_START + NONCE_BYTES || bytes[0] !== FRAME_PREFACE) return null;
  const frame = asBuffer(bytes);
  const method = METHODS[frame.readUInt8(1)];
  if (method === undefined || frame.readUInt8(2) >= CHANNELS.length) return null;
  const channel = CHANNELS[frame.readUInt8(2)];
  const [nodeId, shard] = [frame.readInt32BE(3), frame.readInt32BE(7)];
  const [toNode, toShard] = [frame.readInt32BE(11), frame.readInt32BE(15)];
  if (Math.min(nodeId, toNode) < 0 || Math.min(shard, toShard) < MAIN_SHARD) return null;
  const nonce = new Uint8Array(frame.subarray(NONCE_START));
  return { method, channel, nodeId, shard, toNode, toShard, nonce };
}

export function encodeRejection(cause: Rejection): Buffer {
  return encodeAuthFrame(FRAME_REJECTION, Uint8Array.of(REJECTIONS.indexOf(cause)));
}

export function decodeRejection(frame: Uint8Array): Rejection | null {
  if (frame.length !== 2 || frame[0] !== FRAME_REJECTION) return null;
  return REJECTIONS[frame[1] as number] ?? null;
}
