/**
 * Every protocol keeps working, on every node, while the link between two nodes is cut.
 * time limit: 400 s
 */
import { type Channel, connect as connectAmqp } from 'amqplib';
import { connectAsync } from 'mqtt';
import { test } from 'uvu';
import * as assert from 'uvu/assert';
import { REQUEST } from '#src/frontend/rocketmq/codec/codes.js';
import type { LogLine } from '#src/testing/public-types.js';
import { startCluster, type TestCluster } from '#src/testing/start-cluster.js';
import { kafkaOf, readTopic, until } from '../../testing/kafka.js';
import { take } from '../amqp/fixture.js';
import { RawClient as RocketMqClient } from '../rocketmq/raw-client.js';
import { RawClient as StompClient } from '../stomp/raw-client.js';
import { type Client, openMqtt, PROTOCOLS, post } from './protocols.js';

/** Links count ticks, which a busy machine skips, while fencing goes by the clock. */
const SESSION_TIMEOUT_MS = 20_000;
/** Longer than every timeout between nodes. */
const LASTING_MS = SESSION_TIMEOUT_MS + 4_000;

type Received = { readonly messages: { value: string; receipt: string }[] };

let cluster: TestCluster;
let log: LogLine[];
const cleanUps: (() => unknown)[] = [];

async function start(nodes: number, shards: number): Promise<void> {
  log = [];
  const settings = {
    'num.shards': shards,
    'log.level': 'info',
    'broker.session.timeout.ms': SESSION_TIMEOUT_MS,
  };
  cluster = await startCluster({ nodes, settings, onLog: (line) => log.push(line) });
}

test.after.each(async () => {
  await Promise.allSettled(cleanUps.splice(0).map((cleanUp) => cleanUp()));
  await cluster.close();
});

const urlOf = (nodeId: number) => cluster.urls[nodeId - 1] as string;
const addressOf = (name: string, nodeId: number) => cluster.brokersOf(name)[nodeId - 1] as string;

/** Retries, because on a busy machine the first creation can time out. */
function createQueue(name: string, configs = {}): Promise<boolean> {
  const create = () => post(`${urlOf(1)}/queues`, { name, configs, ifNotExists: true });
  return until(`the queue ${name}`, () => create().then(() => true));
}

async function controllerId(): Promise<number> {
  const response = await fetch(`${urlOf(1)}/cluster`);
  return ((await response.json()) as { controllerId: number }).controllerId;
}

/** A gauge of each node. */
function gauges(name: string, nodeIds = cluster.nodeIds): Promise<number[]> {
  const read = async (nodeId: number) => {
    const page = await (await fetch(`${urlOf(nodeId)}/metrics`)).text();
    return Number(new RegExp(`^${name} (\\d+)$`, 'm').exec(page)?.[1]);
  };
  return Promise.all(nodeIds.map(read));
}

function write(client: Client, queue: string, text: string): Promise<unknown> {
  return client.write(queue, { body: Buffer.from(text), key: text, headers: {}, isText: true });
}

/** Receives and acknowledges until `count` messages have arrived and no more are available. */
async function drain(nodeId: number, queue: string, count: number): Promise<string[]> {
  const url = `${urlOf(nodeId)}/queues/${queue}`;
  const values: string[] = [];
  await until(`the messages of ${queue}`, async () => {
    const { messages } = (await post(`${url}/receive`, { max: 100 })) as Received;
    values.push(...messages.map(({ value }) => value));
    if (messages.length > 0) await post(`${url}/ack`, { receipts: messages.map((m) => m.receipt) });
    return messages.length === 0 && values.length >= count;
  });
  return values.sort();
}

async function openChannel(nodeId: number): Promise<Channel> {
  const connection = await connectAmqp(`amqp://${addressOf('amqp', nodeId)}`, { noDelay: true });
  cleanUps.push(() => connection.close());
  return connection.createChannel();
}

