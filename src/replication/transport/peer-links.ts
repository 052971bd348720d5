/**
 * The peer links of one thread. There is at most one link to each shard of another node, and the
 * node with the higher id dials and redials it. Once a new connection is accepted, nothing more is
 * delivered from the old one. A closed socket is reported immediately, which is how a killed leader
 * is detected. A link whose direct route is cut runs through a third node (relay/relays.ts).
 */
import { assert } from '../../base/assert.js';
import { type PartitionKey, METADATA_GROUP } from '../../base/partition-key.js';
import { shardStride, shardOf } from '../../base/hash.js';
import type { DirectoryId, NodeId } from '../../base/units.js';
import type { LogRange } from '../../log/log-types.js';
import type { ConnectionId } from '../../native/sockets.js';
import type { RaftMessage } from '../../raft/messages.js';
import type { Opening } from './auth/auth-frames.js';
import { Authenticator } from './auth/authenticator.js';
import type { PeerAddress, PeerLinksOptions } from './link-ports.js';
import {
  type LinkHeartbeat,
  decodeHeartbeat,
  decodeFrame,
  encodeGreeting,
  encodeRefusal,
  encodeWelcome,
  FRAME_REFUSAL,
  FRAME_TURN,
  FRAME_WELCOME,
  type Greeting,
  isOtherCluster,
  MAIN_SHARD,
  type PeerHello,
  refusalOf,
  type RefusalReason,
  toHello,
  toRefusal,
} from './peer-frame.js';
import { type DialAddress, type LinkState, linkKey, PeerLink } from './peer-link.js';
import { readTurn, type TurnFrame } from './peer-turn.js';
import { commonVersion } from './peer-version.js';
import type { PeerTransport } from '../replica-ports.js';
import { Relays, type RelayStatus } from './relay/relays.js';
import { RpcChannels } from './rpc-channels.js';
import type { RpcSession } from './rpc-session.js';
import { StallChannels } from './stall-channels.js';

/** The metadata group, the only one on a main thread, never quiesces. */
const NO_GROUPS: LinkHeartbeat = { groups: 0, sum: 0, isLost: false };

export type LinkStatus = {
  readonly nodeId: NodeId;
  readonly shard: number;
  readonly state: LinkState;
  readonly refusal: RefusalReason | null;
  readonly peer: PeerHello | null;
  /** The negotiated protocol version. Valid while the link is up. */
  readonly version: number;
};

export class PeerLinks implements PeerTransport {
  readonly #options: PeerLinksOptions;
  #self: PeerHello;
  readonly #peers = new Map<NodeId, PeerAddress>();
  readonly #links = new Map<string, PeerLink>();
  /** Caches {@link #links} by node and shard, which spares each message a string key. */
  readonly #routes = new Map<NodeId, (PeerLink | undefined)[]>();
  readonly #byConnection = new Map<ConnectionId, PeerLink>();
  readonly #authenticator: Authenticator;
  readonly #relays: Relays;
  readonly #stalls: StallChannels | undefined;
  readonly #rpc: RpcChannels | undefined;
  #lostDirectories: ReadonlySet<DirectoryId> = new Set();
  #isClosed = false;

