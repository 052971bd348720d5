/**
 * The load of `lograft bench` against a broker in memory: what is recorded when it stalls, when an
 * open loop falls behind, and when a lane is lost.
 */
import { KafkaClient } from '#src/client/client.js';
import { runConsume } from '#src/loadgen/consume-job.js';
import type { JobResult, ProduceJob, ProduceLane, Second } from '#src/loadgen/jobs.js';
import { durabilityOf } from '#src/cli/bench/load-topic.js';
import { runProduce } from '#src/loadgen/produce-job.js';
import { batchBytesOf, recordBatch, recordsThatFit } from '#src/loadgen/requests.js';
import { test } from 'uvu';
import * as assert from 'uvu/assert';
import { FakeBroker, type FakeOptions, TOPIC } from '../bench/fake-broker.js';
import { fakeBroker } from '../cli/fake-broker.js';

const STALL_MS = 400;
const NO_EVENTS = { onWindow: () => undefined };

type Load = Partial<ProduceJob> & { readonly signal?: AbortSignal };

async function produced(
  options: FakeOptions,
  load: Load,
  isRecovering = true,
): Promise<{ readonly result: JobResult; readonly broker: FakeBroker }> {
  const broker = await FakeBroker.start(options);
  const lanes: ProduceLane[] = [{ partitions: [0], address: broker.address }];
  const { signal = new AbortController().signal, ...other } = load;
  const job: ProduceJob = {
    ...{ kind: 'produce', topic: TOPIC, lanes, inFlight: 1, recordsPerBatch: 3, recordBytes: 50 },
    ...{ window: { warmupMs: 0, measureMs: 500 }, batchesMax: null },
    ...other,
  };
  const relocate = (index: number): Promise<ProduceLane> =>
    Promise.resolve(lanes[index] as ProduceLane);
  try {
    const result = await runProduce(job, NO_EVENTS, isRecovering ? { relocate, signal } : null);
    return { result, broker };
  } finally {
    await broker.stop();
  }
}

test('a closed loop hides a stall from the median, an open loop does not', async () => {
  const stall: FakeOptions = { misbehaviour: 'stall', from: 4, stallMs: STALL_MS };
  const closed = (await produced(stall, {})).result;
  assert.ok(closed.latencies.maxUs >= STALL_MS * 900, `${closed.latencies.maxUs}`);
  assert.ok(closed.latencies.p50Us < 100_000, `${closed.latencies.p50Us}`);
  const open = (await produced(stall, { requestsPerSecond: 200 })).result;
  assert.equal(open.faults, {});
  // Of 100 requests that became due, 80 did so during the stall, 5 ms apart.
  assert.ok(open.latencies.p50Us > 100_000, `${open.latencies.p50Us}`);
  assert.ok(open.latencies.maxUs >= STALL_MS * 900, `${open.latencies.maxUs}`);
});

test('an answer after the end of the window has its latency counted', async () => {
  const stall: FakeOptions = { misbehaviour: 'stall', from: 0, stallMs: STALL_MS };
  const window = { warmupMs: 0, measureMs: 100 };
  const { result } = await produced(stall, { window });
  assert.is(result.requests, 0);
  assert.equal(result.recordsPerPartition, [3]);
  assert.ok(result.latencies.maxUs >= STALL_MS * 900, `${result.latencies.maxUs}`);
});

test('an open loop keeps its rate, and says what it could not send', async () => {
  const rate = { requestsPerSecond: 100, inFlight: 4, window: { warmupMs: 100, measureMs: 1_000 } };
  const { result, broker } = await produced({}, rate);
  assert.equal(result.faults, {});
  // On a busy machine the window ends later, and more is due in it.
  const { produceRequests } = broker;
  assert.ok(produceRequests >= 100 && produceRequests <= 160, `${produceRequests}`);
  // Longer than what is late may still be sent.
  const stall: FakeOptions = { misbehaviour: 'stall', from: 2, stallMs: 2_600 };
  const window = { warmupMs: 0, measureMs: 300 };
  const behind = (await produced(stall, { ...rate, inFlight: 1, window })).result;
  const unsent = behind.faults['requests that were due and never sent'] ?? 0;
  assert.ok(unsent >= 25 && unsent <= 60, `${unsent}`);
});

