/**
 * The relay's side of tunnels. It authenticates a request by the key of the requester's link,
 * connects to the target's peer port, and copies bytes both ways without reading them. The two ends
 * authenticate each other, and run TLS, through the tunnel. A request names a node, never an
 * address, so a tunnel can only lead to a peer that this thread has a direct link to.
 *
 *     requested ──proof──▶ connecting ──target accepts──▶ open ──either side closes, or idle──▶ ✕
 */
import { randomBytes, timingSafeEqual } from 'node:crypto';
import type { NodeId } from '../../../base/units.js';
import type { ConnectionId, Sockets } from '../../../native/sockets.js';
import type { Logger } from '../../../observability/logger.js';
import { encodeAuthFrame, NONCE_BYTES, type TunnelRequest } from '../auth/auth-frames.js';
import { FRAME_AUTH_STEP, HELLO_BYTES_MAX } from '../peer-frame.js';
import type { DialAddress, PeerLink } from '../peer-link.js';
import { PendingConnections } from '../pending-connections.js';
import { tryDetach } from '../try-detach.js';
import { decodeStep, PROBE_PADDING, PROOF_BYTES, tunnelProof } from './relay-frames.js';

/** Per thread. A relayed link takes three: itself, its RPC channel and its stall channel. */
export const TUNNELS_MAX = 256;
/** Per direction. Above this the source is not read, so TCP slows the sender down. */
export const TUNNEL_BUFFER_BYTES = 1024 * 1024;
const HANDSHAKE_TICKS_MAX = 100;
/** Every peer connection has keepalives, so an idle tunnel has lost an end without a close. */
export const IDLE_TICKS_MAX = 600;

export type TunnelServerOptions = {
  readonly self: NodeId;
  readonly sockets: Sockets;
  readonly logger: Logger;
  readonly linkFrom: (nodeId: NodeId, shard: number) => PeerLink | undefined;
  /** Null unless this thread reaches the node directly. */
  readonly addressOf: (target: NodeId) => DialAddress | null;
  readonly onConnectFailed: (target: NodeId) => void;
};

type Tunnel = {
  readonly target: NodeId;
  readonly dialerId: ConnectionId;
  readonly targetId: ConnectionId;
  isOpen: boolean;
  idleTicks: number;
};

export class TunnelServer {
  readonly #options: TunnelServerOptions;
  readonly #requests = new Map<ConnectionId, { request: TunnelRequest; nonce: Uint8Array }>();
  readonly #pending = new PendingConnections(HANDSHAKE_TICKS_MAX, (id) => this.#close(id));
  /** By both of their connections. */
  readonly #tunnels = new Map<ConnectionId, Tunnel>();
  /** The connections that are not being read, and the ones that they wait for. */
  readonly #paused = new Map<ConnectionId, ConnectionId>();
  #hasReportedLimit = false;

  constructor(options: TunnelServerOptions) {
    this.#options = options;
  }

  get tunnelCount(): number {
    return this.#tunnels.size / 2;
  }

