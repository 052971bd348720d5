/** Java's KafkaShareConsumer, and Kafka's tools for share groups. time limit: 480 s */
import { join } from 'node:path';
import { Kafka, logLevel, type Message } from 'kafkajs';
import { test } from 'uvu';
import * as assert from 'uvu/assert';
import { Child } from '../support/child.js';
import { javaArguments, missingJavaClient } from '../support/clients.js';
import { TestCluster } from '../support/cluster.js';
import { testWith } from '../support/requires.js';
import { waitFor } from '../support/wait-for.js';
import { REPOSITORY } from '../tidy/source-tree.js';
import { KafkaTools } from './kafka-tools.js';

const SOURCE = join(REPOSITORY, 'test/conformance/java/ShareWorker.java');
const WAIT = { timeoutMs: 90_000, everyMs: 50 };

const missing = missingJavaClient();
const javaTest = testWith(missing);
let cluster: TestCluster;
let tools: KafkaTools;
let jvm: Child;

if (missing === null) {
  cluster = await TestCluster.start({});
  tools = new KafkaTools(['--bootstrap-server', cluster.bootstrap.join()]);
  jvm = new Child('java', [...javaArguments(), SOURCE, cluster.bootstrap.join()]);
  test.after(async () => {
    await Promise.all([tools.close(), jvm.kill()]);
    await cluster.down();
  });
}

/** Creates a topic, and configures the group of the same name. */
async function prepare(name: string, partitions: number, ...configs: string[]): Promise<void> {
  await cluster.mustRun(['topic', 'create', name, '--partitions', String(partitions)]);
  const all = ['share.auto.offset.reset=earliest', ...configs].join();
  await tools.linesOf('configs', '--alter', '--group', name, '--add-config', all);
}

async function produce(topic: string, messages: Message[]): Promise<void> {
  const producer = new Kafka({
    brokers: [...cluster.bootstrap],
    logLevel: logLevel.NOTHING,
  }).producer();
  await producer.connect();
  await producer.send({ topic, messages }).finally(() => producer.disconnect());
}

/** Each value is the record's partition and offset. */
function numbered(length: number, partitions: number): Message[] {
  return Array.from({ length }, (_, i) => ({
    partition: i % partitions,
    value: `${i % partitions}-${Math.floor(i / partitions)}`,
  }));
}

/** The details of one kind of event, from the consumers whose name starts with `prefix`. */
function events(prefix: string, kind: string): string[] {
  const pattern = new RegExp(`^${prefix}\\d* ${kind} (.*)`);
  return jvm.lines.flatMap((line) => pattern.exec(line)?.[1] ?? []);
}

async function close(...names: string[]): Promise<void> {
  for (const name of names) {
    jvm.send(name);
    await jvm.line(new RegExp(`^${name} closed`), WAIT.timeoutMs);
    assert.equal(events(name, 'threw'), []);
  }
}

async function groupTool(group: string, args: string): Promise<string> {
  return (await tools.linesOf('shareGroups', '--group', group, ...args.split(' '))).join('\n');
}

javaTest(
  'three implicit consumers share two partitions, and the tools manage the group',
  async () => {
    await prepare('work', 2);
    const names = ['work1', 'work2', 'work3'];
    for (const name of names) jvm.send(`${name} work max.poll.records=10`);
    await waitFor(
      'the members',
      async () =>
        /Stable +3/.test(
          (await tools.run('shareGroups', '--group', 'work', '--describe', '--state')).lines.join(),
        ),
      WAIT,
    );
    assert.match(await groupTool('work', '--describe --members --verbose'), /work:0/);
    assert.match((await cluster.mustRun(['group', 'describe', 'work'])).stdout, /Stable/);
    const messages = numbered(2_000, 2);
    await produce('work', messages);
    await waitFor('all acknowledgements', () => events('work', 'acked').length >= 2_000, WAIT);
    await close(...names);
    assert.equal(events('work', 'got').sort(), messages.map(({ value }) => `${value} 1`).sort());
    for (const name of names) assert.ok(events(name, 'got').length > 0, name);

    assert.equal(await tools.linesOf('shareGroups', '--list'), ['work']);
    assert.match(await groupTool('work', '--describe'), /work +work +1 +1000 +0/);
    await groupTool('work', '--reset-offsets --topic work --to-earliest --execute');
    assert.match(await groupTool('work', '--describe'), /work +work +1 +0 +1000/);
    const printed = await tools.linesOf(
      'shareConsumer',
      '--group',
      'work',
      '--topic',
      'work',
      '--max-messages',
      '5',
    );
    assert.is(printed.filter((line) => /^\d-\d+$/.test(line)).length, 5);
    assert.match(await groupTool('work', '--delete-offsets --topic work'), /Successful/);
    assert.match(await groupTool('work', '--delete'), /successful/);
    assert.equal(await tools.linesOf('shareGroups', '--list'), []);
  },
);

