/** Peer authentication over real sockets: both methods, mismatches and bad handshakes. */
import { once } from 'node:events';
import { type AddressInfo, connect, createServer } from 'node:net';
import { test } from 'uvu';
import * as assert from 'uvu/assert';
import {
  encodeAuthFrame,
  encodePreface,
  type Preface,
} from '#src/replication/transport/auth/auth-frames.js';
import {
  encodeGreeting,
  encodeRefusal,
  encodeWelcome,
  FRAME_AUTH_STEP,
  STALL_NOTICE,
} from '#src/replication/transport/peer-frame.js';
import { createCa, issueCertificate } from '#src/security/tls/certificates.js';
import { TlsContexts } from '#src/security/tls/contexts.js';
import { nodeUri } from '#src/security/tls/node-identity.js';
import { TlsSockets } from '#src/security/tls/tls-sockets.js';
import { type NodeSecurity, TestNode, until } from '../test-node.js';

const ca = await createCa({ subject: 'CN=cluster' });
const ROUTE = { nodeId: 2, shard: -1, toNode: 1, toShard: -1 };

function secret(text: string): NodeSecurity {
  return { method: 'secret', accepted: ['secret'], secrets: [Buffer.from(text)] };
}

async function tls(
  options: Partial<Parameters<typeof issueCertificate>[1]> = {},
  issuer = ca,
): Promise<NodeSecurity> {
  const pair = await issueCertificate(issuer, {
    subject: 'CN=n',
    hosts: ['127.0.0.1'],
    ...options,
  });
  const contexts = new TlsContexts({ ...pair, ca: ca.cert, clientCa: issuer.cert });
  return { method: 'tls', accepted: ['tls'], sockets: (layer) => new TlsSockets(layer, contexts) };
}

const METHODS = { secret: secret('right'), tls: await tls() };
const nodes: TestNode[] = [];

function startNode(nodeId: number, security: NodeSecurity, clusterId = 'c'): TestNode {
  const node = new TestNode(nodeId, clusterId, 'first', undefined, security);
  nodes.push(node);
  return node;
}

function startPair(acceptor: NodeSecurity, dialer: NodeSecurity): [TestNode, TestNode] {
  const [one, two] = [startNode(1, acceptor), startNode(2, dialer)];
  two.meet(one);
  return [one, two];
}

test.after.each(() => {
  for (const node of nodes.splice(0)) {
    node.links.close();
    node.die();
  }
});

/** Returns everything that the node sends before it closes the connection. */
async function exchange({ port }: TestNode, ...frames: Uint8Array[]): Promise<Buffer> {
  const received: Buffer[] = [];
  const socket = connect(port, '127.0.0.1').on('data', (chunk: Buffer) => received.push(chunk));
  socket.on('error', () => socket.destroy()).write(Buffer.concat(frames));
  await until(() => socket.destroyed, 'the node closes the connection');
  return Buffer.concat(received);
}