  owns(connId: ConnectionId): boolean {
    if (this.#tunnels.size + this.#requests.size === 0) return false;
    return this.#tunnels.has(connId) || this.#requests.has(connId);
  }

  accept(connId: ConnectionId, request: TunnelRequest): void {
    const { sockets } = this.#options;
    const nonce = randomBytes(NONCE_BYTES);
    this.#pending.add(connId, sockets.remoteAddress(connId));
    this.#requests.set(connId, { request, nonce });
    sockets.setFrameBytesMax(connId, HELLO_BYTES_MAX);
    sockets.write(connId, encodeAuthFrame(FRAME_AUTH_STEP, nonce));
  }

  onOpened(connId: ConnectionId): void {
    const tunnel = this.#tunnels.get(connId);
    if (tunnel === undefined) return;
    tunnel.isOpen = true;
    this.#options.sockets.write(tunnel.dialerId, encodeAuthFrame(FRAME_AUTH_STEP));
  }

  onFrame(connId: ConnectionId, bytes: Uint8Array): void {
    const tunnel = this.#tunnels.get(connId);
    if (tunnel === undefined) return this.#onProof(connId, bytes);
    if (!tunnel.isOpen) return this.#close(connId);
    const { sockets } = this.#options;
    const to = connId === tunnel.dialerId ? tunnel.targetId : tunnel.dialerId;
    tunnel.idleTicks = 0;
    sockets.write(to, bytes);
    if (sockets.outboundBytes(to) < TUNNEL_BUFFER_BYTES) return;
    this.#paused.set(connId, to);
    sockets.pauseReading(connId);
  }

  onClosed(connId: ConnectionId): void {
    const tunnel = this.#tunnels.get(connId);
    if (tunnel?.isOpen === false) this.#options.onConnectFailed(tunnel.target);
    this.#close(connId);
  }

  /** Polled, because the socket layer reports a drained queue only above its own, larger bound. */
  resumeDrained(): void {
    if (this.#paused.size === 0) return;
    const { sockets } = this.#options;
    for (const [from, to] of this.#paused) {
      if (sockets.outboundBytes(to) > TUNNEL_BUFFER_BYTES / 2) continue;
      this.#paused.delete(from);
      sockets.resumeReading(from);
    }
  }

  tick(): void {
    this.#pending.tick();
    this.resumeDrained();
    for (const [connId, tunnel] of this.#tunnels) {
      if (connId === tunnel.dialerId && ++tunnel.idleTicks > IDLE_TICKS_MAX) this.#close(connId);
    }
  }

  close(): void {
    for (const connId of [...this.#requests.keys(), ...this.#tunnels.keys()]) this.#close(connId);
  }

  #onProof(connId: ConnectionId, frame: Uint8Array): void {
    const { self, sockets, addressOf } = this.#options;
    const target = this.#authenticatedTarget(connId, frame);
    if (target === self) sockets.write(connId, encodeAuthFrame(FRAME_AUTH_STEP, PROBE_PADDING));
    const address = target === null || target === self ? null : addressOf(target);
    if (target === null || address === null || !this.#hasCapacity()) return this.#close(connId);
    this.#requests.delete(connId);
    this.#pending.delete(connId);
    const dialerId = this.#withoutFraming(connId);
    if (dialerId === null) return;
    const targetId = sockets.connect(address.address, address.port);
    sockets.setRaw(targetId);
    const tunnel = { target, dialerId, targetId, isOpen: false, idleTicks: 0 };
    this.#tunnels.set(dialerId, tunnel).set(targetId, tunnel);
  }

  #authenticatedTarget(connId: ConnectionId, frame: Uint8Array): NodeId | null {
    const pending = this.#requests.get(connId);
    const paddingBytes = pending?.request.target === this.#options.self ? PROBE_PADDING.length : 0;
    const proof = decodeStep(frame, PROOF_BYTES + paddingBytes)?.subarray(0, PROOF_BYTES);
    if (pending === undefined || proof === undefined) return null;
    const { request, nonce } = pending;
    const link = this.#options.linkFrom(request.nodeId, request.shard);
    if (link?.hasRelays !== true) return null;
    const isValid = timingSafeEqual(proof, tunnelProof(link.stallKey, request, nonce));
    return isValid ? request.target : null;
  }

  #hasCapacity(): boolean {
    const isFull = this.tunnelCount >= TUNNELS_MAX;
    if (isFull && !this.#hasReportedLimit) {
      this.#options.logger.warn({ limit: TUNNELS_MAX }, 'too many tunnels: refusing to relay more');
    }
    this.#hasReportedLimit = isFull;
    return !isFull;
  }

  /** Only a newly adopted connection can become raw. Returns its new id, or null if it closed. */
  #withoutFraming(connId: ConnectionId): ConnectionId | null {
    const { sockets } = this.#options;
    const detached = tryDetach(sockets, connId);
    if (detached === null) return null;
    const rawId = sockets.adopt(detached.fd, detached.leftover);
    sockets.setRaw(rawId);
    return rawId;
  }

  #close(connId: ConnectionId): void {
    const tunnel = this.#tunnels.get(connId);
    this.#requests.delete(connId);
    this.#pending.delete(connId);
    for (const id of tunnel === undefined ? [connId] : [tunnel.dialerId, tunnel.targetId]) {
      this.#tunnels.delete(id);
      this.#paused.delete(id);
      this.#options.sockets.close(id);
    }
  }
}
