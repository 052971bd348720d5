/** Scheduled messages on a cluster of three, from `service.scheduled` to the target's log. */
import { test } from 'uvu';
import * as assert from 'uvu/assert';
import type { LograftError } from '#src/base/errors.js';
import { DELIVERY_TOPIC, HOLDING_TOPICS } from '#src/base/partition-key.js';
import type { TopicImage } from '#src/control/image/image.js';
import { type ControlOp, changesOf } from '#src/control/operations.js';
import { partitionFor } from '#src/coordinator/partition-for.js';
import { recordChecksum } from '#src/native/checksum.js';
import type { FetchOutcome, ProduceOutcome } from '#src/partition/access.js';
import { encodeBatch, readBatchHeader } from '#src/records/batch.js';
import { iterateRecords, type LogRecord } from '#src/records/records.js';
import { validBatches } from '#src/service/delivery/body-reader.js';
import { dispatcherOf } from '#src/service/delivery/dispatcher-client.js';
import { heldRecord } from '#src/service/scheduled/held-record.js';
import type { ScheduledMessage } from '#src/service/scheduled/scheduled-messages.js';
import { ServiceCluster, TIMEOUT_MS, until } from '../delivery/service-cluster.js';

const [MINUTES, HOURS] = HOLDING_TOPICS as [string, string];
const HOUR_MS = 3_600_000;
const YEAR_MS = 365 * 24 * HOUR_MS;

let nodes: ServiceCluster;
/** The node that the test is connected to. */
let nodeId = 1;

const service = () => nodes.node(nodeId);
const now = () => nodes.cluster.clock.now();
const advance = (ms: number) => nodes.cluster.clock.advance(ms);
const topicOf = (name: string) => service().image().topics.get(name) as TopicImage;
const numbers = (count: number) => Array.from({ length: count }, (_, i) => String(i));

async function control(op: ControlOp): Promise<unknown> {
  const { value } = await service().control(op, TIMEOUT_MS);
  return ([value].flat()[0] as { error: unknown }).error;
}

async function createTopic(name: string, partitions = 1, configs = {}): Promise<void> {
  const topics = [{ name, partitions, replicationFactor: 3, assignments: null, configs }];
  assert.is(await control({ kind: 'createTopics', topics, isValidateOnly: false }), null);
  await until(name, () => topicOf(name));
}

function alterTopic(name: string, configs: Record<string, string>): Promise<unknown> {
  const topics = [{ name, changes: changesOf(configs) }];
  return control({ kind: 'alterConfigs', topics, isValidateOnly: false });
}

function schedule(topic: string, value: string, dueAtMs: number, partition = 0): Promise<void> {
  return service().scheduled.publish({ topic, partition, record: { value }, dueAtMs });
}

function fetchLog(topic: string, partition: number, offset: number): Promise<FetchOutcome> {
  const request = { offset, maxBytes: 1 << 24, isFirst: true, currentLeaderEpoch: -1 };
  const leader = service().leader({ topicId: topicOf(topic).topicId, partition });
  return new Promise((done) => leader.fetch(request, done));
}

/** The whole partition, once it has at least `count` records. */
function read(topic: string, count: number, partition = 0): Promise<LogRecord[]> {
  const records: LogRecord[] = [];
  return until(`${count} records in ${topic}`, async () => {
    const outcome = await fetchLog(topic, partition, records.length);
    const bytes = validBatches(outcome);
    for (let at = 0; at < bytes.length; at += readBatchHeader(bytes, at).sizeBytes) {
      records.push(...iterateRecords(bytes, at));
    }
    const isRead = outcome.error === null && records.length >= outcome.highWatermark;
    return isRead && records.length >= count && records;
  });
}

async function values(topic: string, count: number, partition = 0): Promise<string[]> {
  return (await read(topic, count, partition)).map(({ value }) => `${Buffer.from(value ?? [])}`);
}

test.before(async () => {
  nodes = await ServiceCluster.start();
});
test.after(() => nodes.cluster.close());

test('the first messages create a holding topic, and arrive in order when due', async () => {
  await createTopic('first', 2);
  const sent = numbers(300);
  const dueAtMs = now() + 8_000;
  await Promise.all(sent.map((value) => schedule('first', value, dueAtMs, 1)));
  await schedule('first', 'past', -5, 1);
  assert.equal(await values('first', 1, 1), ['past']);
  await advance(Math.max(0, dueAtMs - now()));
  assert.equal(await values('first', 301, 1), ['past', ...sent]);
  assert.ok((await read('first', 301, 1)).slice(1).every((it) => it.timestamp >= dueAtMs));
  assert.equal(await values('first', 0, 0), []);
  assert.equal(HOLDING_TOPICS.filter(topicOf), [MINUTES]);
});