for (const place of ['an end', 'the middle'] as const) {
  test(`each protocol works on each node, with the controller at ${place} of the cut`, async () => {
    await start(3, place === 'an end' ? 2 : 1);
    const controller = await controllerId();
    const [a, b] = cluster.nodeIds.filter((id) => id !== controller) as [number, number];
    const ends = [a, place === 'an end' ? controller : b] as const;
    await createQueue('all');
    const cases = Object.entries(PROTOCOLS).flatMap(([protocol, open]) =>
      cluster.nodeIds.map(async (nodeId) => {
        const [writer, reader] = [await open(cluster, nodeId - 1), await open(cluster, nodeId - 1)];
        cleanUps.push(writer.close, reader.close);
        return { name: `${protocol}-${nodeId}`, writer, reader };
      }),
    );
    const clients = await Promise.all(cases);
    for (const { name } of clients) await createQueue(name);
    const written: string[] = [];
    const writeAll = async (phase: string): Promise<void> => {
      written.push(...clients.map(({ name }) => `${name} ${phase}`));
      await Promise.all(
        clients.map(({ name, writer }) => write(writer, 'all', `${name} ${phase}`)),
      );
    };

    await writeAll('before');
    cluster.cut(...ends);
    await Promise.all([writeAll('at the cut'), cluster.clock.advance(LASTING_MS)]);
    await writeAll('during');
    const roundTrips = clients.map(async ({ name, writer, reader }) => {
      await write(writer, name, name);
      assert.equal(
        (await reader.read(name, 1)).map(({ body }) => String(body)),
        [name],
      );
    });
    await Promise.all(roundTrips);
    assert.equal(await drain(a, 'all', written.length), written.splice(0).sort());
    assert.equal(await gauges('lograft_peers_relayed', ends), [1, 1]);
    const via = 6 - ends[0] - ends[1];
    assert.ok(
      log.some((line) => line.node === a && line['peer'] === ends[1] && line['via'] === via),
    );

    cluster.heal();
    let round = 0;
    await until('the direct link', async () => {
      await Promise.all([writeAll(`healing ${round++}`), cluster.clock.advance(1_000)]);
      return (await gauges('lograft_peer_tunnels', [via]))[0] === 0;
    });
    await writeAll('after');
    assert.equal(await drain(ends[1], 'all', written.length), written.sort());
    assert.equal(await gauges('lograft_peers_relayed'), [0, 0, 0]);
  });
}

/** Each runs with one client on node `a` and one on node `b`, under a name of its own. */
const FEATURES: Record<string, (name: string, a: number, b: number) => Promise<void>> = {
  async 'delayed messages and dead letters'(name, a, b) {
    await createQueue(`${name}-dead`);
    await createQueue(name, { 'dead.letter.topic': `${name}-dead` });
    await post(`${urlOf(a)}/queues/${name}/messages`, [{ value: 'late', delay: '100ms' }]);
    const url = `${urlOf(b)}/queues/${name}`;
    const { messages } = (await post(`${url}/receive`, { wait: '30s' })) as Received;
    await post(`${url}/reject`, { receipt: messages[0]?.receipt });
    assert.equal(await drain(a, `${name}-dead`, 1), ['late']);
  },
  async 'exclusive queues and direct replies'(_name, a, b) {
    const [client, server] = [await openChannel(a), await openChannel(b)];
    const { queue } = await server.assertQueue('', { exclusive: true });
    const replyTo = 'amq.rabbitmq.reply-to';
    const reply = take(client, replyTo, 1, { noAck: true });
    await client.checkQueue(replyTo);
    client.sendToQueue(queue, Buffer.from('ping'), { replyTo });
    const [request] = await take(server, queue, 1);
    server.sendToQueue(request?.properties.replyTo, Buffer.from('pong'));
    assert.is(String((await reply)[0]?.content), 'pong');
  },
  async 'atomic commits'(name, a, b) {
    await createQueue(name);
    const client = new StompClient(addressOf('stomp', a));
    cleanUps.push(() => client.socket.destroy());
    await client.connect();
    await client.must('BEGIN', { transaction: 't' });
    await client.must('SEND', { destination: `/queue/${name}`, transaction: 't' }, 'committed');
    await client.must('COMMIT', { transaction: 't' });
    assert.equal(await drain(b, name, 1), ['committed']);
  },
  async 'retained messages and QoS 2'(name, a, b) {
    const [publisher, subscriber] = [
      await openMqtt(cluster, a - 1),
      await openMqtt(cluster, b - 1),
    ];
    cleanUps.push(
      () => publisher.client.endAsync(),
      () => subscriber.client.endAsync(),
    );
    await publisher.client.publishAsync(name, 'retained', { qos: 1, retain: true });
    await subscriber.client.subscribeAsync(name, { qos: 2 });
    await subscriber.received(1);
    await publisher.client.publishAsync(name, 'live', { qos: 2 });
    assert.equal(
      (await subscriber.received(2)).map(({ body }) => String(body)),
      ['retained', 'live'],
    );
  },
  async 'MQTT session takeover'(clientId, a, b) {
    const options = { clientId, clean: false, reconnectPeriod: 0 };
    const first = await connectAsync(`mqtt://${addressOf('mqtt', a)}`, options);
    await first.subscribeAsync(clientId, { qos: 1 });
    const second = await connectAsync(`mqtt://${addressOf('mqtt', b)}`, options);
    cleanUps.push(
      () => first.end(true),
      () => second.end(true),
    );
    const received: string[] = [];
    second.on('message', (_topic, body) => received.push(String(body)));
    await second.publishAsync(clientId, 'kept', { qos: 1 });
    await until('the takeover', () => !first.connected && received.includes('kept'));
  },
  async 'RocketMQ locks'(topic, a, b) {
    const mqSet = [{ topic, brokerName: 'lograft', queueId: 0 }];
    const lock = async (nodeId: number) => {
      const client = new RocketMqClient(addressOf('rocketmq', nodeId));
      cleanUps.push(() => client.close());
      await client.send(topic, 'first');
      const request = { consumerGroup: topic, clientId: `on-${nodeId}`, mqSet };
      return JSON.parse(String((await client.must(REQUEST.LOCK, {}, request)).body)).lockOKMQSet;
    };
    assert.equal([await lock(a), await lock(b)], [mqSet, []]);
  },
  async 'Kafka transactions and groups'(topic) {
    const kafka = kafkaOf(cluster);
    const [admin, producer] = [kafka.admin(), kafka.producer({ transactionalId: topic })];
    cleanUps.push(
      () => admin.disconnect(),
      () => producer.disconnect(),
    );
    await admin.createTopics({ topics: [{ topic, numPartitions: 3 }] });
    await producer.connect();
    for (const value of ['abort', 'commit'] as const) {
      const transaction = await producer.transaction();
      await transaction.send({
        topic,
        messages: [0, 1, 2].map((partition) => ({ partition, value })),
      });
      await transaction[value]();
    }
    const { consumer, values } = await readTopic(kafka, topic, topic);
    cleanUps.push(() => consumer.disconnect());
    await until('the committed records', () => values.length >= 3);
    assert.equal(values, ['commit', 'commit', 'commit']);
  },
};

