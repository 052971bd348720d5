/** Clearing a retained message frees space, so it works while every disk is low. */
import type { MqttClient } from 'mqtt';
import { test } from 'uvu';
import * as assert from 'uvu/assert';
import type { Cluster } from '#src/testing/cluster.js';
import { startCluster, type TestCluster } from '#src/testing/start-cluster.js';
import { waitFor } from '../../support/wait-for.js';
import { openMqtt } from '../cross-protocol/protocols.js';

const PATIENCE = { timeoutMs: 60_000 };
const NAMES = ['r/0', 'r/1', 'r/2', 'r/once'];
const clients: MqttClient[] = [];
let cluster: TestCluster;

async function open(nodeIndex: number) {
  const opened = await openMqtt(cluster, nodeIndex);
  clients.push(opened.client.on('error', () => undefined));
  return opened;
}

/** Resolves to 'ok' or the error's text. */
function retain(client: MqttClient, name: string, body: string, qos: 1 | 2 = 1): Promise<string> {
  let outcome = '';
  client.publish(name, body, { qos, retain: true }, (error) => {
    outcome = error?.message ?? 'ok';
  });
  return waitFor(`the outcome for ${name}`, () => outcome !== '' && outcome, PATIENCE);
}

test.before(async () => {
  cluster = await startCluster({ nodes: 3 });
  const { client } = await open(0);
  for (const name of [...NAMES, 'r/~kept']) assert.is(await retain(client, name, 'x', 2), 'ok');
  for (const nodeId of cluster.nodeIds) cluster.fillDisk(nodeId);
  await cluster.clock.advance(3_000);
});
test.after(async () => {
  for (const client of clients) client.end(true);
  await cluster?.close();
});

test('a clear overtakes waiting messages, and reaches the subscribers', async () => {
  const subscriber = await open(0);
  await subscriber.client.subscribeAsync('r/#', { qos: 1, rh: 2 });
  for (const [i, name] of NAMES.entries()) {
    (await open(i % 3)).client.publish('r/waiting', 'x', { qos: 1 }, () => undefined);
    const { client } = await open(i % 3);
    assert.match(await retain(client, 'r/new', 'x'), 'Quota exceeded');
    assert.is(await retain(client, name, '', name === 'r/once' ? 2 : 1), 'ok');
  }
  assert.equal(
    (await subscriber.received(NAMES.length)).map(({ topic, body }) => [topic, body.length]),
    NAMES.map((name) => [name, 0]),
  );
  const late = await open(1);
  await late.client.subscribeAsync('r/#', { qos: 1 });
  assert.is((await late.received(1))[0]?.topic, 'r/~kept');
});

test('in the last part of the headroom, a clear is refused without effect', async () => {
  const late = await open(1);
  for (const nodeId of cluster.nodeIds) (cluster as Cluster).fillDisk(nodeId, 8 << 20);
  await cluster.clock.advance(3_000);
  for (const qos of [1, 2] as const) {
    assert.match(await retain(late.client, 'r/~kept', '', qos), 'Quota exceeded');
  }
  await late.client.subscribeAsync('r/~kept', { qos: 0 });
  assert.is(String((await late.received(1))[0]?.body), 'x');
});

test.run();
