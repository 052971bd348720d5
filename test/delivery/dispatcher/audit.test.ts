/** The audit balances after every step of random histories, over the real index and log. */
import { test } from 'uvu';
import * as assert from 'uvu/assert';
import { Prng } from '#src/base/prng.js';
import { AckLatency, summarizeLatency } from '#src/delivery/ack-latency.js';
import type { Attributes } from '#src/delivery/attributes.js';
import type { Audit } from '#src/delivery/audit-types.js';
import { audit } from '#src/delivery/dispatcher/audit.js';
import { grant, settle } from '#src/delivery/dispatcher/leases.js';
import { cancel, purge, seek } from '#src/delivery/dispatcher/operations.js';
import { ask, type Task } from '#src/delivery/dispatcher/source-tasks.js';
import type { SubscriptionHost } from '#src/delivery/dispatcher/subscription-host.js';
import { initialState, SubscriptionState } from '#src/delivery/dispatcher/subscription-state.js';
import type { Disposition, LeaseRun } from '#src/delivery/dispatcher-calls.js';
import { sumAudits } from '#src/delivery/sum-audits.js';
import { TRANSACTIONAL_BIT } from '#src/records/batch.js';
import { IndexFixture } from '../index/index-fixture.js';
import { ACK, Harness, REJECT, RELEASE, TARGET } from './harness.js';

class Queue {
  readonly index = new IndexFixture(5);
  state: SubscriptionState;
  readonly #host = { wallMs: () => this.index.clock.nowMs } as SubscriptionHost;

  constructor(startOffset = 0) {
    const { policy } = this.index;
    const subscription = { ...TARGET, id: 5, name: 'work', startOffsets: [startOffset], policy };
    this.state = new SubscriptionState(subscription, initialState(startOffset), 1e6);
  }

  send(messages: Attributes[], isTransactional = false): void {
    const producer = { producerId: 1, producerEpoch: 0, baseSequence: 0 };
    this.index.append({
      records: messages.map((attributes) => this.index.record(attributes)),
      ...(isTransactional && { ...producer, attributes: TRANSACTIONAL_BIT }),
    });
  }

  endTransaction(isCommit: boolean): void {
    this.index.end({ isCommit });
    this.index.commit();
  }

  lease(countMax: number): LeaseRun[] {
    const atMs = this.#host.wallMs();
    const taken = this.#run(ask('take', { mode: 'next', countMax, waitMs: 0 }));
    this.state.admit(taken, atMs);
    const owner = { consumerId: 'a', process: null };
    const to = { owner, atMs, untilMs: null, runs: [], countLeft: countMax, bytesLeft: 1e9 };
    grant(this.state, to, countMax);
    return to.runs;
  }