  constructor(options: PeerLinksOptions) {
    this.#options = options;
    this.#self = options.self;
    const { sockets, beacon, handler, rpc, security } = options;
    this.#relays = new Relays({
      ...options,
      links: this.#links,
      endpointOf: (nodeId) => {
        const configured = this.#peers.get(nodeId);
        return configured?.host ? configured : options.registeredEndpoint?.(nodeId);
      },
      onOpened: (connId) => this.onOpened(connId),
      reroute: (link, reason, direct) => {
        this.#drop(link, reason);
        this.#dial(link, direct);
      },
    });
    this.#authenticator = new Authenticator({
      sockets,
      security,
      connect: (link) => this.#relays.connect(link),
      self: () => this.#self,
      linkFrom: (nodeId, shard) => this.#links.get(linkKey(nodeId, shard)),
      onDialed: (dialId, connId) => this.#onDialed(dialId, connId),
      onDialFailed: (dialId, reason) => this.onClosed(dialId, reason),
      onGreeting: (connId, greeting, stallKey) => this.#onGreeting(connId, greeting, stallKey),
      onRefused: ({ nodeId }, reason) => handler.onRefused?.(nodeId, reason),
      onStallChannel: (link, connId) =>
        this.#stalls === undefined ? sockets.close(connId) : this.#stalls.accept(link, connId),
    });
    this.#rpc =
      rpc &&
      new RpcChannels({
        ...rpc,
        sockets,
        dialer: this.#authenticator,
        wantFlush: options.wantTurn,
        greetingFor: (link) => encodeGreeting({ ...this.#greetingFor(link), channel: 'rpc' }),
      });
    if (beacon === undefined) return;
    this.#stalls = new StallChannels({
      sockets,
      dialer: this.#authenticator,
      beacon,
      greetingFor: (link) => encodeGreeting({ ...this.#greetingFor(link), channel: 'stall' }),
      onNotice: (link) => {
        if (link.detector.excuseStall()) handler.onPeerStalled?.(link.nodeId, link.shard);
      },
    });
  }

  /** From now on, closes and refuses links to other clusters. */
  setClusterId(clusterId: string): void {
    this.#self = { ...this.#self, clusterId };
    for (const link of this.#links.values()) {
      if (link.peer === null || !isOtherCluster(link.peer.clusterId, clusterId)) continue;
      link.refusal = 'other-cluster';
      this.#drop(link, 'another cluster');
    }
  }

  /** Closes and refuses links to peers that run on these directories. */
  setLostDirectories(ids: readonly DirectoryId[]): void {
    this.#lostDirectories = new Set(ids);
    for (const link of this.#links.values()) {
      if (link.peer !== null && ids.includes(link.peer.directoryId)) this.#refuseLost(link);
    }
  }

  /** Links to nodes that are not listed are closed. */
  setPeers(peers: readonly PeerAddress[]): void {
    this.#peers.clear();
    for (const peer of peers) {
      if (peer.nodeId !== this.#self.nodeId) this.#peers.set(peer.nodeId, peer);
    }
    for (const peer of this.#peers.values()) this.#ensureLinks(peer);
    for (const link of this.#links.values()) {
      if (this.#peers.has(link.nodeId)) continue;
      this.#drop(link, 'no longer a peer');
      this.#remove(link);
    }
  }

  send(
    to: NodeId,
    group: PartitionKey,
    message: RaftMessage,
    ranges: readonly LogRange[],
  ): boolean {
    const link = this.#linkFor(to, group);
    if (link === undefined || link.peer === null) return false;
    // The node runs on a different directory than the voter, so it has not been admitted.
    if (link.peer.directoryId !== message.to.directoryId) return false;
    const { sockets, tuning } = this.#options;
    return link.queueRaft(sockets, tuning.outboundBytesMax, group, message, ranges);
  }

  /**
   * Sends any plain value. `bytes` is the approximate size of a large one. Returns false if the
   * link is down or full.
   */
  sendControl(to: NodeId, message: unknown, bytes = 0): boolean {
    const { sockets, tuning, wantTurn } = this.#options;
    const main = this.#links.get(linkKey(to, MAIN_SHARD));
    const isQueued = main?.queueControl(sockets, tuning.outboundBytesMax, message, bytes) ?? false;
    // A call from another thread arrives outside a socket iteration and must not wait for a tick.
    if (isQueued) wantTurn();
    return isQueued;
  }

  /** The version of the link that {@link sendControl} uses. Valid while that link is up. */
  controlVersion(nodeId: NodeId): number {
    return this.#links.get(linkKey(nodeId, MAIN_SHARD))?.version ?? 0;
  }

  rpcSession(nodeId: NodeId, key: PartitionKey): RpcSession | 'legacy' | 'unavailable' {
    const link = this.#linkFor(nodeId, key);
    if (link?.state !== 'up') return 'unavailable';
    return link.hasChannels ? (this.#rpc?.sessionOf(link) ?? 'unavailable') : 'legacy';
  }

  get openRpcCalls(): number {
    return this.#rpc?.openCalls ?? 0;
  }

  isUp(nodeId: NodeId): boolean {
    return this.linked().has(nodeId);
  }

  /** Whether every link is up. */
  get isFullyConnected(): boolean {
    return [...this.#links.values()].every(({ state }) => state === 'up');
  }

  /** The nodes with at least one link up. */
  linked(): ReadonlySet<NodeId> {
    const up = [...this.#links.values()].filter(({ state }) => state === 'up');
    return new Set(up.map(({ nodeId }) => nodeId));
  }

  /** Whether the partition's link to the node is up and not suspected. */
  isLive(nodeId: NodeId, group: PartitionKey): boolean {
    return this.#linkFor(nodeId, group)?.isLive ?? false;
  }

  /**
   * Whether every linked peer was sent stall notices throughout the pause that has just ended, and
   * so had no reason to elect another leader. False if the whole process was paused.
   */
  wasStallAnnounced(pauseMs: number, tickMs: number): boolean {
    const stalls = this.#stalls;
    const { stallTicksMax, suspectTicks } = this.#options.tuning.failureDetector;
    if (stalls === undefined || pauseMs >= stallTicksMax * tickMs) return false;
    if (stalls.recentSilenceMs() >= suspectTicks * tickMs) return false;
    const up = [...this.#links.values()].filter(({ state }) => state === 'up');
    return up.every((link) => stalls.covers(link));
  }

  /** The shard that owns the partition on another node. */
  shardAt(nodeId: NodeId, { topicId, partition }: PartitionKey): number {
    return shardOf(topicId, partition, Math.max(1, this.#peers.get(nodeId)?.shards ?? 1));
  }

  status(): LinkStatus[] {
    return [...this.#links.values()].map((link) => {
      const { nodeId, shard, state, refusal, peer, version } = link;
      return { nodeId, shard, state, refusal, peer, version };
    });
  }

  relayStatus(): RelayStatus {
    return this.#relays.status();
  }

  /**
   * Sends what this loop iteration queued. Call it before closing files that queued ranges refer
   * to.
   */
  flush(): void {
    for (const link of this.#byConnection.values()) link.flush(this.#options.sockets);
    this.#rpc?.flush();
    this.#relays.flush();
  }

  owns(connId: ConnectionId): boolean {
    return (
      this.#byConnection.has(connId) ||
      this.#relays.owns(connId) ||
      this.#rpc?.owns(connId) ||
      this.#stalls?.owns(connId) === true
    );
  }

  /** Takes over a connection whose first frame was read by another thread. */
  adopt(fd: number, opening: Opening, leftover?: Uint8Array): void {
    this.accept(this.#options.sockets.adopt(fd, leftover), opening);
  }

  /** Takes a connection that the peer listener has admitted. */
  accept(connId: ConnectionId, opening: Opening): void {
    if ('versions' in opening) this.#onGreeting(connId, opening, null);
    else if (this.#isClosed) this.#options.sockets.close(connId);
    else if ('target' in opening) this.#relays.accept(connId, opening);
    else this.#authenticator.accept(connId, opening);
  }

  #onGreeting(connId: ConnectionId, greeting: Greeting, stallKey: Uint8Array | null): void {
    const { sockets, tuning } = this.#options;
    const reason = this.#isClosed ? 'closing' : this.#refusalOf(greeting);
    if (reason !== null) {
      sockets.write(connId, encodeRefusal({ reason, shards: this.#self.shards }));
      sockets.close(connId);
      return;
    }
    if (greeting.channel !== undefined) return this.#acceptChannel(connId, greeting);
    const link = this.#link(greeting.nodeId, greeting.shard);
    this.#drop(link, 'a newer connection');
    sockets.setFrameBytesMax(connId, tuning.frameBytesMax);
    sockets.write(connId, encodeWelcome(this.#self));
    link.connId = connId;
    link.via = greeting.via ?? null;
    link.stallKey = stallKey;
    this.#byConnection.set(connId, link);
    this.#welcome(link, greeting);
  }

  onOpened(connId: ConnectionId): void {
    if (this.#relays.owns(connId)) this.#relays.onOpened(connId);
    else if (this.#authenticator.owns(connId)) this.#authenticator.onOpened(connId);
    else this.#onDialed(connId, connId);
  }

  #onDialed(dialId: ConnectionId, connId: ConnectionId): void {
    if (this.#rpc?.owns(dialId)) return this.#rpc.onOpened(dialId, connId);
    const link = this.#byConnection.get(dialId);
    if (link === undefined) return this.#stalls?.onOpened(connId);
    assert(link.state === 'connecting', 'a dialed connection opens once', { state: link.state });
    const { sockets, tuning } = this.#options;
    this.#byConnection.delete(dialId);
    this.#byConnection.set(connId, link);
    link.connId = connId;
    link.state = 'greeting';
    link.handshakeTicks = 0;
    sockets.setFrameBytesMax(connId, tuning.frameBytesMax);
    const { via } = link;
    sockets.write(
      connId,
      encodeGreeting({ ...this.#greetingFor(link), ...(via !== null && { via }) }),
    );
  }

  onFrame(connId: ConnectionId, bytes: Uint8Array, start: number, length: number): void {
    if (this.#relays.owns(connId)) {
      return this.#relays.onFrame(connId, bytes.subarray(start, start + length));
    }
    if (this.#authenticator.owns(connId)) {
      return this.#authenticator.onFrame(connId, bytes.subarray(start, start + length));
    }
    const link = this.#byConnection.get(connId);
    if (link === undefined) {
      this.#rpc?.onFrame(connId, bytes.subarray(start, start + length));
      this.#stalls?.onFrame(connId, bytes[start]);
      return;
    }
    link.detector.onReceived();
    const heartbeat = link.state === 'up' ? decodeHeartbeat(bytes, start, length) : null;
    if (heartbeat !== null)
      return this.#options.handler.onHeartbeat?.(link.nodeId, link.shard, heartbeat);
    // The dialing side can refuse too, after it has read our welcome.
    if (link.state === 'greeting' || bytes[start] === FRAME_REFUSAL) {
      const frame = decodeFrame(bytes, start, length);
      if (frame === null) this.#drop(link, 'malformed frame');
      else this.#onHandshakeResponse(link, frame.kind, frame.value);
      return;
    }
    const isTurn = bytes[start] === FRAME_TURN;
    if (!isTurn && this.#relays.onLinkFrame(link, bytes.subarray(start, start + length))) return;
    const fault = isTurn ? this.#onTurn(link, { bytes, start, length }) : 'unexpected frame';
    if (fault !== null) this.#drop(link, fault);
  }

  onClosed(connId: ConnectionId, reason: string): void {
    this.#relays.onClosed(connId);
    if (this.#authenticator.owns(connId)) return this.#authenticator.onClosed(connId, reason);
    const link = this.#byConnection.get(connId);
    if (link !== undefined && link.state !== 'up') link.route.onDialFailed(link.via, false);
    if (link !== undefined) return this.#onDisconnected(link, reason);
    this.#rpc?.onClosed(connId);
    this.#stalls?.onClosed(connId);
  }

  onDrained(connId: ConnectionId): void {
    const link = this.#byConnection.get(connId);
    if (link !== undefined) this.#maybeReady(link);
  }

  /** Dials, sends heartbeats and closes silent links. */
  tick(): void {
    this.#authenticator.tick();
    this.#relays.tick();
    this.#stalls?.tick(this.#links.values());
    this.#rpc?.tick(this.#links.values());
    for (const link of [...this.#links.values()]) {
      if (link.state === 'idle') this.#maybeDial(link);
      else if (link.state === 'up') this.#tickUp(link);
      else if (++link.handshakeTicks > this.#options.tuning.handshakeTicksMax) {
        link.route.onDialFailed(link.via, true);
        this.#drop(link, 'silent');
      }
    }
  }

  #tickUp(link: PeerLink): void {
    const { sockets, handler } = this.#options;
    link.notePartialFrame(sockets);
    switch (link.detector.tick()) {
      case 'close':
        return this.#drop(link, 'silent');
      case 'suspect':
        handler.onLinkSilent(link.nodeId, link.detector.silentTicks);
        break;
      case 'beat':
        link.heartbeat(sockets, handler.heartbeatFor?.(link.nodeId, link.shard) ?? NO_GROUPS);
        break;
      case 'none':
    }
    this.#maybeReady(link);
  }

  close(): void {
    if (this.#isClosed) return;
    this.flush();
    this.#isClosed = true;
    for (const link of [...this.#byConnection.values()]) this.#drop(link, 'closed here');
    this.#relays.close();
    this.#links.clear();
    this.#routes.clear();
    this.#options.beacon?.close();
  }

  #greetingFor(link: PeerLink): Greeting {
    return { ...this.#self, toNode: link.nodeId, toShard: link.shard };
  }

  #acceptChannel(connId: ConnectionId, { nodeId, shard, incarnation, channel }: Greeting): void {
    const link = this.#links.get(linkKey(nodeId, shard));
    const isCurrent = link?.peer?.incarnation === incarnation;
    const channels = channel === 'rpc' ? this.#rpc : this.#stalls;
    if (isCurrent && channels !== undefined) channels.accept(link, connId);
    else this.#options.sockets.close(connId);
  }

  /** The higher node id dials. Only shards that can own the same partition are linked. */
  #ensureLinks(peer: PeerAddress): void {
    const { nodeId, shard, shards } = this.#self;
    if (shard === MAIN_SHARD) return void this.#link(peer.nodeId, MAIN_SHARD);
    if (nodeId < peer.nodeId) return;
    const common = shardStride(shards, peer.shards);
    for (let other = shard % common; other < peer.shards; other += common) {
      this.#link(peer.nodeId, other);
    }
  }

  #maybeDial(link: PeerLink): void {
    if (this.#self.nodeId > link.nodeId && --link.waitTicks <= 0) this.#dial(link);
  }

  #dial(link: PeerLink, direct?: DialAddress): void {
    const { tuning, random, resolver } = this.#options;
    const peer = this.#peers.get(link.nodeId);
    if (peer === undefined || this.#isClosed) return;
    if (link.shard >= peer.shards) {
      this.#remove(link);
      return;
    }
    link.attempts++;
    const pause = Math.min(tuning.redialTicksMax, 2 ** Math.min(link.attempts, 10));
    link.waitTicks = random.int(1, pause + 1);
    const address = direct?.address ?? resolver.addressOf(peer.host, link.attempts);
    link.via = this.#relays.chooseRoute(link);
    if (address === null && link.via === null) return link.route.onDialFailed(null, false);
    link.state = 'connecting';
    link.handshakeTicks = 0;
    link.dialed = { address: address ?? peer.host, port: peer.port };
    link.connId = this.#authenticator.connect(link);
    this.#byConnection.set(link.connId, link);
  }

  #onHandshakeResponse(link: PeerLink, kind: number, value: unknown): void {
    if (kind === FRAME_REFUSAL) {
      const { reason, shards } = toRefusal(value);
      this.#onRefused(link, reason, shards);
      return;
    }
    const hello = kind === FRAME_WELCOME ? toHello(value) : 'not-a-peer';
    if (typeof hello === 'string') {
      this.#onRefused(link, hello, 0);
      return;
    }
    const isRight = hello.nodeId === link.nodeId && hello.shard === link.shard;
    if (!isRight) return this.#onRefused(link, 'other-node', 0);
    if (commonVersion(hello.versions, this.#self.versions) === null) {
      return this.#onRefused(link, 'other-version', 0);
    }
    if (isOtherCluster(hello.clusterId, this.#self.clusterId)) {
      return this.#onRefused(link, 'other-cluster', 0);
    }
    if (this.#lostDirectories.has(hello.directoryId)) return this.#refuseLost(link);
    this.#welcome(link, hello);
  }

  #refuseLost(link: PeerLink): void {
    const refusal = encodeRefusal({ reason: 'lost-directory', shards: this.#self.shards });
    this.#options.sockets.write(link.connId, refusal);
    this.#drop(link, 'its directory was declared lost');
  }

  #onRefused(link: PeerLink, reason: RefusalReason, shards: number): void {
    const isNew = link.refusal !== reason;
    link.refusal = reason;
    this.#drop(link, `refused: ${reason}`);
    if (reason === 'no-such-shard' && shards > 0) this.#noteShards(link.nodeId, shards);
    if (reason === 'authentication-required') this.#authenticator.onAuthenticationRequired(link);
    else if (isNew) this.#options.handler.onRefused?.(link.nodeId, reason);
  }

  #welcome(link: PeerLink, peer: PeerHello): void {
    const { versions, clusterId, nodeId, directoryId, incarnation, shard, shards } = peer;
    const version = commonVersion(versions, this.#self.versions);
    assert(version !== null, 'an accepted peer has a common version', versions);
    link.version = version;
    link.peer = { versions, clusterId, nodeId, directoryId, incarnation, shard, shards };
    link.state = 'up';
    link.refusal = null;
    link.attempts = 0;
    link.detector.reset();
    this.#stalls?.maybeDial(link);
    this.#rpc?.maybeDial(link);
    this.#noteShards(nodeId, shards);
    this.#logRoute(link);
    this.#options.handler.onLinkUp(nodeId, link.peer);
  }

  #logRoute(link: PeerLink): void {
    const { logger } = this.#options;
    const { nodeId: peer, via, wasRelayed } = link;
    if (via !== null) logger.warn({ peer, via }, 'no direct route to the peer: relaying the link');
    else if (wasRelayed) logger.info({ peer }, 'the link is direct again');
    link.wasRelayed = via !== null;
  }

  /**
   * Handles a node that restarted with a different shard count or joined later. A node that is
   * unknown here has dialed in, so its address is not needed.
   */
  #noteShards(nodeId: NodeId, shards: number): void {
    const known = this.#peers.get(nodeId) ?? { nodeId, host: '', port: 0, shards: 0 };
    if (known.shards === shards) return;
    const peer = { ...known, shards };
    this.#peers.set(nodeId, peer);
    this.#ensureLinks(peer);
  }

  #onTurn(link: PeerLink, turn: TurnFrame): string | null {
    const { peer, version, aliases } = link;
    assert(peer !== null, 'a link that is up knows its peer');
    // A handler may close or replace the connection in the middle of the frame.
    const isCurrent = (): boolean => link.peer === peer;
    const ends = { peer, self: this.#self, version, aliases };
    return readTurn(turn, ends, this.#options.handler, isCurrent);
  }

  #maybeReady(link: PeerLink): void {
    const { sockets, tuning, handler } = this.#options;
    if (!link.isWritableAgain(sockets, tuning.outboundBytesMax)) return;
    link.hasRefused = false;
    handler.onLinkReady(link.nodeId);
  }

  #refusalOf(greeting: Greeting): RefusalReason | null {
    const reason = refusalOf(greeting, this.#self);
    if (reason !== null) return reason;
    if (this.#lostDirectories.has(greeting.directoryId)) return 'lost-directory';
    if (greeting.toShard !== this.#self.shard) return 'no-such-shard';
    // If both sides dialed, their connections would keep replacing each other.
    if (greeting.nodeId < this.#self.nodeId) return 'other-node';
    return this.#isDuplicateProcess(greeting) ? 'copied-directory' : null;
  }

  /**
   * Detects a second process with the identity of a live peer, which could vote twice. After a real
   * restart, the old link is closed or silent.
   */
  #isDuplicateProcess({ nodeId, shard, incarnation }: Greeting): boolean {
    const link = this.#links.get(linkKey(nodeId, shard));
    return link?.isLive === true && link.peer?.incarnation !== incarnation;
  }

  #linkFor(nodeId: NodeId, group: PartitionKey): PeerLink | undefined {
    if (this.#self.shard === MAIN_SHARD) return this.#links.get(linkKey(nodeId, MAIN_SHARD));
    assert(group.topicId !== METADATA_GROUP.topicId, 'the metadata group uses main thread links');
    const shards = this.#peers.get(nodeId)?.shards ?? 0;
    if (shards === 0) return undefined;
    const shard = shardOf(group.topicId, group.partition, shards);
    let route = this.#routes.get(nodeId);
    if (route === undefined) {
      route = [];
      this.#routes.set(nodeId, route);
    }
    route[shard] ??= this.#links.get(linkKey(nodeId, shard));
    return route[shard];
  }

  #remove(link: PeerLink): void {
    this.#links.delete(link.key);
    this.#routes.delete(link.nodeId);
  }

  #link(nodeId: NodeId, shard: number): PeerLink {
    const key = linkKey(nodeId, shard);
    const link =
      this.#links.get(key) ?? new PeerLink(nodeId, shard, this.#options.tuning.failureDetector);
    this.#links.set(key, link);
    return link;
  }

  /** Closes a link's connection from this side. */
  #drop(link: PeerLink, reason: string): void {
    if (link.connId < 0) return;
    const { connId } = link;
    this.#onDisconnected(link, reason);
    this.#authenticator.close(connId);
  }

  #onDisconnected(link: PeerLink, reason: string): void {
    const wasUp = link.state === 'up';
    const { silentTicks } = link.detector;
    this.#byConnection.delete(link.connId);
    this.#stalls?.close(link);
    link.reset();
    this.#rpc?.close(link);
    if (!wasUp) return;
    link.waitTicks = 1;
    // The replies arrive before the redial, so that its failure already counts against the route.
    if (link.dialed !== null && !this.#isClosed) this.#relays.query(link);
    this.#options.handler.onLinkDown(link.nodeId, reason, silentTicks);
  }
}
