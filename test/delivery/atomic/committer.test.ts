/** Atomic commits between a coordinator and its dispatchers: examples, then a seeded model. */
import { test } from 'uvu';
import * as assert from 'uvu/assert';
import { Prng } from '#src/base/prng.js';
import type { CommitCall } from '#src/delivery/atomic/atomic-calls.js';
import {
  FINISH_WAIT_MS,
  OUTCOME_AGE_MS_MIN,
  PREPARED_WAIT_MS,
} from '#src/delivery/atomic/limits.js';
import type { LeaseRun } from '#src/delivery/dispatcher-calls.js';
import { splitRuns } from '#src/service/delivery/lease-runs.js';
import { type Harness, leaseRequest, offsetsOf, RELEASE } from '../dispatcher/harness.js';
import { TOPICS, World } from './world.js';

const SEEDS = 25;
const MESSAGES = 30;

function leaseNew(harness: Harness, count: number): readonly LeaseRun[] {
  harness.publishPlain(count);
  return harness.call('lease', leaseRequest()).runs;
}

test('one stale lease aborts the commit, and the prepared acks are delivered again', async () => {
  const world = new World();
  const [first, second] = world.dispatchers as [Harness, Harness];
  const acks = [leaseNew(first, 2), leaseNew(second, 2)];
  second.settle(1, RELEASE);
  assert.is(await world.ask(world.commitCall({ sends: { orders: ['x'] }, acks })), 'stale');
  assert.equal([first.lease(), first.settle(0, RELEASE)], [[], 'foreign']);
  await world.run(PREPARED_WAIT_MS);
  assert.equal([first.lease(), second.lease(), world.half.values('orders')], [[0, 1], [1], []]);
});

test('a late abort does not undo the prepare of a retry', async () => {
  const world = new World();
  const [harness] = world.dispatchers as [Harness];
  const call = world.commitCall({ sends: { orders: ['x'] }, acks: [leaseNew(harness, 1)] });
  world.send(call);
  world.deliver(2);
  world.half.failOver();
  await world.run();
  await world.tick(PREPARED_WAIT_MS);
  world.deliver();
  const [abort, ...others] = world.network.splice(0);
  const responses = world.send(call);
  world.deliver(2);
  assert.equal([typeof abort, others], ['function', []]);
  abort?.();
  await world.run();
  assert.equal([responses, harness.lease(), harness.stats.totals.acked], [['committed'], [], 1]);
});

test('acks in one phase apply together, and a retry recognizes them', () => {
  const [harness] = new World().dispatchers as [Harness];
  const [a, b, c] = splitRuns(leaseNew(harness, 3)) as [LeaseRun, LeaseRun, LeaseRun];
  const ackAll = (runs: LeaseRun[], isRetry = false) =>
    harness.call('ackAll', { leases: [{ consumerId: 'a', runs }], isRetry });
  harness.settle(2, RELEASE);
  assert.equal([ackAll([a, c]), ackAll([a, b, b]), ackAll([a, b])], [false, true, false]);
  assert.equal([ackAll([a, b], true), ackAll([a, c], true)], [true, false]);
  assert.is(harness.stats.totals.acked, 2);
});

test('a full target delays the response, and a deleted one is skipped', async () => {
  const world = new World();
  world.half.log('orders').freeBytes = 0;
  const call = world.commitCall({ sends: { orders: ['1', '2'], bills: ['3'] } });
  world.half.topics.delete('bills');
  const responses = world.send(call);
  await world.run(FINISH_WAIT_MS - 1_000);
  assert.equal(responses, []);
  await world.run(1_000);
  assert.equal([responses, world.half.values('orders')], [['committed'], []]);
  world.half.failOver();
  world.half.log('orders').freeBytes = Infinity;
  assert.is(await world.ask(call), 'committed');
  assert.equal(world.half.values('orders'), ['1', '2']);
});

test('an outcome is kept until it is forgotten, or is old and in the way', async () => {
  const world = new World({ outcomesMax: 4 });
  const commit = (id: string) => world.ask(world.commitCall({ id, sends: { orders: [id] } }));
  assert.equal(
    [await commit('a'), await commit('b'), await commit('c')],
    ['committed', 'committed', 'full'],
  );
  await world.half.tick(OUTCOME_AGE_MS_MIN - 1);
  world.half.failOver();
  assert.equal([await commit('a'), await commit('c')], ['duplicate', 'full']);
  await world.ask({ kind: 'forget', keys: ['a'] });
  assert.is(await commit('a'), 'committed');
  await world.half.tick(1);
  assert.equal([await commit('c'), await commit('a')], ['committed', 'duplicate']);
  assert.is(await world.ask({ kind: 'describe', id: 'b' }), 'absent');
  assert.equal(world.half.values('orders'), ['a', 'b', 'a', 'c']);
});