  settle(runs: readonly LeaseRun[], disposition: Disposition): void {
    const items = runs.map((run) => ({ run, disposition }));
    settle(this.state, { consumerId: 'a', items, isRetry: false }, this.#host.wallMs());
  }

  readonly cancel = (offset: number) => this.#run(cancel(this.state, this.#host, { offset }));
  readonly seek = (offset: number) => this.#run(seek(this.state, this.#host, { offset }));
  readonly purge = () => this.#run(purge(this.state, this.#host));
  readonly audit = (): Audit => sumAudits([this.#run(audit(this.state, this.#host, null))]);

  #run<Result>(task: Task<Result>): Result {
    for (let next = task.next(); ; ) {
      if (next.done) return next.value;
      const { position, policy } = this.state;
      Object.assign(this.index, { position, policy });
      next = task.next(this.index.call(next.value[0], next.value[1] as never));
    }
  }
}

function plain(count: number): Attributes[] {
  return Array.from({ length: count }, () => ({}));
}

/** The counts that are not 0. */
function countsOf({ stored, replayed, outcomes, pending, unaccounted, deletedUnread }: Audit) {
  const all = { stored, replayed, ...outcomes, ...pending, unaccounted, deletedUnread };
  return Object.fromEntries(Object.entries(all).filter(([, count]) => count !== 0));
}

test('a message that leaves the state without an outcome is unaccounted', () => {
  const queue = new Queue();
  queue.send(plain(5));
  queue.lease(3);
  queue.state.table.remove({ baseOffset: 1, count: 1 });
  assert.equal(countsOf(queue.audit()), { stored: 5, available: 2, leased: 2, unaccounted: 1 });
});

test('so is one that the position passes without taking it', () => {
  const queue = new Queue();
  queue.send(plain(5));
  queue.state.position = { ...queue.state.position, floor: 2 };
  assert.equal(countsOf(queue.audit()), { stored: 5, available: 3, unaccounted: 2 });
});

test('a subscription that starts at the end counts from there, and a rewind replays', () => {
  const queue = new Queue(4);
  queue.send(plain(7));
  queue.settle(queue.lease(2), ACK);
  assert.equal(countsOf(queue.audit()), { stored: 3, acked: 2, available: 1 });
  queue.seek(1);
  assert.equal(countsOf(queue.audit()), { stored: 3, replayed: 5, acked: 2, available: 6 });
  queue.seek(7);
  assert.equal(countsOf(queue.audit()), { stored: 3, replayed: 5, acked: 2, bypassed: 6 });
});

test('markers and aborted records are skipped', () => {
  const queue = new Queue();
  for (const isCommit of [false, true]) {
    queue.send(plain(3), true);
    queue.endTransaction(isCommit);
  }
  queue.settle(queue.lease(9), ACK);
  assert.equal(countsOf(queue.audit()), { stored: 8, acked: 3, skipped: 5 });
});

test('retention drops exactly the messages that were not taken out of order', () => {
  const queue = new Queue();
  queue.send([{ delayMs: 60_000 }, {}, { priority: 3 }, {}, {}]);
  queue.settle(queue.lease(2), ACK);
  queue.index.deleteBelow(4);
  const expected = { stored: 5, acked: 2, dropped: 2, deletedUnread: 2, available: 1 };
  assert.equal(countsOf(queue.audit()), expected);
});

test('messages that the log loses stay in the count, though their offsets are used again', () => {
  const queue = new Queue();
  for (let i = 0; i < 5; i++) queue.send([{}]);
  queue.settle(queue.lease(4), ACK);
  queue.lease(1);
  queue.index.truncate(3);
  const { log } = queue.index.partition;
  const epoch = ++queue.index.replica.leaderEpoch;
  log.appendControlEntry({ kind: 'epoch-start', epoch, at: log.logEnd });
  queue.send(plain(3));
  assert.equal(countsOf(queue.audit()), { stored: 8, acked: 4, truncated: 1, available: 3 });
});

test('latency runs from each timestamp or due time, though a backlog is taken at once', () => {
  const queue = new Queue();
  queue.send(plain(1));
  queue.index.advance(50_000);
  queue.send([...plain(60), { delayMs: 9_900 }]);
  queue.index.advance(10_000);
  queue.settle(queue.lease(100), ACK);
  const { latency } = queue.audit();
  assert.ok(latency);
  const { count, p50Ms, p99Ms, maxMs } = latency;
  assert.equal([count, maxMs], [62, 60_000]);
  assert.ok(Math.abs(p50Ms - 10_000) < 500 && Math.abs(p99Ms - 60_000) < 3_000);
});

test('latency forgets acks after two windows', () => {
  const latency = new AckLatency();
  latency.record(900, 1, 0);
  latency.record(-5, 3, 300_000);
  const maxAt = (nowMs: number) => summarizeLatency([latency.recent(nowMs)])?.maxMs;
  assert.equal([maxAt(300_000), maxAt(600_000), maxAt(900_000)], [900, 0, undefined]);
});

test('an audit names the longest lease and the most attempts, and survives a failover', () => {
  const h = new Harness();
  h.publishPlain(4);
  h.lease({ countMax: 2 });
  h.settle(1, RELEASE);
  h.advance(3_000);
  h.lease({ countMax: 1, owner: { consumerId: 'b', process: null } });
  const { holders, mostAttempted } = h.call('audit', null);
  assert.equal(holders, [
    { consumerId: 'a', nodeId: null, count: 1, offset: 0, heldMs: 3_000 },
    { consumerId: 'b', nodeId: null, count: 1, offset: 1, heldMs: 0 },
  ]);
  assert.equal(mostAttempted, { offset: 1, attempts: 2 });
  h.call('seek', { offset: 3 });
  h.failOver();
  const counts = countsOf(sumAudits([h.call('audit', null)]));
  assert.equal(counts, { stored: 4, bypassed: 3, available: 1 });
});

const FIRST_SEED = Number(process.env['LOGRAFT_TEST_SEED'] ?? 1);

for (let seed = FIRST_SEED; seed < FIRST_SEED + 12; seed++) {
  test(`the audit balances with seed ${seed}`, () => {
    const random = new Prng(seed);
    const queue = new Queue();
    const { index } = queue;
    const policy = {
      ...index.policy,
      tagFilter: random.pick([null, 'a']),
      deduplicationWindowMs: random.pick([0, 30]),
      lengthMax: random.pick([null, 12]),
      overflow: 'drop-oldest' as const,
    };
    queue.state.subscription = { ...queue.state.subscription, policy };
    const message = (): Attributes => ({
      priority: random.pick([0, 0, 1, 7]),
      tag: random.pick(['a', 'a', 'b']),
      ...(random.chance(0.3) && { delayMs: random.int(1, 200) }),
      ...(random.chance(0.2) && { ttlMs: random.int(1, 50) }),
      ...(random.chance(0.3) && { id: `${random.int(0, 4)}` }),
    });
    const anyOffset = () => random.int(0, index.partition.lastStableOffset + 1);
    const held: LeaseRun[] = [];
    for (let step = 0; step < 150; step++) {
      if (random.chance(0.4)) queue.send(plain(random.int(1, 6)).map(message), random.chance(0.2));
      if (random.chance(0.15)) queue.endTransaction(random.chance(0.5));
      if (random.chance(0.4)) held.push(...queue.lease(random.int(1, 6)));
      if (random.chance(0.4)) queue.settle(held.splice(0, 3), random.pick([ACK, RELEASE, REJECT]));
      if (random.chance(0.2)) queue.cancel(Math.max(0, index.endOffset - random.int(1, 9)));
      if (random.chance(0.03)) queue.seek(anyOffset());
      if (random.chance(0.02)) queue.purge();
      if (random.chance(0.05)) index.deleteBelow(anyOffset());
      if (random.chance(0.03)) index.restartHost();
      index.advance(random.int(0, 20));
      if (random.chance(0.5)) continue;
      const result = queue.audit();
      assert.is(result.unaccounted, 0, `step ${step}: ${JSON.stringify(countsOf(result))}`);
      assert.is(result.stored, index.partition.lastStableOffset);
    }
  });
}

test.run();
