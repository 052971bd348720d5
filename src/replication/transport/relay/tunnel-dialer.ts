/**
 * The dialing side of the tunnel handshake (relay-frames.ts). It takes a connection's events until
 * the tunnel is open. From then on the connection behaves like a direct one that has just opened.
 * The owner of the connection enforces the timeout.
 */
import type { NodeId } from '../../../base/units.js';
import type { ConnectionId, Sockets } from '../../../native/sockets.js';
import { encodeAuthFrame, NONCE_BYTES, type TunnelRequest } from '../auth/auth-frames.js';
import { FRAME_AUTH_STEP, HELLO_BYTES_MAX, type PeerHello } from '../peer-frame.js';
import type { DialAddress, PeerLink } from '../peer-link.js';
import { decodeStep, encodeTunnelRequest, PROBE_PADDING, tunnelProof } from './relay-frames.js';

export type TunnelDial = {
  /** The link to the node that is dialed. Its key authenticates the request. */
  readonly link: PeerLink;
  readonly address: DialAddress;
  readonly target: NodeId;
  readonly onOpen: (connId: ConnectionId) => void;
};

type Attempt = TunnelDial & { readonly request: TunnelRequest; hasSentProof: boolean };

export class TunnelDialer {
  readonly #sockets: Sockets;
  readonly #self: Pick<PeerHello, 'nodeId' | 'shard'>;
  readonly #attempts = new Map<ConnectionId, Attempt>();

  constructor(sockets: Sockets, self: Pick<PeerHello, 'nodeId' | 'shard'>) {
    this.#sockets = sockets;
    this.#self = self;
  }

  owns(connId: ConnectionId): boolean {
    return this.#attempts.size > 0 && this.#attempts.has(connId);
  }

  connect(dial: TunnelDial): ConnectionId {
    const { nodeId, shard } = this.#self;
    const request = { nodeId, shard, toShard: dial.link.shard, target: dial.target };
    const connId = this.#sockets.connect(dial.address.address, dial.address.port);
    this.#attempts.set(connId, { ...dial, request, hasSentProof: false });
    return connId;
  }

  onOpened(connId: ConnectionId): void {
    const attempt = this.#attempts.get(connId);
    if (attempt === undefined) return;
    this.#sockets.setFrameBytesMax(connId, HELLO_BYTES_MAX);
    this.#sockets.write(connId, encodeTunnelRequest(attempt.request));
  }

  onFrame(connId: ConnectionId, frame: Uint8Array): void {
    const attempt = this.#attempts.get(connId);
    if (attempt === undefined) return;
    const padding = PROBE_PADDING.subarray(
      0,
      attempt.target === attempt.link.nodeId ? Infinity : 0,
    );
    const body = decodeStep(frame, attempt.hasSentProof ? padding.length : NONCE_BYTES);
    if (body === null) return this.#sockets.close(connId);
    if (attempt.hasSentProof) {
      this.#attempts.delete(connId);
      return attempt.onOpen(connId);
    }
    attempt.hasSentProof = true;
    const proof = tunnelProof(attempt.link.stallKey, attempt.request, body);
    this.#sockets.write(connId, encodeAuthFrame(FRAME_AUTH_STEP, Buffer.concat([proof, padding])));
  }

  /** Returns the node that was dialed if the handshake was incomplete. */
  onClosed(connId: ConnectionId): NodeId | undefined {
    const attempt = this.#attempts.get(connId);
    this.#attempts.delete(connId);
    return attempt?.link.nodeId;
  }
}
