/**
 * The load on JetStream against a server in memory: what it counts was acknowledged, and each way
 * in which a server can fail it makes the run invalid.
 */
import { test } from 'uvu';
import * as assert from 'uvu/assert';
import { FakeNats, type NatsMisbehaviour } from './fake-nats.js';
import { generate } from './generator-process.js';

function jobOf({ address }: FakeNats): object {
  const lanes = [{ address, subject: 's' }];
  const window = { warmupMs: 30, measureMs: 100 };
  return { kind: 'nats', lanes, inFlight: 3, recordBytes: 50, window };
}

test('publishers count every acknowledged message', async () => {
  const fake = await FakeNats.start();
  const { result, windows } = await generate(jobOf(fake));
  await fake.stop();
  assert.equal(result?.faults, {});
  assert.equal(windows, [true, false]);
  assert.equal(result?.recordsPerPartition, [fake.publishes]);
  assert.ok((result?.records ?? 0) > 0 && (result?.records ?? 0) < fake.publishes);
  assert.ok((result?.latencies.p50Us ?? 0) > 0);
});

const FAULTS: readonly (readonly [NatsMisbehaviour, RegExp])[] = [
  ['refusal', /^refused: \{"code":503\}/],
  ['nobody', /^refused: "NATS\/1.0 503/],
  ['same sequence again', /^a sequence number given twice/],
  ['close', /closed by the server|ECONNRESET|EPIPE/],
  ['twice', /^an answer that nobody asked for|^a sequence number given twice/],
];

for (const [misbehaviour, fault] of FAULTS) {
  test(`${misbehaviour} makes a run invalid`, async () => {
    const fake = await FakeNats.start(misbehaviour);
    const { result, failure } = await generate(jobOf(fake));
    await fake.stop();
    assert.is(failure, null);
    assert.match(Object.keys(result?.faults ?? {}).join(), fault);
  });
}

test.run();
