/** The requests of a consumer's session, against a scripted dispatcher. */
import { setImmediate as nextTurn } from 'node:timers/promises';
import { test } from 'uvu';
import * as assert from 'uvu/assert';
import { systemClock } from '#src/base/clock.js';
import type { LeaseRun } from '#src/delivery/dispatcher-calls.js';
import { PartitionLeases } from '#src/service/delivery/partition-leases.js';
import { failingBoundary } from '../../support/failing-boundary.js';

const ACK = { kind: 'ack' } as const;
const REQUEST = { countMax: 9, bytesMax: 9, leaseMs: null, waitMs: 9 };
const ignore = (): void => {};
const run = (baseOffset: number, count = 1) => ({ baseOffset, count, attempt: 1, generation: 0 });

type Call = [method: string, target: unknown, Record<string, unknown>, (response: unknown) => void];

/** A session that holds offsets 0 to 3. */
async function setUp() {
  const calls: Call[] = [];
  const lost: LeaseRun[] = [];
  const call = (...args: Call) => {
    calls.push(args);
    return () => args[3]('INDEFINITE');
  };
  const subscriber = {
    backend: { clock: systemClock },
    boundary: failingBoundary(),
    thread: { call, ticker: new Set() },
    target: () => ({}),
    process: () => ({}),
    failure: () => null,
  };
  const leases = new PartitionLeases(subscriber as never, 0, (runs) => lost.push(...runs));
  /** Expects exactly one new call, and returns its request. Without a response it stays open. */
  const serve = async (method: string, response?: unknown) => {
    await nextTurn();
    assert.is(calls.map(([name]) => name).join(), method);
    const [, , request, done] = calls.pop() as Call;
    if (response !== undefined) done(response);
    return request;
  };
  leases.lease(REQUEST, ignore);
  await serve('lease', { runs: [run(0, 4)] });
  return { leases, lost, serve };
}

test('the acks of one iteration are one run, resent until it has an outcome', async () => {
  const { leases, serve } = await setUp();
  const results: string[] = [];
  for (const offset of [0, 1, 2]) leases.settle(offset, 1, ACK, (result) => results.push(result));
  assert.not(leases.settle(2, 2, ACK));
  const first = await serve('settle', 'INDEFINITE');
  assert.equal([first['items'], first['isRetry']], [[{ run: run(0, 3), disposition: ACK }], false]);
  assert.equal(await serve('settle', ['ok']), { ...first, isRetry: true });
  assert.equal([results, leases.size], [['ok', 'ok', 'ok'], 1]);
});

test('after a lost response, a sync precedes the next lease and reports lost ones', async () => {
  const { leases, lost, serve } = await setUp();
  leases.lease(REQUEST, () => leases.lease(REQUEST, ignore));
  await serve('lease', 'INDEFINITE');
  await serve('sync', 'UNAVAILABLE');
  assert.equal((await serve('sync', { lost: [run(3)] }))['held'], [run(0, 4)]);
  await serve('lease');
  assert.equal([lost, leases.size], [[run(3)], 3]);
});

test('closing during a long poll releases everything but the pending acks', async () => {
  const { leases, serve } = await setUp();
  leases.lease(REQUEST, ignore);
  await serve('lease');
  leases.settle(1, 1, ACK);
  const closed = new Promise<void>((done) => leases.close(done));
  assert.equal((await serve('sync', { lost: [] }))['held'], [run(1)]);
  await serve('settle', ['ok']);
  await closed;
});

test('repeated extensions do not queue up, and a refused one ends the lease', async () => {
  const { leases, lost, serve } = await setUp();
  for (let leaseMs = 1; leaseMs <= 100; leaseMs++) leases.settle(0, 1, { kind: 'extend', leaseMs });
  const { items } = await serve('settle', ['stale']);
  assert.equal(items, [{ run: run(0), disposition: { kind: 'extend', leaseMs: 100 } }]);
  assert.equal(lost, [run(0)]);
});

test('a close reports delivered leases until it succeeds, and omits returned ones', async () => {
  const { leases, serve } = await setUp();
  leases.settle(2, 2, { kind: 'return' });
  leases.close();
  await serve('sync', 'UNAVAILABLE');
  const { held, abandoned } = await serve('sync', { lost: [] });
  assert.equal([held, abandoned], [[], [run(0, 2)]]);
});

test.run();
