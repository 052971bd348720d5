/**
 * @platformatic/kafka, which names topics by their ids when it reads: records, idempotent
 * producers, groups. No node dies here: version 1 goes on asking the dead one, until its reader
 * ends with an error. time limit: 240 s
 */
import { fileURLToPath } from 'node:url';
import {
  Consumer,
  MessagesStreamModes,
  Producer,
  ProduceAcks,
  stringDeserializers,
  stringSerializers,
} from '@platformatic/kafka';
import { test } from 'uvu';
import * as assert from 'uvu/assert';
import { Child } from '../support/child.js';
import { TestCluster } from '../support/cluster.js';
import { GROUPS_AT_ONCE, twoMembersAndADeath } from './group-scenarios.js';

const MEMBER = fileURLToPath(new URL('./platformatic-member.js', import.meta.url));

const cluster = await TestCluster.start({ settings: [GROUPS_AT_ONCE] });
const common = {
  clientId: 'conformance',
  bootstrapBrokers: [...cluster.bootstrap],
  retries: 20,
  retryDelay: 200,
};

function openProducer(idempotent: boolean) {
  const acks = ProduceAcks.ALL;
  return new Producer({ ...common, serializers: stringSerializers, idempotent, acks });
}

const producer = openProducer(false);

/** `key value trace`, in the order of the partition, of the first `count` records. */
async function readTopic(topic: string, count: number): Promise<string[]> {
  const consumer = new Consumer({
    ...common,
    groupId: `reader-of-${topic}`,
    deserializers: stringDeserializers,
    maxWaitTime: 200,
  });
  const found: string[] = [];
  const stream = await consumer.consume({ topics: [topic], mode: MessagesStreamModes.EARLIEST });
  for await (const { key, value, headers } of stream) {
    found.push(`${key} ${value} ${headers.get('trace')}`);
    if (found.length === count) break;
  }
  await consumer.close(true);
  return found;
}

test('keys, values and headers come back as they were', async () => {
  await cluster.createTopic('plt-shapes', 1);
  const sent = Array.from({ length: 300 }, (_, i) => [`key-${i % 17}`, `value-${i}`, `t${i}`]);
  const messages = sent.map(([key = '', value = '', trace = '']) => {
    return { topic: 'plt-shapes', key, value, headers: { trace } };
  });
  await producer.send({ messages });
  assert.equal(
    await readTopic('plt-shapes', sent.length),
    sent.map((fields) => fields.join(' ')),
  );
});

test('idempotent producers do not take each other for themselves', async () => {
  const topic = 'plt-exact';
  await cluster.createTopic(topic, 1);
  for (const [i, value] of ['first', 'second', 'third'].entries()) {
    const exact = openProducer(true);
    const { offsets } = await exact.send({ messages: [{ topic, value }] });
    assert.is(offsets?.[0]?.offset, BigInt(i), value);
    await exact.close();
  }
});

const kit = {
  name: 'plt',
  cluster,
  member: (topic: string, group: string) =>
    new Child(process.execPath, [MEMBER, cluster.bootstrap.join(','), topic, group]),
  produce: async (topic: string, partition: number, values: readonly string[]) => {
    await producer.send({ messages: values.map((value) => ({ topic, partition, value })) });
  },
};

test('two members share a group, and one takes over when the other is killed', () =>
  twoMembersAndADeath(kit));

test.after(async () => {
  await producer.close();
  await cluster.kill();
});

test.run();
