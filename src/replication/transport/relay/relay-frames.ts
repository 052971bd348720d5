/**
 * The frames that find a relay and open a tunnel through it (peer version 7). All fields are int32.
 *
 * On a link, a query asks whether the peer reaches a thread of a third node. The reply repeats the
 * fields, and is sent only if it does:
 *
 *     0      1        5       9
 *     | kind | nodeId | shard |
 *
 * A tunnel request is the first frame of a new connection. It names the link between the dialer and
 * the relay, and the node to connect to:
 *
 *     0      1        5       9         13       17
 *     | kind | nodeId | shard | toShard | target |
 *
 * Three authentication steps follow: the relay's nonce, the dialer's proof, and an empty step once
 * the target has accepted the connection. A request whose target is the dialed node itself probes
 * the direct route, and its last two steps are padded. Decoders never throw. Pure.
 */
import { createHmac } from 'node:crypto';
import { asBuffer } from '../../../base/as-buffer.js';
import type { NodeId } from '../../../base/units.js';
import { encodeAuthFrame, type TunnelRequest } from '../auth/auth-frames.js';
import {
  FRAME_AUTH_STEP,
  FRAME_REACH_QUERY,
  FRAME_REACH_REPLY,
  FRAME_TUNNEL_REQUEST,
  MAIN_SHARD,
} from '../peer-frame.js';

export const PROOF_BYTES = 32;
/** Several packets, so that a route that drops only full-size ones fails its probes. */
export const PROBE_PADDING = Buffer.alloc(4_000);

export type Reach = {
  readonly isReply: boolean;
  readonly nodeId: NodeId;
  readonly shard: number;
};

export function encodeReach({ isReply, nodeId, shard }: Reach): Buffer {
  return encodeFields(isReply ? FRAME_REACH_REPLY : FRAME_REACH_QUERY, [nodeId, shard]);
}

export function decodeReach(bytes: Uint8Array): Reach | null {
  const isReply = bytes[0] === FRAME_REACH_REPLY;
  if (bytes.length !== 9 || (!isReply && bytes[0] !== FRAME_REACH_QUERY)) return null;
  const frame = asBuffer(bytes);
  const [nodeId, shard] = [frame.readInt32BE(1), frame.readInt32BE(5)];
  return nodeId < 0 || shard < MAIN_SHARD ? null : { isReply, nodeId, shard };
}

export function encodeTunnelRequest({ nodeId, shard, toShard, target }: TunnelRequest): Buffer {
  return encodeFields(FRAME_TUNNEL_REQUEST, [nodeId, shard, toShard, target]);
}

export function decodeTunnelRequest(bytes: Uint8Array): TunnelRequest | null {
  if (bytes.length !== 17 || bytes[0] !== FRAME_TUNNEL_REQUEST) return null;
  const frame = asBuffer(bytes);
  const [nodeId, shard] = [frame.readInt32BE(1), frame.readInt32BE(5)];
  const [toShard, target] = [frame.readInt32BE(9), frame.readInt32BE(13)];
  if (Math.min(nodeId, target) < 0 || Math.min(shard, toShard) < MAIN_SHARD) return null;
  return { nodeId, shard, toShard, target };
}

/** The body of an authentication step, or null unless it has this length. */
export function decodeStep(bytes: Uint8Array, length: number): Uint8Array | null {
  return bytes[0] === FRAME_AUTH_STEP && bytes.length === 1 + length ? bytes.subarray(1) : null;
}

/** `linkKey` is null for an unauthenticated link, whose tunnels are unauthenticated too. */
export function tunnelProof(
  linkKey: Uint8Array | null,
  request: TunnelRequest,
  nonce: Uint8Array,
): Buffer {
  const hmac = createHmac('sha256', linkKey ?? '').update('lograft-peer tunnel');
  return hmac.update(encodeTunnelRequest(request)).update(nonce).digest();
}

function encodeFields(kind: number, fields: readonly number[]): Buffer {
  const body = Buffer.alloc(4 * fields.length);
  for (const [i, field] of fields.entries()) body.writeInt32BE(field, 4 * i);
  return encodeAuthFrame(kind, body);
}
