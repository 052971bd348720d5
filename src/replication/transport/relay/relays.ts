/**
 * Keeps a link up while the network between its two nodes is cut, by tunnelling its connections
 * through a third node that has a direct link to both. Everything above a connection is unchanged,
 * including authentication, failure detection and flow control, and sees a change of route as a
 * reconnect. Nothing is sent while every link is direct and heard. Runs on the links' thread.
 */
import { assert } from '../../../base/assert.js';
import type { NodeId } from '../../../base/units.js';
import type { ConnectionId } from '../../../native/sockets.js';
import type { TunnelRequest } from '../auth/auth-frames.js';
import type { PeerEndpoint, PeerLinksOptions } from '../link-ports.js';
import { type DialAddress, linkKey, type PeerLink } from '../peer-link.js';
import { decodeReach, encodeReach } from './relay-frames.js';
import { PROBE_TICKS } from './route-selector.js';
import { TunnelDialer } from './tunnel-dialer.js';
import { TunnelServer } from './tunnel-server.js';

export type RelaysOptions = Pick<
  PeerLinksOptions,
  'self' | 'sockets' | 'resolver' | 'random' | 'logger'
> & {
  readonly links: ReadonlyMap<string, PeerLink>;
  readonly endpointOf: (nodeId: NodeId) => PeerEndpoint | undefined;
  /** A connection from `connect` has reached its peer through a tunnel. */
  readonly onOpened: (connId: ConnectionId) => void;
  /** Closes the link and dials at once. `direct` is an address that has passed the probes. */
  readonly reroute: (link: PeerLink, reason: string, direct?: DialAddress) => void;
};

/** A peer that is reached through the node `via`. */
export type RelayedLink = { readonly peer: NodeId; readonly via: NodeId };

export type RelayStatus = {
  /** One entry per relayed link of this thread. */
  readonly links: readonly RelayedLink[];
  /** The connections that this thread relays for other nodes. */
  readonly tunnels: number;
};

/** A direct link, and the address of its peer. */
type DirectRoute = { readonly link: PeerLink; readonly address: DialAddress };

export class Relays {
  readonly #options: RelaysOptions;
  readonly #dialer: TunnelDialer;
  readonly #server: TunnelServer;
  /** The way to each link's relay, which its channels take too. */
  readonly #chosen = new WeakMap<PeerLink, DirectRoute | null>();
  /** The probes that have not passed yet, by connection. */
  readonly #probes = new Map<ConnectionId, PeerLink>();
  /** Selects among the addresses of a node's host name. Changes after a failure. */
  readonly #addressIndexes = new Map<NodeId, number>();
  #ticks = 0;

