/**
 * The RPC connections of a shard. Each peer link has one, so that forwarded traffic never delays
 * Raft messages. It is dialed by the same side as its link and closed with it. Shard thread.
 */
import type { ConnectionId, Sockets } from '../../native/sockets.js';
import type { PeerDialer } from './auth/authenticator.js';
import { FRAGMENT_BYTES_MAX, STREAM_HEADER_BYTES, type WriteBytes } from './credit-stream.js';
import { KEEPALIVE } from './peer-frame.js';
import type { PeerLink } from './peer-link.js';
import { RpcSession, type RpcSessionOptions } from './rpc-session.js';

const REDIAL_TICKS = 5;
const HANDSHAKE_TICKS_MAX = 40;
const KEEPALIVE_TICKS = 200;
/** Detects a connection that a firewall dropped while its link stayed up. */
const SILENT_TICKS_MAX = 3 * KEEPALIVE_TICKS;

export type RpcChannelsOptions = RpcSessionOptions & {
  readonly sockets: Sockets;
  readonly dialer: PeerDialer;
  readonly greetingFor: (link: PeerLink) => Uint8Array;
};

type Channel = {
  readonly link: PeerLink;
  readonly connId: ConnectionId;
  readonly session: RpcSession;
  readonly write: WriteBytes;
  /** On the dialing side, false until the peer's first credit arrives. */
  isEstablished: boolean;
  silentTicks: number;
};

export class RpcChannels {
  readonly #options: RpcChannelsOptions;
  readonly #byLink = new Map<PeerLink, Channel>();
  readonly #byConnection = new Map<ConnectionId, Channel>();
  #ticks = 0;

  constructor(options: RpcChannelsOptions) {
    this.#options = options;
  }

  /** Open calls on the busiest connection. */
  get openCalls(): number {
    return Math.max(0, ...Array.from(this.#byLink.values(), ({ session }) => session.openCalls));
  }

  owns(connId: ConnectionId): boolean {
    return this.#byConnection.has(connId);
  }

  sessionOf(link: PeerLink): RpcSession | null {
    const channel = this.#byLink.get(link);
    return channel?.isEstablished ? channel.session : null;
  }

  maybeDial(link: PeerLink): void {
    if (link.dialed === null || !link.hasChannels || this.#byLink.has(link)) return;
    this.#add(link, this.#options.dialer.connect(link, 'rpc'), false);
  }

  accept(link: PeerLink, connId: ConnectionId): void {
    this.close(link);
    this.#add(link, connId, true);
    this.#limitFrames(connId);
    this.#options.wantFlush();
  }

  onOpened(dialId: ConnectionId, connId: ConnectionId): void {
    const link = this.#byConnection.get(dialId)?.link;
    if (link === undefined) return;
    this.#byConnection.delete(dialId);
    this.#add(link, connId, false);
    this.#limitFrames(connId);
    this.#options.sockets.write(connId, this.#options.greetingFor(link));
  }

  onFrame(connId: ConnectionId, frame: Uint8Array): void {
    const channel = this.#byConnection.get(connId);
    if (channel === undefined) return;
    channel.isEstablished = true;
    channel.silentTicks = 0;
    channel.session.onFrame(frame);
  }

  onClosed(connId: ConnectionId): void {
    const channel = this.#byConnection.get(connId);
    if (channel === undefined) return;
    this.#byLink.delete(channel.link);
    this.#byConnection.delete(connId);
    channel.session.close();
  }

  flush(): void {
    for (const { link, session, write, isEstablished } of this.#byLink.values()) {
      if (session.isClosed) this.close(link);
      else if (isEstablished) session.flush(write);
    }
  }

  tick(links: Iterable<PeerLink>): void {
    this.#ticks++;
    for (const channel of this.#byLink.values()) {
      channel.session.expireCalls();
      const ticksMax = channel.isEstablished ? SILENT_TICKS_MAX : HANDSHAKE_TICKS_MAX;
      if (++channel.silentTicks > ticksMax) this.close(channel.link);
      else if (channel.isEstablished && this.#ticks % KEEPALIVE_TICKS === 0)
        channel.write(KEEPALIVE);
    }
    if (this.#ticks % REDIAL_TICKS === 0) for (const link of links) this.maybeDial(link);
  }

  close(link: PeerLink): void {
    const connId = this.#byLink.get(link)?.connId;
    if (connId === undefined) return;
    this.onClosed(connId);
    this.#options.dialer.close(connId);
  }

  #limitFrames(connId: ConnectionId): void {
    this.#options.sockets.setFrameBytesMax(connId, STREAM_HEADER_BYTES + FRAGMENT_BYTES_MAX);
  }

  #add(link: PeerLink, connId: ConnectionId, isEstablished: boolean): void {
    const session = new RpcSession(this.#options);
    const write: WriteBytes = (bytes) => this.#options.sockets.write(connId, bytes);
    const channel = { link, connId, session, write, isEstablished, silentTicks: 0 };
    this.#byLink.set(link, channel);
    this.#byConnection.set(connId, channel);
  }
}
