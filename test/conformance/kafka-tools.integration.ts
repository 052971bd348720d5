/**
 * Kafka's own command line tools against a cluster of ours: what they ask for is answered, and what
 * they print is so. time limit: 300 s
 */
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { test } from 'uvu';
import * as assert from 'uvu/assert';
import { missingJavaClient } from '../support/clients.js';
import { TestCluster } from '../support/cluster.js';
import { testWith } from '../support/requires.js';
import { tempDir } from '../support/temp-dir.js';
import { waitFor } from '../support/wait-for.js';
import { KafkaTools } from './kafka-tools.js';
import { KafkajsDriver } from './drivers/kafkajs.js';

const missing = missingJavaClient();
const kafkaTest = testWith(missing);
const cluster = missing === null ? await TestCluster.start() : null;
const bootstrap = cluster?.bootstrap.join(',') ?? '';
const tools = new KafkaTools(['--bootstrap-server', bootstrap]);

test.after(async () => {
  await tools.close();
  await cluster?.down();
});

kafkaTest('kafka-topics: every partition once, whatever fits a page', async () => {
  await cluster?.createTopic('paged', 10);
  const page = ['--partition-size-limit-per-response', '3'];
  const lines = await tools.linesOf('topics', '--describe', '--topic', 'paged', ...page);
  const told = lines.flatMap((line) => /Partition: (\d+)\tLeader: [123]\t/.exec(line)?.[1] ?? []);
  assert.equal(
    told.map(Number),
    Array.from({ length: 10 }, (_, i) => i),
  );
});

kafkaTest('kafka-metadata-quorum: the controller leads, nobody is behind', async () => {
  const status = await cluster?.status();
  const lines = await tools.linesOf('quorum', 'describe', '--status');
  const told = new Map(lines.map((line) => line.split(/:\s+/, 2) as [string, string]));
  assert.is(told.get('ClusterId'), status?.clusterId);
  assert.is(Number(told.get('LeaderId')), status?.controllerId);
  assert.is(told.get('MaxFollowerLag'), '0');
  const replicas = await tools.linesOf('quorum', 'describe', '--replication');
  assert.is(replicas.filter((line) => /\t(Leader|Follower)\s*$/.test(line)).length, 3);
});

kafkaTest('kafka-configs: sets, describes and deletes quotas', async () => {
  for (const [key, ...entity] of [
    ['producer_byte_rate', '--user-defaults', '--client', 'greedy'],
    ['connection_creation_rate', '--ip', '::1'],
  ] as const) {
    const configs = async (...args: string[]) =>
      (await tools.linesOf('configs', ...entity, ...args)).join('\n');
    await configs('--alter', '--add-config', `${key}=1024`);
    assert.match(await configs('--describe'), `${key}=1024`);
    await configs('--alter', '--delete-config', key);
    assert.not.match(await configs('--describe'), key);
  }
});

kafkaTest('kafka-configs: alters and describes broker and group configs', async () => {
  const cases = [
    [['brokers', '--entity-default'], 'log.retention.ms', 'DYNAMIC_DEFAULT_BROKER_CONFIG'],
    [['brokers', '--entity-name', '2'], 'message.max.bytes', 'DYNAMIC_BROKER_CONFIG'],
    [['groups', '--entity-name', 'g'], 'consumer.session.timeout.ms', 'DYNAMIC_GROUP_CONFIG'],
  ] as const;
  for (const [entity, name, source] of cases) {
    const configs = async (...args: string[]) =>
      (await tools.linesOf('configs', '--entity-type', ...entity, ...args)).join('\n');
    await configs('--alter', '--add-config', `${name}=50000`);
    assert.match(await configs('--describe'), `synonyms={${source}:${name}=50000`);
    await configs('--alter', '--delete-config', name);
    assert.not.match(await configs('--describe'), name);
  }
  const refused = await tools.run(
    'configs',
    '--alter',
    '--broker',
    '1',
    '--add-config',
    'num.shards=2',
  );
  assert.is(refused.status, 1);
  assert.match(refused.lines.join('\n'), 'Cannot update num.shards dynamically');
});

kafkaTest('kafka-reassign-partitions: back to the plan that it told, directories too', async () => {
  await cluster?.createTopic('placed', 1);
  const plan = join(tempDir('plan'), 'plan.json');
  const place = { topic: 'placed', partition: 0, replicas: [1, 2, 3] };
  writeFileSync(plan, JSON.stringify({ version: 1, partitions: [place] }));
  const act = (verb: string) => tools.linesOf('reassign', '--reassignment-json-file', plan, verb);
  const lines = await act('--execute');
  const before = lines.find((line) => line.startsWith('{')) ?? '';
  assert.match(before, /"log_dirs":\["\/.*\/node-\d"/);
  const isThere = async () => /placed-0 is completed/.test((await act('--verify')).join('\n'));
  await waitFor('the end of the move', isThere);
  writeFileSync(plan, before);
  const back = await act('--execute');
  assert.is(back.filter((line) => line.includes('started moving log directory')).length, 3);
  const verified = await act('--verify');
  assert.is(verified.filter((line) => line.includes('completed successfully')).length, 3);
});

kafkaTest('kafka-features: the level is shown, and rises by itself', async () => {
  const [line = '', share = '', transactions = '', ...others] = await tools.linesOf(
    'features',
    'describe',
  );
  assert.match(line, /^Feature: lograft\.feature\.level\s.*FinalizedVersionLevel: [1-9]/);
  assert.match(share, /^Feature: share\.version\s.*FinalizedVersionLevel: 1/);
  assert.match(transactions, /^Feature: transaction\.version\s.*FinalizedVersionLevel: 2/);
  assert.equal(others, []);
  const { status, lines } = await tools.run('features', 'upgrade', '--feature', 'kraft.version=1');
  assert.is(status, 1);
  assert.match(lines.join('\n'), 'There is no feature kraft.version');
});

kafkaTest('kafka-get-offsets: what is on disk, and nothing in remote storage', async () => {
  await cluster?.createTopic('offsets', 1);
  const ask = (time: string) => tools.linesOf('offsets', '--topic', 'offsets', '--time', time);
  assert.equal(await ask('earliest-local'), ['offsets:0:0']);
  assert.equal(await ask('latest-tiered'), []);
  assert.equal(await ask('earliest-pending-upload'), []);
});

kafkaTest('kafka-transactions: lists, describes and aborts an open transaction', async () => {
  await cluster?.createTopic('held', 1);
  const client = new KafkajsDriver(bootstrap.split(','));
  const producer = await client.producer({ transactionalId: 'holder' });
  await producer.begin();
  await producer.send('held', [['key', 'value']]);
  await client.close();
  const rows = async (...args: string[]) =>
    (await tools.linesOf('transactions', ...args)).slice(1).join();
  const partition = ['--topic', 'held', '--partition', '0'];
  assert.match(await rows('list'), /^holder\s.*Ongoing/);
  assert.match(await rows('describe', '--transactional-id', 'holder'), /Ongoing.*held-0/);
  assert.is(await rows('find-hanging', ...partition, '--max-transaction-timeout', '0'), '');
  assert.match(await rows('describe-producers', ...partition), /\s0\s*$/);
  await rows('abort', ...partition, '--start-offset', '0');
  assert.match(await rows('describe-producers', ...partition), /\sNone\s*$/);
});

test.run();