javaTest('explicit acknowledgements retry, dead-letter and renew', async () => {
  await prepare(
    'explicit',
    1,
    'share.record.lock.duration.ms=5000',
    'share.delivery.count.limit=3',
    'retry.delays=[100ms,200ms]',
    'dead.letter.topic=dead',
  );
  await produce(
    'explicit',
    ['ACCEPT', 'RELEASE', 'REJECT'].map((value) => ({ value })),
  );
  jvm.send('explicit explicit share.acknowledgement.mode=explicit');
  await jvm.line(/got RELEASE 3/, WAIT.timeoutMs);
  await produce('explicit', [{ value: 'SLOW' }]);
  await jvm.line(/^explicit finished/, WAIT.timeoutMs);
  await close('explicit');
  assert.is(
    [...new Set(events('explicit', 'got'))].join(),
    'ACCEPT 1,RELEASE 1,REJECT 1,RELEASE 2,RELEASE 3,SLOW 1',
  );
  assert.equal(events('explicit', 'failed'), []);
  assert.equal(await cluster.consumed('dead'), ['REJECT', 'RELEASE']);
  assert.match(await groupTool('explicit', '--describe'), /explicit +0 +4 +0/);
});

javaTest('headers delay and prioritize records, in record-limit mode', async () => {
  await prepare('headers', 1);
  await produce('headers', [
    { value: 'low' },
    { value: 'high', headers: { 'lograft-priority': '5' } },
  ]);
  jvm.send('headers headers share.acquire.mode=record_limit max.poll.records=1');
  await jvm.line(/got low/, WAIT.timeoutMs);
  const dueAtMs = Date.now() + 5_000;
  await produce('headers', [
    { value: 'later', headers: { 'lograft-deliver-at': String(dueAtMs) } },
    { value: 'now' },
  ]);
  await jvm.line(/got later/, WAIT.timeoutMs);
  assert.ok(Date.now() >= dueAtMs);
  await close('headers');
  assert.equal(events('headers', 'got'), ['high 1', 'low 1', 'now 1', 'later 1']);
});

javaTest('kill -9 of a leader loses no record and repeats no acknowledged one', async () => {
  await prepare('crash', 3, 'share.record.lock.duration.ms=10000');
  await produce('crash', numbered(6_000, 3));
  const leader = await cluster.leaderOf('crash', 0);
  for (const name of ['crash1', 'crash2']) jvm.send(`${name} crash max.poll.records=20`);
  const delivered = () => new Set(events('crash', 'got').map((text) => text.split(' ')[0])).size;
  await waitFor('progress', () => events('crash', 'acked').length > 200, WAIT);
  cluster.signal(leader, 'SIGKILL');
  assert.ok(delivered() < 6_000);
  await waitFor('every record', () => delivered() === 6_000, WAIT);
  await waitFor(
    'no lag',
    async () => (await groupTool('crash', '--describe')).match(/ 2000 +0\b/g)?.length === 3,
    WAIT,
  );
  await close('crash1', 'crash2');
  const acked = new Set<string | undefined>();
  for (const [name, event, id] of jvm.lines.map((line) => line.split(' '))) {
    if (!name?.startsWith('crash')) continue;
    if (event === 'acked') acked.add(id);
    else if (event === 'got') assert.not(acked.has(id), `${id} came after its acknowledgement`);
  }
});

test.run();
