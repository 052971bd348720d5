/** With every disk low, each protocol drains its queue, and its publishers lose nothing. */
import { test } from 'uvu';
import * as assert from 'uvu/assert';
import { startCluster, type TestCluster } from '#src/testing/start-cluster.js';
import { waitFor } from '../../support/wait-for.js';
import { type Client, type Outgoing, PROTOCOLS, post } from './protocols.js';

const BACKLOG = ['one', 'two', 'three'];
const NAMES = Object.keys(PROTOCOLS) as (keyof typeof PROTOCOLS)[];

let cluster: TestCluster;
const clients: Client[] = [];

function messageOf(text: string): Outgoing {
  return { body: Buffer.from(text), key: text, headers: {}, isText: true };
}

async function open(name: keyof typeof PROTOCOLS): Promise<Client> {
  const client = await PROTOCOLS[name](cluster, clients.length % 3);
  clients.push(client);
  return client;
}

async function endOffsetOf(queue: string): Promise<number> {
  const response = await fetch(`${cluster.urls[0]}/topics/${queue}/partitions/0/offsets`);
  return ((await response.json()) as { end_offset: number }).end_offset;
}

test.before(async () => {
  cluster = await startCluster({ nodes: 3 });
  const writer = await PROTOCOLS.http(cluster, 0);
  for (const name of NAMES) {
    await post(`${cluster.urls[0]}/queues`, { name: `for-${name}` });
    for (const text of BACKLOG) await writer.write(`for-${name}`, messageOf(text));
  }
  // The coordinators have to load, or be created, on the low disks.
  for (const nodeId of cluster.nodeIds) cluster.kill(nodeId);
  for (const nodeId of cluster.nodeIds) cluster.fillDisk(nodeId);
  await Promise.all(cluster.nodeIds.map((nodeId) => cluster.start(nodeId)));
  await cluster.settle();
});
test.after(async () => {
  await Promise.allSettled(clients.map((client) => client.close()));
  await cluster?.close();
});

for (const name of NAMES) {
  test(`${name} drains its queue`, async () => {
    const read = await (await open(name)).read(`for-${name}`, BACKLOG.length);
    assert.equal(read.map(({ body }) => String(body)).sort(), BACKLOG.toSorted());
  });
}

test('publishers wait or get an error, and every confirmed message is stored once', async () => {
  await post(`${cluster.urls[0]}/queues`, { name: 'held' });
  await cluster.settle();
  const outcomes = new Map<string, 'confirmed' | 'refused'>();
  for (const name of NAMES) {
    void (await open(name)).write('held', messageOf(name)).then(
      () => outcomes.set(name, 'confirmed'),
      () => outcomes.set(name, 'refused'),
    );
  }
  await waitFor('HTTP to be refused', () => outcomes.has('http'));
  await cluster.clock.advance(2_000);
  assert.not([...outcomes.values()].includes('confirmed'), JSON.stringify([...outcomes]));
  assert.not(outcomes.has('amqp'));
  assert.is(await endOffsetOf('held'), 0);

  cluster.heal();
  await cluster.clock.advance(1_500);
  await waitFor('all outcomes', () => outcomes.size === NAMES.length, { timeoutMs: 60_000 });
  assert.is(outcomes.get('amqp'), 'confirmed');
  for (const name of NAMES) {
    if (outcomes.get(name) === 'refused') await (await open(name)).write('held', messageOf(name));
  }
  const read = await (await open('http')).read('held', NAMES.length);
  assert.equal(read.map(({ body }) => String(body)).sort(), NAMES.toSorted());
  assert.is(await endOffsetOf('held'), NAMES.length);
});

test.run();
