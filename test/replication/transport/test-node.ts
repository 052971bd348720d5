/** The peer transport of a node over real sockets, without a broker. */
import { Prng } from '#src/base/prng.js';
import { SocketLayer, type SocketLayerOptions, type Sockets } from '#src/native/sockets.js';
import type { RaftMessage } from '#src/raft/messages.js';
import { PeerListener } from '#src/replication/transport/peer-listener.js';
import { type PeerHello, STALL_NOTICE } from '#src/replication/transport/peer-frame.js';
import { silentLogger } from '#src/observability/logger.js';
import { HostResolver } from '#src/replication/transport/host-resolver.js';
import { DEFAULT_PEER_TUNING } from '#src/replication/transport/link-ports.js';
import { PeerLinks } from '#src/replication/transport/peer-links.js';
import { PEER_VERSIONS, type VersionRange } from '#src/replication/transport/peer-version.js';
import { StallBeacon } from '#src/native/stall-beacon.js';
import type { AuthFailure } from '#src/replication/transport/auth/auth-failures.js';
import type { PeerSecurity } from '#src/replication/transport/auth/peer-security.js';

const TICK_MS = 5;
const MiB = 1024 * 1024;

export const UNSECURED: PeerSecurity = {
  method: 'none',
  accepted: ['none'],
  secrets: [],
  hosts: new Map([1, 2].map((id) => [id, ['127.0.0.1']])),
  failures: { record: () => undefined },
};

export type NodeSecurity = Partial<PeerSecurity> & {
  readonly sockets?: (options: SocketLayerOptions) => Sockets;
};

/** A node with a peer listener and main thread links, on the event loop of the test. */
export class TestNode {
  readonly hello: PeerHello;
  readonly sockets: Sockets;
  readonly links: PeerLinks;
  readonly listener: PeerListener;
  readonly port: number;
  readonly messages: { message: RaftMessage; payload: Buffer }[] = [];
  readonly controls: unknown[] = [];
  readonly log: string[] = [];
  readonly failures: AuthFailure[] = [];
  wantedTurns = 0;
  readonly #timer: NodeJS.Timeout;

  constructor(
    nodeId: number,
    clusterId: string | null = 'c',
    incarnation = 'first',
    versions: VersionRange = PEER_VERSIONS,
    secured?: NodeSecurity,
  ) {
    const failures = { record: (failure: AuthFailure) => this.failures.push(failure) };
    const security = { ...UNSECURED, ...secured, failures };
    const openSockets = secured?.sockets ?? ((options) => new SocketLayer(options));
    const directoryId = `directory-${nodeId}`;
    const ends = { incarnation, shard: -1, shards: 1 };
    this.hello = { versions, clusterId, nodeId, directoryId, ...ends };
    this.sockets = openSockets({
      frameBytesMax: 8 * MiB,
      outboundBytesMax: 8 * MiB,
      handler: {
        onFrame: (connId, bytes, start, length) =>
          (this.listener.owns(connId) ? this.listener : this.links).onFrame(
            connId,
            bytes,
            start,
            length,
          ),
        onTurnEnd: () => this.links.flush(),
        onOpened: (connId) =>
          (this.links.owns(connId) ? this.links : this.listener).onOpened(connId),
        onAccepted: () => undefined,
        onClosed: (connId, reason) => {
          this.listener.onClosed(connId);
          this.links.onClosed(connId, reason);
        },
        onDrained: (connId) => this.links.onDrained(connId),
      },
    });
    this.links = new PeerLinks({
      self: this.hello,
      sockets: this.sockets,
      security,
      beacon: secured && new StallBeacon(STALL_NOTICE),
      random: new Prng(nodeId),
      resolver: new HostResolver(silentLogger),
      logger: silentLogger,
      tuning: DEFAULT_PEER_TUNING,
      wantTurn: () => {
        this.wantedTurns += 1;
      },
      handler: {
        onMessage: (_group, message, bytes, start) => {
          this.messages.push({ message, payload: Buffer.from(bytes.subarray(start)) });
        },
        onControl: (_from, message) => this.controls.push(message),
        onLinkUp: (id, peer) => this.log.push(`up ${id} ${peer.incarnation}`),
        onLinkDown: (id) => this.log.push(`down ${id}`),
        onLinkSilent: (id) => this.log.push(`silent ${id}`),
        onPeerStalled: (id) => this.log.push(`stalled ${id}`),
        onLinkReady: (id) => this.log.push(`ready ${id}`),
        onRefused: (id, reason) => this.log.push(`refused ${id} ${reason}`),
      },
    });
    this.listener = new PeerListener({
      sockets: this.sockets,
      self: () => this.hello,
      security,
      helloTicksMax: 40,
      route: (connId, greeting) => this.links.accept(connId, greeting),
    });
    this.port = this.sockets.listen('127.0.0.1', 0, 'frames').port;
    this.#timer = setInterval(() => {
      this.links.tick();
      this.listener.tick();
    }, TICK_MS);
  }

  meet(...others: readonly TestNode[]): void {
    const address = (node: TestNode) => ({
      nodeId: node.hello.nodeId,
      host: '127.0.0.1',
      port: node.port,
      shards: 1,
    });
    this.links.setPeers(others.map(address));
  }

  /** From now on time passes here by {@link passTicks} only, and an idle link says nothing. */
  stopClock(): void {
    clearInterval(this.#timer);
  }

  async passTicks(count: number): Promise<void> {
    for (let i = 0; i < count; i++) {
      this.links.tick();
      await new Promise((resolve) => setTimeout(resolve, 1));
    }
  }

  /** As kill -9 does: the kernel closes the sockets. */
  die(): void {
    clearInterval(this.#timer);
    this.sockets.destroy();
  }
}

export async function until(isDone: () => boolean, what: string): Promise<void> {
  for (let i = 0; i < 600; i++) {
    if (isDone()) return;
    await new Promise((resolve) => setTimeout(resolve, TICK_MS));
  }
  throw new Error(`timed out: ${what}`);
}

export async function withNodes(nodes: TestNode[], run: () => Promise<void>): Promise<void> {
  try {
    await run();
  } finally {
    for (const node of nodes) node.die();
  }
}