test('what needs both ends of the cut works, also after each has restarted', async () => {
  await start(3, 1);
  cluster.cut(1, 3);
  for (const nodeId of [1, 3]) {
    cluster.kill(nodeId);
    await cluster.start(nodeId);
    await cluster.clock.advance(LASTING_MS);
  }
  for (const [i, [feature, run]] of Object.entries(FEATURES).entries()) {
    await Promise.all([run(`up-${i}`, 1, 3), run(`down-${i}`, 3, 1)]).catch((cause) => {
      throw new Error(`${feature}: ${cause}`, { cause });
    });
  }
});

test('of five nodes, another one relays when the relay dies', async () => {
  await start(5, 1);
  const queues = Array.from({ length: 5 }, (_, i) => `jobs-${i}`);
  for (const queue of queues) await createQueue(queue);
  cluster.cut(1, 2);
  await cluster.clock.advance(LASTING_MS);
  const tunnels = await gauges('lograft_peer_tunnels');
  cluster.kill(1 + tunnels.findIndex((count) => count > 0));
  await cluster.clock.advance(LASTING_MS);
  for (const nodeId of [1, 2]) {
    const roundTrips = queues.map(async (queue) => {
      await post(`${urlOf(nodeId)}/queues/${queue}/messages`, [{ value: `from ${nodeId}` }]);
      assert.equal(await drain(3 - nodeId, queue, 1), [`from ${nodeId}`]);
    });
    await Promise.all(roundTrips);
  }
});

test('a node that was isolated or restarted is not relayed to', async () => {
  await start(3, 1);
  for (const nodeId of cluster.nodeIds) {
    cluster.cut(nodeId);
    await cluster.clock.advance(4_000);
    cluster.heal();
    await cluster.clock.advance(3_000);
    cluster.kill(nodeId);
    await cluster.clock.advance(1_000);
    await cluster.start(nodeId);
    await cluster.settle();
  }
  assert.equal(
    log.filter((line) => 'via' in line),
    [],
  );
});

test('a node that is cut off from all others is not ready, and only that one', async () => {
  await start(3, 1);
  const statuses = async () => {
    const responses = await Promise.all([1, 2, 3].map((id) => fetch(`${urlOf(id)}/readyz`)));
    return responses.map(({ status }) => status).join();
  };
  cluster.cut(3);
  await cluster.clock.advance(10_000);
  assert.is(await statuses(), '200,200,503');
  assert.match(await (await fetch(`${urlOf(3)}/readyz`)).text(), 'not in contact with a quorum');
  cluster.heal();
  await until('all to be ready', async () => (await statuses()) === '200,200,200');
});

test.run();
