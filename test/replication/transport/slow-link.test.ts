/** A large frame that arrives slowly does not count as silence. */
import { once } from 'node:events';
import { type AddressInfo, createServer, type Socket } from 'node:net';
import { Prng } from '#src/base/prng.js';
import { SocketLayer } from '#src/native/sockets.js';
import { silentLogger } from '#src/observability/logger.js';
import { HostResolver } from '#src/replication/transport/host-resolver.js';
import { DEFAULT_PEER_TUNING } from '#src/replication/transport/link-ports.js';
import {
  encodeWelcome,
  MAIN_SHARD,
  type PeerHello,
} from '#src/replication/transport/peer-frame.js';
import { PeerLinks } from '#src/replication/transport/peer-links.js';
import { PEER_VERSIONS } from '#src/replication/transport/peer-version.js';
import { test } from 'uvu';
import * as assert from 'uvu/assert';
import { UNSECURED } from './test-node.js';
import { waitFor } from '../../support/wait-for.js';

const { closeTicks } = DEFAULT_PEER_TUNING.failureDetector;
const MiB = 1024 * 1024;

function helloOf(nodeId: number): PeerHello {
  const ends = { incarnation: 'first', shard: MAIN_SHARD, shards: 1 };
  const directoryId = `directory-${nodeId}`;
  return { versions: PEER_VERSIONS, clusterId: 'c', nodeId, directoryId, ...ends };
}

/** The links of node 2 and the events that they report. */
function openLinks(log: string[]): { sockets: SocketLayer; links: PeerLinks } {
  const sockets: SocketLayer = new SocketLayer({
    frameBytesMax: 8 * MiB,
    outboundBytesMax: 8 * MiB,
    handler: {
      onFrame: (connId, bytes, start, length) => links.onFrame(connId, bytes, start, length),
      onTurnEnd: () => links.flush(),
      onOpened: (connId) => links.onOpened(connId),
      onAccepted: () => undefined,
      onClosed: (connId, reason) => links.onClosed(connId, reason),
      onDrained: (connId) => links.onDrained(connId),
    },
  });
  const links: PeerLinks = new PeerLinks({
    self: helloOf(2),
    sockets,
    security: UNSECURED,
    random: new Prng(2),
    resolver: new HostResolver(silentLogger),
    logger: silentLogger,
    tuning: DEFAULT_PEER_TUNING,
    wantTurn: () => undefined,
    handler: {
      onMessage: () => undefined,
      onLinkUp: (id) => log.push(`up ${id}`),
      onLinkDown: (id, reason) => log.push(`down ${id}: ${reason}`),
      onLinkSilent: (id) => log.push(`silent ${id}`),
      onLinkReady: () => undefined,
    },
  });
  return { sockets, links };
}

test('a peer counts as alive only while its large frame makes progress', async () => {
  const log: string[] = [];
  const { sockets, links } = openLinks(log);
  const server = createServer().listen(0, '127.0.0.1');
  await once(server, 'listening');
  const { port } = server.address() as AddressInfo;
  const dialed = once(server, 'connection');
  links.setPeers([{ nodeId: 1, host: '127.0.0.1', port, shards: 1 }]);
  links.tick();
  const [peer] = (await dialed) as [Socket];
  peer.resume();
  peer.write(encodeWelcome(helloOf(1)));
  try {
    await waitFor('the link', () => links.isUp(1), { everyMs: 1 });
    const promised = Buffer.alloc(4);
    promised.writeInt32BE(MiB);
    peer.write(promised);
    for (let i = 0; i < 2 * closeTicks; i++) {
      const { bytesIn } = sockets.counters();
      peer.write(Buffer.alloc(1_000));
      await waitFor('more', () => sockets.counters().bytesIn > bytesIn, { everyMs: 1 });
      links.tick();
    }
    assert.equal(log, ['up 1']);
    // Half a frame that nothing is added to says nothing.
    for (let i = 0; i < closeTicks; i++) links.tick();
    assert.equal(log, ['up 1', 'silent 1', 'down 1: silent']);
  } finally {
    sockets.destroy();
    peer.destroy();
    server.close();
  }
});

test.run();
