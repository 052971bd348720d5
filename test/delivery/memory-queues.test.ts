/** Queues in memory: their bounds, what they free, and repeated writes. */
import { test } from 'uvu';
import * as assert from 'uvu/assert';
import { Prng } from '#src/base/prng.js';
import { PRIORITY_HEADER } from '#src/delivery/attributes.js';
import type { RequestOf, ResponseOf } from '#src/delivery/dispatcher/subscription-host.js';
import type { Disposition } from '#src/delivery/dispatcher-calls.js';
import { MemoryBudget } from '#src/delivery/memory/memory-budget.js';
import { MemoryQueues } from '#src/delivery/memory/memory-queues.js';
import { recordChecksum } from '#src/native/checksum.js';
import { encodeBatch } from '#src/records/batch.js';
import { ACK, leaseRequest, offsetsOf, POLICY, RELEASE } from './dispatcher/harness.js';

const LIMITS = {
  queueBytesMax: 400_000,
  shardBytesMax: 600_000,
  reserveBytes: 100_000,
  shortQueueBytesMax: 20_000,
};
const never = () => () => {};

function batchOf(values: readonly string[], priority = 0, producer = {}): Buffer {
  const headers = [{ key: PRIORITY_HEADER, value: Buffer.from(`${priority}`) }];
  const records = values.map((value) => ({ value, headers }));
  return encodeBatch({ records, ...producer }, recordChecksum);
}

function start() {
  const deferred: (() => void)[] = [];
  const reported: unknown[] = [];
  const names = new Set(['a', 'b', 'c']);
  const policy = { ...POLICY, priorityMax: 9 };
  const soon = (run: () => void) => void deferred.push(run);
  const queues = new MemoryQueues({
    clock: { monotonicMs: () => 0, wallMs: () => 1_000, after: never, wake: never, soon },
    reportError: (_domain, error) => void reported.push(error),
    crc: recordChecksum,
    mover: { plan: never, execute: never },
    isCommitAborted: never,
    budget: new MemoryBudget(() => {}, LIMITS),
    subscriptionOf: (name) =>
      names.has(name) ? { id: 1, topicId: name, name, startOffsets: [], policy } : undefined,
  });
  const call = <M extends 'lease' | 'settle'>(method: M, request: RequestOf<M>) => {
    const responses: unknown[] = [];
    const target = { topicId: 'a', partition: 0, subscriptionId: 1 };
    queues.call(method, target, request, (response) => responses.push(response));
    while (deferred.length > 0) deferred.shift()?.();
    return responses[0] as ResponseOf<M>;
  };
  const lease = (countMax: number, selector?: string) => {
    const { runs } = call('lease', leaseRequest({ countMax, ...(selector && { selector }) }));
    const { records } = queues.read('a', { runs, bytesMax: Infinity });
    const values = records.map((record) => Buffer.from(record?.value ?? []).toString());
    const settle = (disposition: Disposition) => {
      const items = runs.map((run) => ({ run, disposition }));
      call('settle', { consumerId: 'a', items, isRetry: false });
    };
    return { offsets: offsetsOf(runs), values, settle };
  };
  const publish = (name: string, batch: Buffer) => queues.append(name, batch, 'publish');
  return { queues, names, lease, publish, call, reported };
}

test('a queue and its shard are bounded, and short queues keep a reserve', () => {
  const { queues, names, publish } = start();
  const large = batchOf(['x'.repeat(45_000)]);
  const accepted = (name: string) =>
    Array.from({ length: 10 }).filter(() => publish(name, large).error === null).length;
  assert.equal(['a', 'b', 'c'].map(accepted), [8, 2, 1]);
  assert.is(publish('a', large).error, 'QUEUE_FULL');
  assert.is(queues.serveMove('a', { kind: 'check', sizes: [45_000] }).kind, 'failed');
  names.clear();
  queues.metadataChanged();
  assert.is(publish('a', large).error, null);
  assert.is(queues.stats().usedBytes, 0);
});

test('neither an unacknowledged nor an overtaken message keeps later ones in memory', () => {
  const { lease, publish } = start();
  publish('a', batchOf(['held']));
  const held = lease(1);
  publish('a', batchOf(['overtaken']));
  for (let i = 0; i < 30; i++) {
    assert.is(publish('a', batchOf(['x'.repeat(45_000)], 5)).error, null);
    lease(1).settle(ACK);
  }
  held.settle(RELEASE);
  assert.equal(lease(9).values, ['held', 'overtaken']);
});

test('a repeated batch is appended once, and a fenced or damaged one not at all', () => {
  const { queues, lease, publish } = start();
  const producer = { producerId: 7, producerEpoch: 1, baseSequence: 0 };
  const batch = batchOf(['once'], 0, producer);
  assert.equal([publish('a', batch).baseOffset, publish('a', batch).baseOffset], [0, 0]);
  assert.is(queues.serveMove('a', { kind: 'append', batch }).kind, 'ok');
  const old = batchOf(['old'], 0, { ...producer, producerEpoch: 0 });
  assert.is(queues.serveMove('a', { kind: 'append', batch: old }).kind, 'fenced');
  assert.is(publish('a', batchOf(['damaged']).fill(0, 70)).error, 'INVALID_RECORD');
  assert.equal(lease(9).values, ['once']);
});

test('a selector finds a message behind others, which stay in order', () => {
  const { lease, publish } = start();
  publish('a', batchOf(['urgent', 'also urgent'], 9));
  publish('a', batchOf(['wanted'], 2));
  assert.equal(lease(5, 'JMSPriority < 5').values, ['wanted']);
  assert.equal(lease(5, 'JMSPriority < 5').values, []);
  assert.equal(lease(5).values, ['urgent', 'also urgent']);
});

test('random settlements lose no body and leave no memory in use', () => {
  const { queues, lease, publish } = start();
  const random = new Prng(1);
  const held: ReturnType<typeof lease>[] = [];
  const acked: number[] = [];
  let count = 0;
  for (let step = 0; acked.length < count || step < 300; step++) {
    assert.ok(step < 2_000, 'messages are missing');
    const values = Array.from({ length: step < 300 ? random.int(1, 17) : 0 }, () => `${count++}`);
    if (values.length > 0) assert.is(publish('a', batchOf(values, random.int(0, 3))).error, null);
    const leased = lease(random.int(1, 17));
    assert.equal(leased.values, leased.offsets.map(String));
    if (held.push(leased) < 8) continue;
    const [{ offsets, settle } = leased] = held.splice(random.int(0, held.length), 1);
    const disposition = random.int(0, 4) === 0 ? RELEASE : ACK;
    settle(disposition);
    if (disposition === ACK) acked.push(...offsets);
  }
  queues.tick();
  assert.is(new Set(acked).size, count);
  assert.is(queues.stats().usedBytes, 0);
});

test('an exception ends its queue, which then refuses publishers, and no other queue', () => {
  const { queues, names, publish, call, reported } = start();
  publish('a', batchOf(['lost']));
  const broken = { consumerId: 'a', items: null as never, isRetry: false };
  assert.is(call('settle', broken), 'UNKNOWN_SUBSCRIPTION');
  assert.is(reported.length, 1);
  assert.is(call('lease', leaseRequest({})), 'UNKNOWN_SUBSCRIPTION');
  assert.match(publish('a', batchOf(['x'])).message ?? '', /ended by an unexpected error/);
  assert.is(publish('b', batchOf(['x'])).error, null);
  names.clear();
  queues.metadataChanged();
  assert.is(queues.stats().usedBytes, 0);
});

test.run();