test('a message is unchanged, and its own attributes do not apply while it waits', async () => {
  await createTopic('same', 1, { 'max.message.bytes': String(5 << 20) });
  const headers = [
    { key: 'lograft-delay-ms', value: Buffer.from('999999999') },
    { key: 'lograft-ttl-ms', value: Buffer.from('0') },
    { key: 'key', value: null },
    { key: '', value: Buffer.of(0xff) },
  ];
  const records = [
    { key: Buffer.of(0xc3, 0), value: null, headers },
    { key: Buffer.alloc(0), value: Buffer.alloc(0), headers: [] },
    // With 74 bytes of framing, this is exactly the limit.
    { key: null, value: Buffer.alloc((5 << 20) - 74, 7), headers: [] },
  ];
  for (const record of records) {
    await service().scheduled.publish({ topic: 'same', partition: 0, record, dueAtMs: now() + 5 });
  }
  const encoded = (all: readonly ScheduledMessage['record'][]) =>
    encodeBatch({ records: all.map((it) => ({ ...it, timestamp: 0 })) }, recordChecksum);
  assert.is(Buffer.compare(encoded(await read('same', 3)), encoded(records)), 0);
});

test('invalid messages are refused', async () => {
  await createTopic('strict', 1, { 'max.message.bytes': '200', 'cleanup.policy': 'compact' });
  const record = { key: 'k', value: '' };
  const cases: [Partial<ScheduledMessage>, string, RegExp][] = [
    [{ topic: 'missing' }, 'NOT_FOUND', /missing/],
    [{ partition: 1 }, 'NOT_FOUND', /no partition 1/],
    [{ topic: MINUTES }, 'INVALID_REQUEST', /internal/],
    [{ dueAtMs: now() + 11 * YEAR_MS }, 'INVALID_REQUEST', /10 years/],
    [{ dueAtMs: Number.NaN }, 'INVALID_REQUEST', /NaN/],
    [{ record: { value: '' } }, 'INVALID_REQUEST', /needs a key/],
    [{ record: { ...record, value: 'x'.repeat(130) } }, 'INVALID_REQUEST', /201 bytes/],
    [
      { record: { ...record, headers: [{ key: 'lograft-moved', value: null }] } },
      'INVALID_REQUEST',
      /reserved/,
    ],
  ];
  for (const [change, code, text] of cases) {
    const message = { topic: 'strict', partition: 0, record, dueAtMs: 0, ...change };
    const published = service().scheduled.publish(message);
    const error = await published.then(
      () => null,
      (thrown: LograftError) => thrown,
    );
    assert.is(error?.code, code);
    assert.match(error?.message ?? '', text);
  }
});

test('clients cannot list, write, configure or delete a holding topic', async () => {
  const ref = { topic: MINUTES, name: MINUTES };
  const { topicId } = topicOf(MINUTES);
  const pause = changesOf({ paused: 'true' });
  assert.equal(service().queues.list(), []);
  const errors = [
    await alterTopic(MINUTES, { 'queue.enable': 'false' }),
    await control({ kind: 'deleteTopics', topics: [{ topicId }] }),
    await control({ kind: 'alterSubscription', ...ref, changes: pause, topicChanges: [] }),
  ];
  assert.equal(errors, ['INVALID_REQUEST', 'INVALID_REQUEST', 'INVALID_REQUEST']);
  assert.is(await control({ kind: 'deleteSubscription', ...ref }), 'RESOURCE_NOT_FOUND');
  const batch = encodeBatch({ records: [{ value: 'x' }] }, recordChecksum);
  const leader = nodes.node(nodes.cluster.leaderOf(MINUTES, 0) as number);
  const options = { acks: -1, timeoutMs: TIMEOUT_MS } as const;
  const { error } = await new Promise<ProduceOutcome>((done) => {
    leader.publish({ topicId, partition: 0 }, batch, 0, batch.length, options, done);
  });
  assert.is(error, 'INVALID_RECORD');

  const changes = changesOf({ 'message.ttl.ms': '0' });
  const resources = [{ type: 'group', name: MINUTES, changes, isReplacement: false }] as const;
  assert.is(await control({ kind: 'alterDynamicConfigs', resources, isValidateOnly: false }), null);
  await schedule('first', 'not expired', 0);
  assert.equal(await values('first', 1), ['not expired']);
});

