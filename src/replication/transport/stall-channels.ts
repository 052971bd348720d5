/**
 * Distinguishes a blocked thread from a dead one. Each peer link has an extra connection, on which
 * a native thread sends stall notices while the link's own thread is blocked. The link cannot carry
 * them, because it may be blocked in the middle of a frame.
 *
 * A channel is dialed by the same side as its link, is closed with it, and affects liveness only.
 * Runs on the thread that owns the links.
 */
import type { ConnectionId, Sockets } from '../../native/sockets.js';
import type { StallBeacon } from '../../native/stall-beacon.js';
import type { PeerDialer } from './auth/authenticator.js';
import { FRAME_STALL, HELLO_BYTES_MAX, KEEPALIVE } from './peer-frame.js';
import type { PeerLink } from './peer-link.js';
import { tryDetach } from './try-detach.js';

/** Keeps an idle channel in the tables of NAT gateways and firewalls. */
const KEEPALIVE_TICKS = 200;
const REDIAL_TICKS = 20;

export type StallChannelsOptions = {
  readonly sockets: Sockets;
  readonly dialer: PeerDialer;
  readonly beacon: StallBeacon;
  readonly greetingFor: (link: PeerLink) => Uint8Array;
  readonly onNotice: (link: PeerLink) => void;
};

type Channel = {
  readonly link: PeerLink;
  readonly connId: ConnectionId;
  /** Null while connecting. */
  readonly beaconKey: number | null;
};

export class StallChannels {
  readonly #options: StallChannelsOptions;
  readonly #byLink = new Map<PeerLink, Channel>();
  readonly #byConnection = new Map<ConnectionId, Channel>();
  #ticks = 0;
  /** The beacon's reports from the last two ticks, which may fall in one loop iteration. */
  readonly #silencesMs = [0, 0];

  constructor(options: StallChannelsOptions) {
    this.#options = options;
  }

  owns(connId: ConnectionId): boolean {
    return this.#byConnection.has(connId);
  }

  /** Whether the peer of this link gets stall notices. */
  covers(link: PeerLink): boolean {
    return typeof this.#byLink.get(link)?.beaconKey === 'number';
  }

  /** The longest time since the previous iteration began in which not even the beacon ran. */
  recentSilenceMs(): number {
    return Math.max(this.#options.beacon.touch(), ...this.#silencesMs);
  }

  maybeDial(link: PeerLink): void {
    if (link.dialed === null || !link.hasChannels) return;
    if (this.covers(link)) return;
    this.close(link);
    const connId = this.#options.dialer.connect(link, 'stall');
    this.#add({ link, connId, beaconKey: null });
  }

  /** Takes a connection that the peer of `link` dialed. */
  accept(link: PeerLink, connId: ConnectionId): void {
    this.close(link);
    this.#share(link, connId);
  }

  onOpened(connId: ConnectionId): void {
    const channel = this.#byConnection.get(connId);
    if (channel === undefined) return;
    const { sockets, greetingFor } = this.#options;
    this.#remove(channel);
    const shared = this.#share(channel.link, connId);
    if (shared === null) return;
    // The channel is never encrypted, and its key has already identified the link.
    sockets.write(shared, channel.link.stallKey === null ? greetingFor(channel.link) : KEEPALIVE);
  }

  onFrame(connId: ConnectionId, kind: number | undefined): void {
    const channel = this.#byConnection.get(connId);
    if (channel !== undefined && kind === FRAME_STALL) this.#options.onNotice(channel.link);
  }

  onClosed(connId: ConnectionId): void {
    const channel = this.#byConnection.get(connId);
    if (channel !== undefined) this.#remove(channel);
  }

  tick(links: Iterable<PeerLink>): void {
    const { beacon, sockets } = this.#options;
    this.#silencesMs[this.#ticks % 2] = beacon.touch();
    this.#ticks++;
    if (this.#ticks % REDIAL_TICKS === 0) for (const link of links) this.maybeDial(link);
    if (this.#ticks % KEEPALIVE_TICKS !== 0) return;
    for (const { connId, beaconKey } of this.#byLink.values()) {
      if (beaconKey !== null) sockets.write(connId, KEEPALIVE);
    }
  }

  close(link: PeerLink): void {
    const channel = this.#byLink.get(link);
    if (channel === undefined) return;
    this.#remove(channel);
    this.#options.dialer.close(channel.connId);
  }

  /** Gives the beacon a duplicate of the socket. Returns the connection's new id, or null. */
  #share(link: PeerLink, oldId: ConnectionId): ConnectionId | null {
    const { sockets, beacon } = this.#options;
    const detached = tryDetach(sockets, oldId);
    if (detached === null) return null;
    const beaconKey = beacon.add(detached.fd);
    const connId = sockets.adopt(detached.fd, detached.leftover);
    if (beaconKey === null) {
      sockets.close(connId);
      return null;
    }
    sockets.setFrameBytesMax(connId, HELLO_BYTES_MAX);
    this.#add({ link, connId, beaconKey });
    return connId;
  }

  #add(channel: Channel): void {
    this.#byLink.set(channel.link, channel);
    this.#byConnection.set(channel.connId, channel);
  }

  #remove({ link, connId, beaconKey }: Channel): void {
    this.#byLink.delete(link);
    this.#byConnection.delete(connId);
    if (beaconKey !== null) this.#options.beacon.remove(beaconKey);
  }
}
