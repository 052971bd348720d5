/** Links over real sockets, whose direct route from node 4 to node 1 passes a faulty proxy. */
import { once } from 'node:events';
import { type AddressInfo, connect, createServer, type Socket } from 'node:net';
import { test } from 'uvu';
import * as assert from 'uvu/assert';
import { FRAME_REACH_QUERY } from '#src/replication/transport/peer-frame.js';
import { PEER_VERSIONS, VERSION_WITH_RELAYS } from '#src/replication/transport/peer-version.js';
import { createCa, issueCertificate } from '#src/security/tls/certificates.js';
import { TlsContexts } from '#src/security/tls/contexts.js';
import { TlsSockets } from '#src/security/tls/tls-sockets.js';
import { waitFor } from '../../../support/wait-for.js';
import { type NodeSecurity, TestNode } from '../test-node.js';

type Fault = 'none' | 'closed' | 'silent' | 'mute dialer' | 'deaf dialer';

const POLL = { everyMs: 5, timeoutMs: 60_000 };
const OLD_VERSIONS = { ...PEER_VERSIONS, highest: VERSION_WITH_RELAYS - 1 };
const hosts = new Map([1, 2, 3, 4].map((id) => [id, ['127.0.0.1']]));
const ca = await createCa({ subject: 'CN=cluster' });
const pair = await issueCertificate(ca, { subject: 'CN=n', hosts: ['127.0.0.1'] });
const contexts = new TlsContexts({ ...pair, ca: ca.cert, clientCa: ca.cert });
const METHODS = {
  none: {},
  secret: { method: 'secret', accepted: ['secret'], secrets: [Buffer.from('right')] },
  tls: { method: 'tls', accepted: ['tls'], hosts, sockets: (it) => new TlsSockets(it, contexts) },
} satisfies Record<string, NodeSecurity>;

const cleanUps: (() => unknown)[] = [];
test.after.each(() => {
  for (const cleanUp of cleanUps.splice(0)) cleanUp();
});

function startNode(nodeId: number, security: NodeSecurity = {}, versions = PEER_VERSIONS) {
  const node = new TestNode(nodeId, 'c', 'first', versions, security);
  cleanUps.push(() => {
    node.links.close();
    node.die();
  });
  return node;
}

/** Links all nodes, and returns a function that sets the fault between the last and the first. */
async function join(first: TestNode, middle: TestNode[], last: TestNode, initial: Fault = 'none') {
  let fault = initial;
  const sockets: Socket[] = [];
  const forward = (from: Socket, to: Socket, blockedBy: Fault): void => {
    const isPassing = () => fault !== 'silent' && fault !== blockedBy;
    from.on('data', (chunk) => isPassing() && to.write(chunk));
    from.on('close', () => isPassing() && to.destroy()).on('error', () => undefined);
    sockets.push(from.setNoDelay());
  };
  const proxy = createServer((near) => {
    if (fault === 'closed') return void near.destroy();
    const far = connect(first.port, '127.0.0.1');
    forward(near, far, 'mute dialer');
    forward(far, near, 'deaf dialer');
  });
  await once(proxy.listen(0, '127.0.0.1'), 'listening');
  const setFault = (next: Fault): void => {
    fault = next;
    if (next === 'closed') for (const socket of sockets.splice(0)) socket.destroy();
  };
  cleanUps.push(
    () => proxy.close(),
    () => setFault('closed'),
  );
  for (const node of [first, ...middle]) node.meet(first, ...middle, last);
  const ports = [(proxy.address() as AddressInfo).port, ...middle.map(({ port }) => port)];
  last.links.setPeers(
    ports.map((port, i) => ({ nodeId: i + 1, host: '127.0.0.1', port, shards: 1 })),
  );
  return setFault;
}

const relayOf = ({ links }: TestNode) => links.relayStatus().links[0]?.via;

async function exchange(one: TestNode, four: TestNode, text: string): Promise<void> {
  const hasArrived = () => {
    if (!one.controls.includes(text)) four.links.sendControl(1, text);
    if (!four.controls.includes(text)) one.links.sendControl(4, text);
    return one.controls.includes(text) && four.controls.includes(text);
  };
  await waitFor(`${text} in both directions`, hasArrived, POLL);
}

const CASES = [
  ['none', 'silent'],
  ['none', 'mute dialer'],
  ['secret', 'deaf dialer'],
  ['secret', 'closed'],
  ['tls', 'silent'],
] as const;

for (const [method, fault] of CASES) {
  test(`a link is relayed while its route is cut (${fault}), with security ${method}`, async () => {
    const start = (id: number) => startNode(id, METHODS[method]);
    const [one, two, four] = [start(1), start(2), start(4)];
    const setFault = await join(one, [two], four);
    await exchange(one, four, 'before');
    setFault(fault);
    await waitFor('the relay', () => relayOf(one) === 2 && relayOf(four) === 2, POLL);
    await exchange(one, four, 'during');
    await waitFor('the stall channel', () => two.links.relayStatus().tunnels === 2, POLL);
    setFault('none');
    const isDirect = () => four.links.isUp(1) && two.links.relayStatus().tunnels === 0;
    await waitFor('the direct link', isDirect, POLL);
    await exchange(one, four, 'after');
    assert.equal([relayOf(one), relayOf(four)], [undefined, undefined]);
  });
}

test('another relay takes over from a dead one, and a dead peer closes the link', async () => {
  const [one, middle, four] = [startNode(1), [startNode(2), startNode(3)], startNode(4)];
  await join(one, middle, four, 'silent');
  const first = await waitFor('a relay', () => relayOf(four), POLL);
  middle[first - 2]?.die();
  await waitFor('the other relay', () => relayOf(four) === 5 - first, POLL);
  await exchange(one, four, 'rerouted');
  // Without ticks, only the closed connection can end the link.
  four.stopClock();
  one.die();
  await waitFor('the link to close', () => !four.links.isUp(1), POLL);
});

test('a relay does not replace the authentication between the two ends', async () => {
  const secrets = (...texts: string[]) => ({
    ...METHODS.secret,
    secrets: texts.map((text) => Buffer.from(text)),
  });
  const [one, four] = [startNode(1, secrets('old')), startNode(4, secrets('new'))];
  await join(one, [startNode(2, secrets('old', 'new'))], four, 'closed');
  const isRejected = () => one.failures.some(({ peer, cause }) => peer === 4 && cause === 'secret');
  await waitFor('the rejection', isRejected, POLL);
  assert.not(four.links.isUp(1));
});

for (const old of [1, 2]) {
  test(`nothing is relayed, and no new frame is sent, if node ${old} is older`, async () => {
    const start = (id: number) => startNode(id, {}, id === old ? OLD_VERSIONS : PEER_VERSIONS);
    const [one, two, four] = [start(1), start(2), start(4)];
    const kinds = new Set<number | undefined>();
    const { links } = old === 1 ? one : two;
    const onFrame = links.onFrame.bind(links);
    links.onFrame = (connId, bytes, at, length) => {
      kinds.add(bytes[at]);
      onFrame(connId, bytes, at, length);
    };
    await join(one, [two], four, 'closed');
    await waitFor('the other links', () => two.links.linked().size === 2, POLL);
    await four.passTicks(100);
    assert.not(four.links.isUp(1));
    assert.not([...kinds].some((kind = 0) => kind >= FRAME_REACH_QUERY));
  });
}

test.run();