test('a full target keeps its order and holds up no other', async () => {
  await createTopic('full', 1, { 'queue.enable': 'true', 'queue.max.bytes': '1000' });
  // Every holding partition serves one of these.
  await createTopic('free', 3);
  const sent = ['x'.repeat(2_000), ...numbers(1_500)];
  await Promise.all(sent.map((value) => schedule('full', value, 0)));
  for (const partition of [0, 1, 2]) {
    await schedule('free', 'passes', 0, partition);
    assert.equal(await values('free', 1, partition), ['passes']);
  }
  assert.equal(await values('full', 0), []);
  assert.is(await alterTopic('full', { 'queue.max.bytes': '-1' }), null);
  await schedule('full', 'last', 0);
  await advance(2_000);
  assert.equal(await values('full', sent.length + 1), [...sent, 'last']);
});

test('a message for a deleted topic does not reach a new one of the same name', async () => {
  await createTopic('again');
  const { topicId } = topicOf('again');
  await schedule('again', 'dropped', now() + 5_000);
  assert.is(await control({ kind: 'deleteTopics', topics: [{ topicId }] }), null);
  await until('the deletion', () => topicOf('again') === undefined);
  await createTopic('again');
  await schedule('again', 'kept', now() + 5_000);
  await advance(5_000);
  assert.equal(await values('again', 1), ['kept']);
});

test('messages arrive once and in order while nodes are killed', async () => {
  await createTopic('killed');
  const killCount = 3;
  const sent = numbers(30 * killCount);
  const startMs = now() + 500;
  await Promise.all(sent.map((value, i) => schedule('killed', value, startMs + 160 * i)));
  const partition = partitionFor(topicOf('killed').topicId, 3);
  const state = dispatcherOf(service().image(), { topicId: topicOf(MINUTES).topicId, partition });
  const roles = [
    [DELIVERY_TOPIC, state?.partition ?? -1],
    ['killed', 0],
    [MINUTES, partition],
  ] as const;
  for (const [topic, index] of roles.slice(0, killCount)) {
    await advance(1_000);
    const victim = await until('a leader', () => nodes.cluster.leaderOf(topic, index));
    nodeId = (victim % 3) + 1;
    nodes.cluster.kill(victim);
    await advance(3_000);
    await nodes.restart(victim);
  }
  await advance(Math.max(0, startMs + 160 * sent.length - now()));
  assert.equal(await values('killed', sent.length), sent);
  assert.ok(
    (await read('killed', sent.length)).every((it, i) => it.timestamp >= startMs + 160 * i),
  );
});

test('a long delay does not keep shorter ones from being trimmed', async () => {
  await createTopic('long');
  await schedule('long', 'hour', now() + HOUR_MS);
  await schedule('long', 'decade', now() + 10 * YEAR_MS);
  await advance(HOUR_MS);
  assert.equal(await values('long', 1), ['hour']);
  for (const topic of [MINUTES, HOURS]) {
    for (const partition of [0, 1, 2]) {
      await until(`${topic} to be trimmed`, async () => {
        const { logStartOffset, highWatermark } = await fetchLog(topic, partition, 0);
        return logStartOffset >= 0 && logStartOffset === highWatermark;
      });
    }
  }
  assert.equal(await values('long', 1), ['hour']);
  const depth = /^lograft_subscription_depth\{topic="__scheduled~years".*"scheduled"\} 1$/m;
  await until('the metric', async () => {
    const scrape = async (url: string) => (await fetch(`${url}/metrics`)).text();
    return depth.test((await Promise.all(nodes.cluster.urls.map(scrape))).join('\n'));
  });
});

test('the stored format is unchanged', () => {
  const record = { key: 'k', value: 'v', headers: [{ key: 'h', value: null }] };
  assert.equal(heldRecord({ topicId: 'id', partition: 1, createdAt: 2 }, record, 4, 3), {
    key: 'id:1:2',
    value: 'v',
    headers: [
      { key: 'lograft-deliver-at', value: Buffer.from('4') },
      { key: 'key', value: Buffer.from('k') },
      { key: ':h', value: null },
    ],
    timestamp: 3,
  });
});

test.run();
