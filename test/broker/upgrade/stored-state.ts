/** Writes one of each kind of durable state to a cluster, and reads it back for comparison. */
import { createHash } from 'node:crypto';
import kafkajs, { type Admin } from 'kafkajs';
import * as assert from 'uvu/assert';
import { recordChecksum } from '#src/native/checksum.js';
import { ERROR } from '#src/protocol/kafka/errors.js';
import { initProducerIdApi } from '#src/protocol/kafka/messages/init-producer-id.js';
import { encodeBatch } from '#src/records/batch.js';
import { HttpClient } from '../../frontend/http/http-client.js';
import { storedCodecs } from '../../support/batch-codecs.js';
import type { TestCluster } from '../../support/cluster.js';
import { commitOffset } from '../../support/group.js';
import { withAdmin } from '../../support/kafkajs-admin.js';
import { KafkaClient } from '../../support/kafka-client.js';
import { produceBytes } from '../../support/produce.js';
import { waitFor } from '../../support/wait-for.js';

const CODECS = ['gzip', 'snappy', 'lz4', 'zstd'];
const TOPIC_CONFIGS: Readonly<Record<string, readonly string[]>> = {
  synced: ['durability=synced', 'segment.bytes=1048576'],
  cached: ['durability=cached', 'segment.bytes=1048576'],
  trimmed: [],
  ...Object.fromEntries(CODECS.map((codec) => [codec, [`compression.type=${codec}`]])),
};
const TOPICS = Object.keys(TOPIC_CONFIGS);
const GROUP = 'readers';
/** One batch each. The large ones fill more than one segment; the small ones go to the WAL. */
const VALUE_BYTES = [10, 600_000, 600_000, 10, 10];

/** Returns the id of the idempotent producer that wrote the records. */
export async function writeState(cluster: TestCluster): Promise<number> {
  await Promise.all(TOPICS.map((topic) => cluster.createTopic(topic, 1, TOPIC_CONFIGS[topic])));
  const client = new KafkaClient(cluster.bootstrap, TOPICS, 'upgrade');
  const producerId = await newProducerId(client);
  for (const topic of TOPICS) {
    for (const sequence of VALUE_BYTES.keys()) await produce(client, topic, producerId, sequence);
  }
  await client.close();
  for (const codec of CODECS) assert.equal(await storedCodecs(cluster.bootstrap, codec), [codec]);
  await cluster.mustRun(['topic', 'alter', 'trimmed', '-c', 'retention.ms=123456789']);
  await cluster.mustRun(['topic', 'trim', 'trimmed', '--before', '3']);
  await commitOffset(cluster.bootstrap, GROUP, 'synced', 2);
  return producerId;
}

/** Everything that {@link writeState} stored, by topic. Throws while a leader is missing. */
export function readState(cluster: TestCluster) {
  return withAdmin(cluster, async (admin) => {
    const states = new Map<string, Awaited<ReturnType<typeof readTopic>>>();
    for (const topic of TOPICS) states.set(topic, await readTopic(cluster, admin, topic));
    return Object.fromEntries(states);
  });
}

/** A retried batch is deduplicated, the next one is appended, and the id is not issued again. */
export async function checkProducer(cluster: TestCluster, producerId: number): Promise<void> {
  const client = new KafkaClient(cluster.bootstrap, TOPICS, 'upgrade');
  for (const topic of TOPICS) {
    for (const sequence of [VALUE_BYTES.length - 1, VALUE_BYTES.length]) {
      assert.is(await produce(client, topic, producerId, sequence), sequence, topic);
    }
  }
  assert.ok((await newProducerId(client)) > producerId);
  await client.close();
}

async function readTopic(cluster: TestCluster, admin: Admin, topic: string) {
  const [range] = await admin.fetchTopicOffsets(topic);
  const [committed] = await admin.fetchOffsets({ groupId: GROUP, topics: [topic] });
  const resources = [{ type: kafkajs.ConfigResourceTypes.TOPIC, name: topic }];
  const described = await admin.describeConfigs({ resources, includeSynonyms: false });
  const configs = described.resources[0]?.configEntries
    .filter(({ configSource }) => configSource === kafkajs.ConfigSource.TOPIC_CONFIG)
    .map(({ configName, configValue }) => `${configName}=${configValue}`)
    .sort();
  const path = `/topics/${topic}/partitions/0/stream?offset=${range?.low}`;
  const response = await fetch(new HttpClient(cluster).url(1, path));
  assert.is(response.status, 200);
  const bytes = Buffer.from(await response.arrayBuffer());
  assert.ok(bytes.length > 0);
  const digest = createHash('sha256').update(bytes).digest('hex');
  const groupOffset = committed?.partitions[0]?.offset;
  return { start: range?.low, end: range?.high, groupOffset, configs, digest };
}

function newProducerId(client: KafkaClient): Promise<number> {
  return waitFor('a producer id', async () => {
    const connection = await client.anyConnection();
    const request = { transactionalId: null, transactionTimeoutMs: 1_000 };
    const { errorCode, producerId } = await connection.request(initProducerIdApi, 1, request);
    return errorCode === ERROR.NONE && producerId;
  });
}

/** Returns the record's offset. Retries, as an idempotent producer may. */
function produce(client: KafkaClient, topic: string, producerId: number, baseSequence: number) {
  const value = Buffer.alloc(VALUE_BYTES[baseSequence] ?? 1, `${baseSequence}`);
  const records = [{ key: Buffer.from(topic), value, timestamp: Date.now() }];
  const batch = { records, producerId, producerEpoch: 0, baseSequence };
  const bytes = encodeBatch(batch, recordChecksum);
  return waitFor(`a write to ${topic}`, async () => {
    await client.refresh();
    const connection = await client.connectionTo(client.leaderOf(topic, 0)?.nodeId ?? -1);
    const call = { topic, partition: 0, bytes, acks: -1, timeoutMs: 5_000 } as const;
    const { errorCode, baseOffset } = await produceBytes(connection, call);
    assert.is(errorCode, ERROR.NONE);
    return baseOffset;
  });
}