for (const method of ['secret', 'tls'] as const) {
  const security = METHODS[method];
  const preface = (change: Partial<Preface> = {}) =>
    encodePreface({ ...ROUTE, method, nonce: new Uint8Array(32), ...change });

  test(`${method}: a link carries messages, and its stall channel carries notices`, async () => {
    const pair = startPair(security, security);
    const [one, two] = pair;
    const isCovered = ({ links }: TestNode) =>
      links.linked().size === 1 && links.wasStallAnnounced(0, 1_000);
    await until(() => pair.every(isCovered), 'the stall channel');
    const large = 'x'.repeat(100_000);
    two.links.sendControl(1, large);
    await until(() => one.controls[0] === large, 'the message');
    for (const node of pair) node.stopClock();
    await until(() => one.log.includes('stalled 2') && two.log.includes('stalled 1'), 'notices');
  });

  test(`${method}: unauthenticated input reveals nothing and leaves the link alone`, async () => {
    const [one, two] = startPair(security, security);
    await until(() => two.links.isUp(1), 'the link');
    const greeting = { ...two.hello, ...ROUTE };
    const refusal = encodeRefusal({ reason: 'authentication-required', shards: 0 });
    for (const change of [{}, { clusterId: 'x' }, { toShard: 9 }, { channel: 'stall' } as const]) {
      assert.equal(await exchange(one, encodeGreeting({ ...greeting, ...change })), refusal);
    }
    const guess = encodeAuthFrame(FRAME_AUTH_STEP, new Uint8Array(32));
    const responses = await Promise.all([
      exchange(one),
      exchange(one, preface()),
      exchange(one, preface(), encodeGreeting(greeting)),
      exchange(one, preface(), guess, encodeGreeting(greeting)),
      exchange(one, preface(), encodeRefusal({ reason: 'lost-directory', shards: 1 })),
      exchange(one, preface(), Uint8Array.of(0, 16, 0, 0)),
      exchange(one, preface({ toShard: 9 }), guess),
      exchange(one, preface({ channel: 'stall' }), guess, STALL_NOTICE),
    ]);
    for (const response of responses) assert.not.ok(response.includes('shards'));
    const changes = one.log.filter((event) => /^(up|down|refused)/.test(event));
    assert.equal(changes, ['up 2 first']);
  });

  test(`${method}: a dialer believes no unauthenticated welcome or refusal`, async () => {
    const two = startNode(2, security);
    const welcome = encodeWelcome({ ...two.hello, nodeId: 1 });
    const responses = [
      welcome,
      encodeRefusal({ reason: 'lost-directory', shards: 1 }),
      Buffer.concat([encodeAuthFrame(FRAME_AUTH_STEP), welcome]),
    ];
    let dials = 0;
    const server = createServer((socket) => {
      socket.on('error', () => socket.destroy()).resume();
      socket.write(responses[dials++] ?? '');
    }).unref();
    await once(server.listen(0, '127.0.0.1'), 'listening');
    const { port } = server.address() as AddressInfo;
    two.links.setPeers([{ nodeId: 1, host: '127.0.0.1', port, shards: 1 }]);
    await until(() => dials > responses.length, 'redials');
    server.close();
    assert.equal(two.log, []);
  });

  test(`${method}: a refusal after authentication is believed`, async () => {
    const [one, two] = [startNode(1, security), startNode(2, security, 'other')];
    two.meet(one);
    await until(() => two.log.length > 0, 'the refusal');
    assert.equal([one.log, two.log], [['refused 2 other-cluster'], ['refused 1 other-cluster']]);
  });

  test(`${method}: nodes in consecutive steps of a migration link`, async () => {
    const both = { ...security, accepted: ['none', method] } as const;
    const steps: NodeSecurity[] = [{}, { ...both, method: 'none' }, both, security];
    const pairs = steps.slice(1).flatMap((next, i) => {
      const before = steps[i] as NodeSecurity;
      return [startPair(before, next), startPair(next, before)];
    });
    await until(() => pairs.every(([, two]) => two.links.isUp(1)), 'all links');
  });
}

const otherCa = await createCa({ subject: 'CN=clients' });
const expired = await tls({ notBefore: new Date('2020-01-01'), days: 1 });
const MISMATCHES: readonly [string, NodeSecurity, NodeSecurity, RegExp][] = [
  ['no authentication', METHODS.tls, {}, /^method: .*peers.security/],
  ['another method', METHODS.tls, METHODS.secret, /^method: .*peers.security/],
  ['another secret', METHODS.secret, secret('wrong'), /^secret: .*different secret/],
  ['another CA', METHODS.tls, await tls({}, otherCa), /^tls: .*UNABLE_TO/],
  ['an expired certificate', METHODS.tls, expired, /^tls: .*CERT_HAS_EXPIRED/],
  ['another host', METHODS.tls, await tls({ hosts: ['app.test'] }), /^identity: .*DNS:app.test/],
  ['another node', METHODS.tls, await tls({ uris: [nodeUri(7)] }), /^identity: .*node:7/],
  ['a client certificate', METHODS.tls, await tls({ usages: ['client'] }), /serverAuth|PURPOSE/],
];

for (const [name, valid, invalid, expected] of MISMATCHES) {
  test(`a peer with ${name} gets no link in either role, and both sides report it`, async () => {
    for (const [good, bad] of [startPair(valid, invalid), startPair(invalid, valid).reverse()]) {
      assert.ok(good && bad);
      const isExplained = () =>
        good.failures.some((it) => expected.test(`${it.cause}: ${it.detail}`));
      await until(isExplained, `a failure like ${expected}`);
      await until(() => bad.failures.some((it) => it.cause !== 'incomplete'), 'the other side');
      assert.equal([good.log, bad.log], [[], []]);
    }
  });
}

test('a node cannot greet as another than it authenticated as', async () => {
  const [one, two] = startPair(METHODS.secret, METHODS.secret);
  const write = two.sockets.write.bind(two.sockets);
  const own = encodeGreeting({ ...two.hello, ...ROUTE });
  const other = encodeGreeting({ ...two.hello, ...ROUTE, nodeId: 3 });
  two.sockets.write = (connId, bytes) => write(connId, own.equals(bytes) ? other : bytes);
  await until(() => one.failures.some(({ cause }) => cause === 'identity'), 'the failure');
  assert.equal(one.log, []);
});

test.run();