test('errors are counted by name and the load goes on', async () => {
  const bad: FakeOptions = { misbehaviour: 'error', from: 5, until: 7 };
  const { result, broker } = await produced(bad, { window: { warmupMs: 0, measureMs: 1_000 } });
  assert.equal(result.faults, { NOT_LEADER_OR_FOLLOWER: 2 });
  assert.ok(broker.produceRequests > 7);
  assert.is((result.recordsPerPartition[0] as number) / 3, broker.produceRequests - 2);
  const closed: FakeOptions = { misbehaviour: 'silent close', from: 5, until: 6 };
  const lost = await produced(closed, { inFlight: 3, window: { warmupMs: 0, measureMs: 1_000 } });
  const [[what, count] = ['', 0], ...others] = Object.entries(lost.result.faults);
  assert.match(what, /closed by the broker|ECONNRESET|EPIPE/);
  assert.ok(count >= 1 && count <= 3);
  assert.is(others.length, 0);
  assert.ok(lost.broker.produceRequests > 9);
});

test('a number of batches is written exactly, a signal ends any load', async () => {
  const { result, broker } = await produced({}, { batchesMax: 7, inFlight: 2 });
  assert.equal([result.records, broker.produceRequests], [21, 7]);
  const controller = new AbortController();
  setTimeout(() => controller.abort(), 200);
  const window = { warmupMs: 0, measureMs: 60_000 };
  const ended = await produced({}, { window, signal: controller.signal });
  assert.equal(ended.result.faults, {});
  assert.ok(ended.result.elapsedMs >= 150 && ended.result.elapsedMs < 10_000);
  assert.ok(ended.result.records > 0);
});

test('a broker that refuses everything is asked slowly', async () => {
  const { result, broker } = await produced({ misbehaviour: 'error' }, { inFlight: 2 });
  assert.is(result.records, 0);
  assert.ok(broker.produceRequests >= 2 && broker.produceRequests <= 16, 'a storm of requests');
});

test('consumers start where they are told, stop after so many, report each second', async () => {
  const broker = await FakeBroker.start();
  const address = broker.address;
  const job: ProduceJob = {
    ...{ kind: 'produce', topic: TOPIC, lanes: [{ partitions: [0], address }], inFlight: 1 },
    ...{ recordsPerBatch: 3, recordBytes: 50, batchesMax: 40 },
    window: { warmupMs: 0, measureMs: 0 },
  };
  await runProduce(job, NO_EVENTS);
  const lanes = [{ partition: 0, address, startOffset: 31, endOffset: 120 }];
  const consume = {
    ...{ kind: 'consume' as const, topic: TOPIC, lanes, fetchBytes: 1, mayHaveGaps: true },
    window: { warmupMs: 0, measureMs: 1_500 },
  };
  const { records, faults } = await runConsume({ ...consume, recordsMax: 90 }, NO_EVENTS);
  assert.equal([records, faults], [90, {}]);
  const seconds: Second[] = [];
  const onSecond = (second: Second) => void seconds.push(second);
  const timed = await runConsume(consume, { ...NO_EVENTS, onSecond });
  await broker.stop();
  assert.equal(timed.faults, {});
  assert.is(seconds.length, 1);
  const [first] = seconds as [Second];
  assert.ok(first.records > 0 && first.records <= timed.records && first.maxMs > 0);
  assert.is(timed.bytes, (timed.records / 3) * batchBytesOf(3, 50));
});

test('what an acknowledgement means is asked of the cluster', async () => {
  const never = '9223372036854775807';
  const cases: readonly (readonly [Readonly<Record<string, string>>, string])[] = [
    [{ durability: 'synced', 'flush.messages': never }, 'synced'],
    [{ 'flush.messages': never }, 'not synced'],
    [{ 'flush.messages': '1' }, 'flush.messages=1'],
    [{}, 'durability unknown'],
  ];
  for (const [configs, expected] of cases) {
    const entries = Object.entries(configs).map(([name, value]) => ({ name, value }));
    const rest = { readOnly: false, isSensitive: false, synonyms: [], documentation: null };
    const described = entries.map((entry) => ({ ...entry, ...rest }));
    const result = { errorCode: 0, errorMessage: null, resourceType: 2, resourceName: 't' };
    const broker = await fakeBroker(() => ({ results: [{ ...result, configs: described }] }));
    const client = new KafkaClient({ bootstrap: [broker.address] });
    assert.is(await durabilityOf(client, 't'), expected);
    client.close();
    broker.close();
  }
});

test('the size of a batch is known before it is made', () => {
  for (const [count, value] of [
    [1, 1],
    [63, 1024],
    [590, 100],
    [3, 100_000],
  ] as const) {
    const { length } = recordBatch(count, value);
    assert.is(batchBytesOf(count, value), length);
    assert.is(recordsThatFit(length, value), count);
    assert.is(recordsThatFit(length - 1, value), Math.max(1, count - 1));
  }
});

test.run();
