/** The relay's side of a tunnel over real sockets: who may open one, and what it may cost. */
import { createHash, randomBytes } from 'node:crypto';
import { once } from 'node:events';
import { type AddressInfo, connect, createServer, type Server, type Socket } from 'node:net';
import { test } from 'uvu';
import * as assert from 'uvu/assert';
import { SocketLayer } from '#src/native/sockets.js';
import { silentLogger } from '#src/observability/logger.js';
import {
  encodeAuthFrame,
  type TunnelRequest,
} from '#src/replication/transport/auth/auth-frames.js';
import { DEFAULT_FAILURE_DETECTOR_TUNING } from '#src/replication/transport/failure-detector.js';
import { FRAME_AUTH_STEP } from '#src/replication/transport/peer-frame.js';
import { PeerLink } from '#src/replication/transport/peer-link.js';
import { VERSION_WITH_RELAYS } from '#src/replication/transport/peer-version.js';
import {
  decodeTunnelRequest,
  encodeTunnelRequest,
  PROBE_PADDING,
  tunnelProof,
} from '#src/replication/transport/relay/relay-frames.js';
import {
  IDLE_TICKS_MAX,
  TUNNEL_BUFFER_BYTES,
  TUNNELS_MAX,
  TunnelServer,
} from '#src/replication/transport/relay/tunnel-server.js';
import { sleep, waitFor } from '../../../support/wait-for.js';

const MiB = 1024 * 1024;
const KEY = Buffer.alloc(32, 1);
const REQUEST: TunnelRequest = { nodeId: 3, shard: 0, toShard: 0, target: 1 };
const POLL = { everyMs: 2, timeoutMs: 60_000 };

let layer: SocketLayer;
let server: TunnelServer;
let link: PeerLink;
let port: number;
let target: Server;
let accepted: Socket[];
let dialed: Socket[];
let warnings: string[];
/** The most that the relay has queued for one connection. */
let queuedBytesMax: number;

test.before.each(async () => {
  [accepted, dialed, warnings, queuedBytesMax] = [[], [], [], 0];
  target = createServer((socket) => accepted.push(socket.on('error', () => socket.destroy())));
  await once(target.listen(0, '127.0.0.1'), 'listening');
  link = new PeerLink(3, 0, DEFAULT_FAILURE_DETECTOR_TUNING);
  Object.assign(link, { state: 'up', version: VERSION_WITH_RELAYS, stallKey: KEY });
  const opened = new Set<number>();
  layer = new SocketLayer({
    frameBytesMax: MiB,
    outboundBytesMax: 16 * MiB,
    handler: {
      onFrame: (connId, bytes, start, length) => {
        const frame = bytes.subarray(start, start + length);
        if (server.owns(connId)) server.onFrame(connId, frame);
        else server.accept(connId, decodeTunnelRequest(frame) as TunnelRequest);
      },
      onTurnEnd: () => {
        for (const id of opened) queuedBytesMax = Math.max(queuedBytesMax, layer.outboundBytes(id));
      },
      onOpened: (connId) => {
        opened.add(connId);
        server.onOpened(connId);
      },
      onAccepted: () => undefined,
      onClosed: (connId) => server.onClosed(connId),
      onDrained: () => undefined,
    },
  });
  const address = { address: '127.0.0.1', port: (target.address() as AddressInfo).port };
  server = new TunnelServer({
    self: 2,
    sockets: layer,
    logger: { ...silentLogger, warn: (_fields, message) => void warnings.push(message) },
    linkFrom: (nodeId) => (nodeId === 3 ? link : undefined),
    addressOf: (nodeId) => (nodeId === 1 ? address : null),
    onConnectFailed: () => undefined,
  });
  port = layer.listen('127.0.0.1', 0, 'frames').port;
});

test.after.each(() => {
  for (const socket of [...accepted, ...dialed]) socket.destroy();
  target.close();
  layer.destroy();
});

/** Null if the connection closes first. */
function nextChunk(socket: Socket): Promise<Buffer | null> {
  return new Promise((resolve) => socket.once('data', resolve).once('close', () => resolve(null)));
}

function proofFrame(key: Uint8Array | null, request: TunnelRequest) {
  return (nonce: Buffer) => encodeAuthFrame(FRAME_AUTH_STEP, tunnelProof(key, request, nonce));
}