test('pending sends are bounded', async () => {
  const world = new World({ operationsMax: 3 });
  world.half.log('orders').freeBytes = 0;
  await world.ask(world.commitCall({ sends: { orders: ['1', '2'] } }));
  assert.is(await world.ask(world.commitCall({ sends: { bills: ['3', '4'] } })), 'full');
  assert.is(await world.ask(world.commitCall({ sends: { bills: ['5'] } })), 'committed');
});

type Transaction = { readonly call: CommitCall; readonly values: string[]; response?: string };

/** Each transaction acks some messages, and sends the name of each to both topics. */
class Model {
  readonly world = new World();
  readonly transactions: Transaction[] = [];
  readonly #random: Prng;

  constructor(random: Prng) {
    const { half, dispatchers } = this.world;
    this.#random = random;
    this.world.timesOut = () => random.chance(0.1);
    half.partition.isInstant = false;
    half.fault = () => random.pick([null, null, 'lost-request', 'lost-response', 'late']);
    for (const harness of dispatchers) harness.publishPlain(MESSAGES);
  }

  async step(): Promise<void> {
    const { world } = this;
    const random = this.#random;
    const draw = random.int(0, 100);
    if (draw < 10) this.begin(random.chance(0.3) ? 1_000 : 30_000, random.chance(0.8));
    else if (draw < 60) world.deliver(1, random.int(0, Math.min(6, world.network.length + 1)));
    else if (draw < 78) world.half.partition.commit(random.int(1, 4));
    else if (draw < 93) await world.tick(random.pick([0, 100, 1_000]));
    else if (draw < 95) world.half.failOver(random.chance(0.5), random.chance(0.5));
    else if (draw < 97) random.pick(world.dispatchers).failOver();
    else world.half.deliverLate();
  }

  /** Returns whether there was a message. A client that does not retry has crashed. */
  begin(leaseMs: number, retries: boolean): boolean {
    const { world, transactions } = this;
    const request = () => leaseRequest({ leaseMs, countMax: this.#random.int(1, 4) });
    const acks = world.dispatchers.map((harness) => harness.call('lease', request()).runs);
    const names = acks.flatMap((runs, i) => offsetsOf(runs).map((offset) => `${i}@${offset}`));
    if (names.length === 0) return false;
    const values = names.map((name) => `${name} by ${transactions.length}`);
    const call = world.commitCall({ sends: { orders: values, bills: values }, acks });
    const transaction: Transaction = { call, values };
    const attempt = (): void => {
      world.call(call, ({ kind }) => {
        if (kind !== 'unavailable') transaction.response = kind;
        else if (retries) attempt();
      });
    };
    transactions.push(transaction);
    attempt();
    return true;
  }

  async heal(): Promise<void> {
    const { world } = this;
    world.timesOut = () => false;
    world.half.fault = () => null;
    world.half.partition.isInstant = true;
    world.half.partition.commit();
    await world.run(40_000);
    while (this.begin(30_000, true)) await world.run();
    world.half.deliverLate();
  }

  check(): void {
    const { half, dispatchers } = this.world;
    for (const topic of TOPICS) {
      const log = half.values(topic);
      const names = new Set(log.map((value) => value.split(' ')[0]));
      assert.equal(
        [names.size, log.length],
        [2 * MESSAGES, 2 * MESSAGES],
        'each is processed once',
      );
      for (const [i, { values, response }] of this.transactions.entries()) {
        const isSent = half.values('orders').includes(values[0] as string);
        assert.equal(
          log.filter((value) => value.endsWith(` by ${i}`)),
          isSent ? values : [],
        );
        if (response !== undefined) assert.is(response, isSent ? 'committed' : 'stale');
      }
    }
    for (const harness of dispatchers) assert.is(harness.stats.totals.acked, MESSAGES);
  }
}

test('under faults, each message is processed exactly once', async () => {
  const responses = new Set<string | undefined>();
  let trimCount = 0;
  for (let seed = 1; seed <= SEEDS; seed++) {
    const model = new Model(new Prng(seed));
    try {
      for (let i = 0; i < 500; i++) await model.step();
      await model.heal();
      model.check();
    } catch (error) {
      (error as Error).message = `seed ${seed}: ${(error as Error).message}`;
      throw error;
    }
    for (const { response } of model.transactions) responses.add(response);
    trimCount += model.world.half.partition.proposals.length;
  }
  assert.equal([...responses].sort(), ['committed', 'stale', undefined]);
  assert.ok(trimCount > 0);
});

test.run();
