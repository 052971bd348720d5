/**
 * kafkajs, librdkafka and Java fetch from a follower in their rack (KIP-392), and continue when it
 * is killed or loses its replica. The nodes' metrics show which of them served the bytes.
 * time limit: 300 s
 */
import { join } from 'node:path';
import { Kafka, logLevel } from 'kafkajs';
import { test } from 'uvu';
import * as assert from 'uvu/assert';
import { RACK_AWARE_SELECTOR } from '#src/config/settings.js';
import { javaArguments, missingJavaClient, missingRdkafka } from '../support/clients.js';
import { TestCluster } from '../support/cluster.js';
import { Exposition } from '../support/exposition.js';
import { waitInSync } from '../support/in-sync.js';
import { Program } from '../support/program.js';
import { testWith } from '../support/requires.js';
import { waitFor } from '../support/wait-for.js';
import { REPOSITORY } from '../tidy/source-tree.js';
import { makeConsumer, type RdMessage, settled } from './rdkafka.js';

/** Enough to put some on each shard. */
const PARTITIONS = [0, 1, 2, 3, 4, 5];
/** Large enough for sendfile. */
const value = Buffer.alloc(100_000, 'v');
/** Below the five minutes after which clients return to the leader on their own. */
const WAIT = { timeoutMs: 60_000 };

type Fault = 'kill' | 'move';

/** Starts a consumer in rack c that adds an id of each record. Returns its stop function. */
type Consume = (topic: string, keys: Set<string>, fault: Fault) => Promise<() => Promise<unknown>>;

let cluster: TestCluster;
let kafka: Kafka;

test.before(async () => {
  const settings = [
    `replica.selector.class=${RACK_AWARE_SELECTOR}`,
    'nodes.1.rack=a',
    'nodes.2.rack=b',
    'nodes.3.rack=c',
    'num.shards=2',
    'group.initial.rebalance.delay.ms=0',
    'offsets.topic.num.partitions=1',
    'raft.election.timeout.ms=3000',
  ];
  cluster = await TestCluster.start({ settings });
  kafka = new Kafka({ brokers: cluster.bootstrap.slice(0, 1), logLevel: logLevel.NOTHING });
});
test.after(() => cluster.down());

const kafkajs: Consume = async (topic, keys, fault) => {
  // kafkajs stays with a dead replica until its preference expires.
  const metadataMaxAge = fault === 'kill' ? 5_000 : 300_000;
  const consumer = kafka.consumer({
    groupId: topic,
    rackId: 'c',
    maxWaitTimeInMs: 200,
    metadataMaxAge,
  });
  await consumer.subscribe({ topic, fromBeginning: true });
  await consumer.run({ eachMessage: async ({ message }) => void keys.add(String(message.key)) });
  return () => consumer.disconnect();
};

const librdkafka: Consume = async (topic, keys) => {
  const servers = cluster.bootstrap.join();
  const consumer = makeConsumer({
    'bootstrap.servers': servers,
    'group.id': topic,
    'client.rack': 'c',
  });
  await settled((done) => consumer.connect({}, done));
  consumer.setDefaultConsumeTimeout(100);
  consumer.assign(PARTITIONS.map((partition) => ({ topic, partition, offset: 0 })));
  let isStopped = false;
  const polling = (async () => {
    while (!isStopped) {
      const messages = await settled<readonly RdMessage[]>((done) => consumer.consume(10, done));
      for (const { key } of messages) keys.add(String(key));
    }
  })();
  return async () => {
    isStopped = true;
    await polling;
    await settled((done) => consumer.disconnect(done));
  };
};

const java: Consume = (topic, keys) => {
  const source = join(REPOSITORY, 'test/conformance/java/GroupMember.java');
  const configs = [
    `bootstrap.servers=${cluster.bootstrap.join()}`,
    `group.id=${topic}`,
    'auto.offset.reset=earliest',
    'client.rack=c',
  ];
  const member = new Program(['java', ...javaArguments(), source, topic, ...configs], {
    onLine: (line) => /^\d/.test(line) && keys.add(line.split(' ', 2).join()),
  });
  return Promise.resolve(() => {
    member.kill('SIGKILL');
    return member.end;
  });
};

async function recordsServed(nodeId: number, topic: string): Promise<number> {
  const page = await fetch(`http://127.0.0.1:${cluster.basePort + 200 + nodeId}/metrics`);
  const bytes = new Exposition(await page.text()).sum('lograft_topic_bytes_out_total', { topic });
  return Math.floor(bytes / value.length);
}

function assignment(replicas: number[]) {
  return PARTITIONS.map((partition) => ({ partition, replicas }));
}

async function readThrough(fault: Fault, topic: string, consume: Consume): Promise<void> {
  const admin = kafka.admin();
  await admin.createTopics({ topics: [{ topic, replicaAssignment: assignment([1, 2, 3]) }] });
  await waitInSync(cluster, [topic]);
  const producer = kafka.producer();
  await producer.connect();
  const keys = new Set<string>();
  const stop = await consume(topic, keys, fault);
  let sent = 0;
  /** Passes a record through each partition, and returns how many of them the node served. */
  const servedBy = async (nodeId: number): Promise<number> => {
    const before = await recordsServed(nodeId, topic);
    const messages = PARTITIONS.map((partition) => ({ partition, key: String(sent++), value }));
    await producer.send({ topic, messages });
    await waitFor(`${sent} records`, () => keys.size === sent, WAIT);
    return (await recordsServed(nodeId, topic)) - before;
  };
  try {
    await waitFor('reads from node 3', async () => (await servedBy(3)) === PARTITIONS.length, WAIT);
    assert.is(await servedBy(1), 0);
    if (fault === 'kill') cluster.signal(3, 'SIGKILL');
    else
      await admin.alterPartitionReassignments({
        topics: [{ topic, partitionAssignment: assignment([1, 2]) }],
      });
    await waitFor('reads from node 1', async () => (await servedBy(1)) === PARTITIONS.length, WAIT);
  } finally {
    if (fault === 'kill') await cluster.startNode(3);
    await Promise.all([stop(), producer.disconnect(), admin.disconnect()]);
  }
}

for (const fault of ['move', 'kill'] as const) {
  const story = `reads from the follower in its rack, and from the leader after a ${fault}`;
  test(`kafkajs ${story}`, () => readThrough(fault, `kafkajs-${fault}`, kafkajs));
  testWith(missingRdkafka())(`librdkafka ${story}`, () =>
    readThrough(fault, `librdkafka-${fault}`, librdkafka),
  );
  testWith(missingJavaClient())(`Java ${story}`, () => readThrough(fault, `java-${fault}`, java));
}

test.run();