/** Returns the open tunnel, or null if the relay refuses it. */
async function open(request = REQUEST, respond = proofFrame(KEY, request)): Promise<Socket | null> {
  const socket = connect(port, '127.0.0.1').on('error', () => undefined);
  dialed.push(socket);
  socket.write(encodeTunnelRequest(request));
  const challenge = (await nextChunk(socket)) as Buffer;
  socket.write(respond(challenge.subarray(5)));
  return (await nextChunk(socket)) && socket;
}

async function openBothEnds(): Promise<[Socket, Socket]> {
  const index = accepted.length;
  const near = (await open()) as Socket;
  return [near, await waitFor('the target', () => accepted[index], POLL)];
}

test('a request needs the key of an open link, and a target that the relay reaches', async () => {
  const refused = {
    'no key': () => open(REQUEST, proofFrame(null, REQUEST)),
    'another key': () => open(REQUEST, proofFrame(Buffer.alloc(32, 2), REQUEST)),
    'another nonce': () => open(REQUEST, () => proofFrame(KEY, REQUEST)(Buffer.alloc(32))),
    'another request': () => open(REQUEST, proofFrame(KEY, { ...REQUEST, target: 2 })),
    'a short proof': () => open(REQUEST, () => encodeAuthFrame(FRAME_AUTH_STEP, Buffer.of(1))),
    'an oversized frame': () => open(REQUEST, () => Buffer.of(0, 1, 0, 0)),
    'no link': () => open({ ...REQUEST, nodeId: 4 }),
    'an unknown target': () => open({ ...REQUEST, target: 9 }),
  };
  for (const [name, attempt] of Object.entries(refused)) assert.is(await attempt(), null, name);
  assert.equal([accepted.length, server.tunnelCount], [0, 0]);
  assert.ok(await open());
  link.version = VERSION_WITH_RELAYS - 1;
  assert.is(await open(), null, 'an old link');
});

test('a target that refuses the connection closes the tunnel', async () => {
  target.close();
  assert.is(await open(), null);
  assert.is(server.tunnelCount, 0);
});

test('a probe of the direct route needs full-size packets in both directions', async () => {
  const probe = { ...REQUEST, target: 2 };
  assert.is(await open(probe), null);
  const socket = await open(probe, (nonce) => {
    const proof = tunnelProof(KEY, probe, nonce);
    return encodeAuthFrame(FRAME_AUTH_STEP, Buffer.concat([proof, PROBE_PADDING]));
  });
  assert.ok((socket?.bytesRead ?? 0) > 3_000);
});

test('a target that does not read slows the sender down, and then gets every byte', async () => {
  const [near, far] = await openBothEnds();
  const sent = randomBytes(32 * MiB);
  near.write(sent);
  await waitFor('a full buffer', () => queuedBytesMax >= TUNNEL_BUFFER_BYTES, POLL);
  await sleep(100);
  assert.ok(near.writableLength > 0);
  const hash = createHash('sha1');
  far.on('data', (chunk) => hash.update(chunk));
  const isReceived = () => {
    server.resumeDrained();
    return far.bytesRead === sent.length;
  };
  await waitFor('all bytes', isReceived, POLL);
  assert.is(hash.digest('hex'), createHash('sha1').update(sent).digest('hex'));
  assert.ok(queuedBytesMax < 2 * TUNNEL_BUFFER_BYTES, `${queuedBytesMax} bytes were queued`);
});

test('either end closes the other, and so does idleness', async () => {
  const closers: readonly ((near: Socket, far: Socket) => unknown)[] = [
    (near) => near.destroy(),
    (_near, far) => far.destroy(),
    () => {
      for (let i = 0; i <= IDLE_TICKS_MAX; i++) server.tick();
    },
  ];
  for (const close of closers) {
    const [near, far] = await openBothEnds();
    close(near, far.resume());
    await waitFor('both ends to close', () => near.closed && far.closed, POLL);
    assert.is(server.tunnelCount, 0);
  }
});

test('the number of tunnels is limited, with one warning', async () => {
  for (let i = 0; i < TUNNELS_MAX; i++) assert.ok(await open());
  assert.equal([await open(), await open()], [null, null]);
  assert.equal(warnings, ['too many tunnels: refusing to relay more']);
  dialed[0]?.destroy();
  await waitFor('a free tunnel', () => server.tunnelCount < TUNNELS_MAX, POLL);
  assert.ok(await open());
});

test.run();