  constructor(options: RelaysOptions) {
    const { self, sockets, logger, links } = options;
    this.#options = options;
    this.#dialer = new TunnelDialer(sockets, self);
    this.#server = new TunnelServer({
      self: self.nodeId,
      sockets,
      logger,
      linkFrom: (nodeId, shard) => links.get(linkKey(nodeId, shard)),
      addressOf: (target) => this.#directRouteTo(target)?.address ?? null,
      onConnectFailed: (target) => this.#changeAddress(target),
    });
  }

  status(): RelayStatus {
    const links = [...this.#options.links.values()].flatMap(({ state, nodeId: peer, via }) =>
      state === 'up' && via !== null ? [{ peer, via }] : [],
    );
    return { links, tunnels: this.#server.tunnelCount };
  }

  /** Whether `onOpened` and `onFrame` of this connection belong here. */
  owns(connId: ConnectionId): boolean {
    return this.#dialer.owns(connId) || this.#server.owns(connId);
  }

  /** Opens a connection to the link's peer on the link's route. */
  connect(link: PeerLink): ConnectionId {
    const { sockets, onOpened } = this.#options;
    assert(link.dialed !== null, 'only the dialing side connects');
    const relay = this.#chosen.get(link) ?? null;
    if (relay === null) return sockets.connect(link.dialed.address, link.dialed.port);
    return this.#dialer.connect({ ...relay, target: link.nodeId, onOpen: onOpened });
  }

  /** The relay for the link's next dial, or null for the direct route. */
  chooseRoute(link: PeerLink): NodeId | null {
    const via = link.route.startDial();
    const relay = via === null ? null : this.#directRouteTo(via);
    this.#chosen.set(link, relay);
    return relay === null ? null : via;
  }

  accept(connId: ConnectionId, request: TunnelRequest): void {
    this.#server.accept(connId, request);
  }

  onOpened(connId: ConnectionId): void {
    (this.#dialer.owns(connId) ? this.#dialer : this.#server).onOpened(connId);
  }

  onFrame(connId: ConnectionId, frame: Uint8Array): void {
    (this.#dialer.owns(connId) ? this.#dialer : this.#server).onFrame(connId, frame);
  }

  /** Takes every close. The owner of a dialed connection must be told too. */
  onClosed(connId: ConnectionId): void {
    if (this.#server.owns(connId)) return this.#server.onClosed(connId);
    const dialed = this.#dialer.onClosed(connId);
    if (dialed !== undefined) this.#changeAddress(dialed);
    this.#probes.get(connId)?.route.onProbe(false);
    this.#probes.delete(connId);
  }

  /** Handles a reachability query or reply. Returns false for any other frame. */
  onLinkFrame(from: PeerLink, frame: Uint8Array): boolean {
    const reach = from.hasRelays ? decodeReach(frame) : null;
    if (reach === null) return false;
    const { links, sockets } = this.#options;
    const link = links.get(linkKey(reach.nodeId, reach.shard));
    if (reach.isReply) {
      if (this.#directRouteTo(from.nodeId) !== null) link?.route.onReachable(from.nodeId);
    } else if ((link?.canRelay ?? true) && this.#directRouteTo(reach.nodeId) !== null) {
      // With unequal shard counts, this thread may only have links to other shards of that node.
      sockets.write(from.connId, encodeReach({ ...reach, isReply: true }));
    }
    return true;
  }

  /** Asks every other node whether it reaches the link's peer. */
  query({ nodeId, shard }: PeerLink): void {
    const asked = new Set([nodeId]);
    for (const link of this.#options.links.values()) {
      if (!link.canRelay || asked.has(link.nodeId)) continue;
      asked.add(link.nodeId);
      this.#options.sockets.write(link.connId, encodeReach({ isReply: false, nodeId, shard }));
    }
  }

  flush(): void {
    this.#server.resumeDrained();
  }

  tick(): void {
    const { self, links, sockets } = this.#options;
    const isProbeDue = ++this.#ticks % PROBE_TICKS === 0;
    this.#server.tick();
    if (isProbeDue) for (const connId of this.#probes.keys()) sockets.close(connId);
    for (const link of links.values()) {
      if (link.nodeId > self.nodeId) continue;
      if (link.isLive) link.route.tickHeard(link.via === null);
      else this.#tickUnheard(link);
      if (isProbeDue && link.hasRelays && link.via !== null) this.#probe(link);
    }
  }

  close(): void {
    this.#server.close();
    for (const connId of this.#probes.keys()) this.#options.sockets.close(connId);
  }

  #tickUnheard(link: PeerLink): void {
    const { route, state, via } = link;
    if (route.tickUnheard()) this.query(link);
    if (state === 'up' && route.isRouteSilent) {
      route.onAbandoned(via);
      this.#options.reroute(link, 'silent, but reachable through another node');
    } else if (state !== 'up' && state !== 'idle' && via === null && route.prefersRelay) {
      // This route is known to fail, so the dial would only run into its timeout.
      this.#options.reroute(link, 'reachable through another node');
    }
  }

  /** A connection that opens proves too little: a proxy may accept it and forward nothing. */
  #probe(link: PeerLink): void {
    const { sockets, reroute } = this.#options;
    const address = this.#resolve(link.nodeId);
    if (address === null) return;
    const onOpen = (connId: ConnectionId): void => {
      this.#probes.delete(connId);
      sockets.close(connId);
      const isRelayed = link.state === 'up' && link.via !== null;
      if (isRelayed && link.route.onProbe(true)) reroute(link, 'the direct route works', address);
    };
    this.#probes.set(this.#dialer.connect({ link, address, target: link.nodeId, onOpen }), link);
  }

  #directRouteTo(nodeId: NodeId): DirectRoute | null {
    for (const link of this.#options.links.values()) {
      if (link.nodeId !== nodeId || !link.canRelay) continue;
      const address = link.dialed ?? this.#resolve(nodeId);
      return address && { link, address };
    }
    return null;
  }

  #resolve(nodeId: NodeId): DialAddress | null {
    const { endpointOf, resolver } = this.#options;
    const endpoint = endpointOf(nodeId);
    if (endpoint === undefined) return null;
    const address = resolver.addressOf(endpoint.host, this.#addressIndexes.get(nodeId) ?? 0);
    return address === null ? null : { address, port: endpoint.port };
  }

  /** Random, because connections that fail together would step over the working address. */
  #changeAddress(nodeId: NodeId): void {
    this.#addressIndexes.set(nodeId, this.#options.random.int(0, 1024));
  }
}
