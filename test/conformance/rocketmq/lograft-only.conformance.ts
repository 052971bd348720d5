/**
 * RocketMQ's Java clients with what only lograft has: topics shared with Kafka clients, groups in
 * the console's API, and its own TLS, users and ACLs. time limit: 900 s
 */
import { CompressionTypes, Kafka, type KafkaMessage, logLevel } from 'kafkajs';
import { test } from 'uvu';
import * as assert from 'uvu/assert';
import { writeCertificates } from '../../support/certificates.js';
import { TestCluster } from '../../support/cluster.js';
import { tempDir } from '../../support/temp-dir.js';
import { waitFor } from '../../support/wait-for.js';
import { javaTest, missingTools, type Observations } from '../jvm.js';
import { JAVA_CLIENTS, nameServersOf, runScenarios, selected, topicOf } from './clients.js';
import type { Transcripts } from './expected.js';

const SECRET = 'the-secret-key-of-app';
const GRANTS = [
  '--producer --consumer --topic signed- --group g-signed-',
  '--producer --topic bad-keys-',
  '--operation describe --topic denied-',
  '--operation read --group g-denied-',
];
const EXPECTED: Transcripts = {
  'from-kafka': ['received: 0 a paid order-0 eu', 'received: 2 c paid order-2 eu'],
  'to-kafka': ['send: SEND_OK', 'send: SEND_OK'],
  signed: ['first send: SEND_OK', 'batch: SEND_OK', 'received: [a, b, c]'],
  'bad-keys': [
    'wrong secret: error 16',
    'unknown user: error 16',
    'unsigned: error 16',
    'stored: 0',
  ],
  denied: ['send: error 16', 'query: error 208', 'pull: error 16', 'stored: 1'],
};
const scenarios = selected('SCENARIOS', Object.keys(EXPECTED));
const pki = await writeCertificates(tempDir());
let cluster: TestCluster;

test.before(async () => {
  if (missingTools !== null) return;
  const secured = { name: 'secured', protocol: 'rocketmq', tls: true, sasl: ['PLAIN'] };
  cluster = await TestCluster.start({
    config: {
      listeners: [{ name: 'kafka' }, { name: 'http' }, { name: 'rocketmq' }, secured],
      tls: pki.tls,
      authorization: { enabled: true, superUsers: ['User:ANONYMOUS'] },
    },
  });
  const create = ['user', 'create', 'app', '--no-password', '--secret-key-file', '-'];
  await cluster.mustRun(create, { input: SECRET });
  for (const grant of GRANTS) {
    await cluster.mustRun(['acl', 'add', '--user', 'app', '--prefixed', ...grant.split(' ')]);
  }
});

test.after(() => cluster?.down());

const kafka = () => new Kafka({ brokers: [...cluster.bootstrap], logLevel: logLevel.NOTHING });

async function run(version: string): Promise<Observations> {
  await produceWithKafka(topicOf('from-kafka', version));
  return runScenarios(
    version,
    [{ broker: 'lograft', nameServers: nameServersOf(cluster), scenarios }],
    {
      'secured.address': nameServersOf(cluster, 'secured')[1] as string,
      'secured.secret': SECRET,
      'tls.test.mode.enable': 'false',
      'tls.client.authServer': 'true',
      'tls.client.trustCertPath': pki.caFile,
    },
  );
}

async function produceWithKafka(topic: string): Promise<void> {
  await cluster.createTopic(topic, 1);
  const messages = ['a', 'b', 'c'].map((value, i) => ({
    key: `order-${i}`,
    value,
    headers: { 'lograft-tag': value === 'b' ? 'draft' : 'paid', region: 'eu' },
  }));
  const producer = kafka().producer();
  await producer.connect();
  await producer.send({ topic, messages, compression: CompressionTypes.GZIP });
  await producer.disconnect();
}

async function consumeWithKafka(topic: string, count: number): Promise<KafkaMessage[]> {
  const consumer = kafka().consumer({ groupId: `${topic}-audit`, maxWaitTimeInMs: 100 });
  const records: KafkaMessage[] = [];
  try {
    await consumer.subscribe({ topic, fromBeginning: true });
    await consumer.run({ eachMessage: async ({ message }) => void records.push(message) });
    await waitFor(`the records of ${topic}`, () => records.length >= count);
  } finally {
    await consumer.disconnect();
  }
  return records;
}

/** What other clients must see after a scenario. */
const AFTERWARDS: Record<string, (topic: string) => Promise<void>> = {
  async 'to-kafka'(topic) {
    const records = await consumeWithKafka(topic, 2);
    assert.equal(
      records.map(({ key, value, headers }) =>
        [key, value, headers?.['lograft-tag'], headers?.['region']].map(String),
      ),
      ['short', 'compressed '.repeat(1_000)].map((body) => ['order-1', body, 'paid', 'eu']),
    );
  },
  async 'from-kafka'(topic) {
    const response = await fetch(`http://127.0.0.1:${cluster.address('http').port}/groups`);
    assert.match(await response.text(), `"g-${topic}"`);
  },
};

for (const version of JAVA_CLIENTS) {
  let running: Promise<Observations> | undefined;
  for (const scenario of scenarios) {
    javaTest(`client ${version}: ${scenario}`, async () => {
      running ??= run(version);
      assert.equal((await running)('lograft', scenario), EXPECTED[scenario]);
      await AFTERWARDS[scenario]?.(topicOf(scenario, version));
    });
  }
}

test.run();
