/** Planned stops under RocketMQ clients. test/conformance/rocketmq runs the real ones. */
import { test } from 'uvu';
import * as assert from 'uvu/assert';
import { REQUEST } from '#src/frontend/rocketmq/codec/codes.js';
import { startCluster, type TestCluster } from '#src/testing/start-cluster.js';
import { waitFor } from '../../support/wait-for.js';
import { RawClient } from './raw-client.js';

const DRAIN_MS = 35_000;

let cluster: TestCluster;
const clients: RawClient[] = [];
/** The fields of the lines that the nodes log when they begin and end draining. */
const begun: unknown[] = [];
const ended: { connections: unknown; isEarly: boolean }[] = [];

test.before.each(async () => {
  begun.length = 0;
  ended.length = 0;
  cluster = await startCluster({
    nodes: 3,
    onLog: ({ message, connections, ms }) => {
      if (message === 'draining clients') begun.push(connections);
      if (message === 'draining ended') ended.push({ connections, isEarly: Number(ms) < DRAIN_MS });
    },
  });
});
test.after.each(async () => {
  await Promise.all(clients.splice(0).map((client) => client.close()));
  await cluster.close();
});

const addressOf = (nodeId: number) => cluster.brokersOf('rocketmq')[nodeId - 1] as string;

function open(address: string): RawClient {
  const client = new RawClient(address);
  clients.push(client);
  return client;
}

async function routeOf(client: RawClient): Promise<Record<number, string>> {
  const { body } = await client.must(REQUEST.ROUTE, { topic: 't' });
  return JSON.parse(body.toString()).brokerDatas[0].brokerAddrs;
}

/** Resolves with the stop, once the node waits for its clients. */
async function beginStop(nodeId: number): Promise<{ stopped: Promise<void> }> {
  const { length } = begun;
  const stopped = cluster.stop(nodeId);
  await waitFor('draining', () => begun.length > length);
  return { stopped };
}

test('a stopping node serves a client until it has polled a route to another node', async () => {
  const client = open(addressOf(1));
  await client.send('t', 'before');
  const { stopped } = await beginStop(1);
  await cluster.clock.advance(5_000);
  const sent = await client.call(REQUEST.SEND_V2, client.sendFields('t'), Buffer.from('during'));
  assert.is(sent.code, 0);
  const ready = await fetch(`${cluster.urls[0]}/readyz`);
  assert.equal([ready.status, /stopping/.test(await ready.text())], [503, true]);
  const route = await routeOf(client);
  assert.equal(Object.values(route).sort(), [addressOf(2), addressOf(3)].sort());
  await stopped;
  assert.equal(ended, [{ connections: 0, isEarly: true }]);
  const moved = open(route[0] as string);
  await moved.send('t', 'after');
  const bodies = async () => (await moved.pull('t', 0)).messages.map(({ body }) => body).join();
  await waitFor('all messages', async () => (await bodies()) === 'before,during,after');
});

test('draining is bounded, and the successor waits for a client that is idle', async () => {
  const client = open(addressOf(1));
  await client.send('t', 'x');
  await open(addressOf(1)).send('t', 'never polls');
  const first = await beginStop(1);
  const successor = cluster.brokersOf('rocketmq').indexOf((await routeOf(client))[0] as string) + 1;
  await client.close();
  await cluster.clock.advance(DRAIN_MS);
  await first.stopped;
  assert.equal(ended, [{ connections: 1, isEarly: false }]);
  await cluster.start(1);
  await waitFor('node 1', async () => (await fetch(`${cluster.urls[0]}/readyz`)).ok);
  // Until every node has applied its registration.
  await cluster.clock.advance(2_000);
  const second = await beginStop(successor);
  assert.equal(begun, [2, 0]);
  assert.is((await routeOf(open(addressOf(successor))))[0], addressOf(1), 'the restarted node');
  await cluster.clock.advance(DRAIN_MS);
  await second.stopped;
});

test('a node does not wait for the clients of other nodes, or without a majority', async () => {
  await open(addressOf(2)).send('t', 'x');
  await open(addressOf(1)).join('consumer', 'readers', 't');
  await cluster.stop(1);
  await cluster.stop(2);
  assert.equal(begun, []);
});

test('draining ends when the other nodes stop too', async () => {
  for (const nodeId of cluster.nodeIds) await open(addressOf(nodeId)).send('t', 'x');
  await Promise.all(cluster.nodeIds.map((nodeId) => cluster.stop(nodeId)));
  assert.ok(ended.length > 0 && ended.every(({ isEarly }) => isEarly));
});

test.run();
