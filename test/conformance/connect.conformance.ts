/**
 * Distributed Kafka Connect copies a growing file through a topic, with an exactly-once source. The
 * restarted worker has only its compacted topics to resume from. time limit: 600 s
 */
import { appendFileSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { test } from 'uvu';
import * as assert from 'uvu/assert';
import { Child } from '../support/child.js';
import { javaArguments, missingKafkaJars } from '../support/clients.js';
import { TestCluster } from '../support/cluster.js';
import { EAGER_CLEANER } from '../support/eager-compaction.js';
import { freeBasePort } from '../support/ports.js';
import { testWith } from '../support/requires.js';
import { tempDir } from '../support/temp-dir.js';
import { waitFor } from '../support/wait-for.js';
import { KafkajsDriver } from './drivers/kafkajs.js';
import { GROUPS_AT_ONCE } from './group-scenarios.js';

const WAIT = { timeoutMs: 180_000, everyMs: 250 };
const TOPIC = 'lines';

const directory = tempDir('connect');
const source = join(directory, 'source.txt');
const sink = join(directory, 'sink.txt');
const url = `http://127.0.0.1:${await freeBasePort(1)}`;
let lineCount = 0;

function startWorker(cluster: TestCluster): Child {
  const properties = [
    `bootstrap.servers=${cluster.bootstrap.join()}`,
    `listeners=${url}`,
    'group.id=connect',
    'plugin.discovery=service_load',
    'key.converter=org.apache.kafka.connect.storage.StringConverter',
    'value.converter=org.apache.kafka.connect.storage.StringConverter',
    'exactly.once.source.support=enabled',
    'consumer.isolation.level=read_committed',
    'offset.storage.partitions=1',
    ...['config', 'offset', 'status'].flatMap((store) => [
      `${store}.storage.topic=connect-${store}`,
      `${store}.storage.replication.factor=${cluster.nodeIds.length}`,
      `${store}.storage.segment.ms=500`,
      `${store}.storage.min.cleanable.dirty.ratio=0`,
    ]),
  ];
  const file = join(directory, 'worker.properties');
  writeFileSync(file, properties.join('\n'));
  const main = 'org.apache.kafka.connect.cli.ConnectDistributed';
  return new Child('java', [...javaArguments(), main, file]);
}

async function addConnector(name: string, config: object): Promise<void> {
  const put = async () => {
    const response = await fetch(`${url}/connectors/${name}/config`, {
      method: 'PUT',
      headers: { 'content-type': 'application/json' },
      body: JSON.stringify({ 'connector.class': name, ...config }),
    });
    assert.ok(response.ok, await response.text());
    return true;
  };
  await waitFor(`connector ${name}`, put, WAIT);
}

async function appendAndCompare(): Promise<void> {
  const text = Array.from({ length: 500 }, () => `line ${lineCount++}\n`).join('');
  appendFileSync(source, text);
  await waitFor(`${lineCount} lines`, () => readFileSync(sink, 'utf8').endsWith(text), WAIT);
  assert.fixture(readFileSync(sink, 'utf8'), readFileSync(source, 'utf8'));
}

async function hasCleanedOffsets(cluster: TestCluster): Promise<boolean> {
  const client = new KafkajsDriver(cluster.bootstrap);
  const [first] = await client.read('connect-offset', 'read_uncommitted');
  return first !== undefined && first[0] > 0;
}

testWith(missingKafkaJars())(
  'a file is copied across a restart of worker and brokers',
  async () => {
    const cluster = await TestCluster.start({ settings: [GROUPS_AT_ONCE, EAGER_CLEANER] });
    await cluster.createTopic(TOPIC, 1);
    writeFileSync(source, '');
    let worker = startWorker(cluster);
    try {
      await addConnector('FileStreamSource', { file: source, topic: TOPIC });
      await addConnector('FileStreamSink', { file: sink, topics: TOPIC });
      do {
        assert.ok(lineCount < 50_000, 'the source offsets were never compacted');
        await appendAndCompare();
      } while (!(await hasCleanedOffsets(cluster)));
      // The file sink is at-least-once, so it must get the chance to commit its offsets.
      await worker.kill('SIGTERM', WAIT.timeoutMs);
      await cluster.crashAndRestart(cluster.nodeIds);
      worker = startWorker(cluster);
      await appendAndCompare();
    } finally {
      await worker.kill();
      await cluster.down();
    }
  },
);

test.run();
