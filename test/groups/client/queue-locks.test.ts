/** Queue locks on a coordinator whose writes fail, lag and are lost with it. */
import { test } from 'uvu';
import * as assert from 'uvu/assert';
import { Prng } from '#src/base/prng.js';
import type { ClientResponse } from '#src/groups/client/client-calls.js';
import { LOCK_MS, LOCKS_MAX } from '#src/groups/client/limits.js';
import type { Answer } from '../group-bench.js';
import { ClientBench, member, queue } from './client-bench.js';

test('a lock outlives its member, and a renewal extends it without a write', () => {
  const bench = new ClientBench();
  bench.register('s', member('a'));
  assert.equal([bench.lock('a', 0, 1), bench.lock('b', 1, 2)], [[0, 1], [2]]);
  bench.pass(20_000);
  assert.equal(bench.clientIds(), []);
  const { logEndOffset } = bench.partition;
  assert.equal(bench.lock('a', 0), [0]);
  assert.is(bench.partition.logEndOffset, logEndOffset);
  bench.pass(LOCK_MS - 1);
  assert.equal(bench.lock('b', 0, 1), [1]);
  bench.pass(1);
  assert.equal(bench.lock('b', 0), [0]);
});

test('a lock survives trimming, restarts after a load, and goes with its group', () => {
  const bench = new ClientBench({ snapshotRecordsMin: 5 });
  bench.lock('a', 0);
  for (let i = 0; i < 10; i++) {
    bench.lock('b', 1);
    bench.call({ kind: 'unlock', clientId: 'b', queues: [queue(0), queue(1)] });
  }
  bench.pass(LOCK_MS - 1_000);
  assert.ok(bench.partition.logStartOffset > 2, 'trimmed');
  bench.failover();
  bench.pass(LOCK_MS - 1_000);
  assert.equal(bench.lock('c', 0, 1), [1]);
  assert.is(bench.kindOf({ kind: 'delete' }), 'done');
  assert.is(bench.partition.content().size, 0);
  assert.equal(bench.lock('d', 0, 1), [0, 1]);
});

test("a late unlock does not release the client's newer lock, also after a failover", () => {
  const bench = new ClientBench();
  const queues = [queue(0), queue(1)];
  const prepare = (ageMs = 0) => {
    const { value } = bench.call({ kind: 'prepare-unlock', clientId: 'a', queues, ageMs });
    if (value?.kind !== 'prepared') throw new Error(JSON.stringify(value));
    return { ...value, kind: 'unlock', clientId: 'a' } as const;
  };
  bench.lock('a', 0, 1);
  const late = prepare();
  bench.lock('a', 0);
  assert.equal([bench.kindOf(late), bench.lock('b', 0, 1)], ['done', [1]]);
  bench.pass(1_000);
  assert.equal([prepare(2_000).queues, prepare(500).queues], [[], [queue(0)]]);
  bench.failover();
  assert.equal([bench.kindOf(late), bench.lock('b', 0)], ['stale', []]);
  assert.equal([bench.kindOf(prepare(2_000)), bench.lock('b', 0)], ['done', [0]]);
});

test('a lock is released once every call that reported it is withdrawn', () => {
  const bench = new ClientBench();
  const send = (kind: 'lock' | 'withdraw-lock', callId: string, ...partitions: number[]) =>
    bench.call({ kind, clientId: 'a', queues: partitions.map((it) => queue(it)), callId });
  send('lock', 'restored', 0);
  bench.failover();
  send('lock', 'in time', 1);
  send('lock', 'late', 0, 1, 2, 3);
  send('lock', 'also late', 3);
  send('withdraw-lock', 'late', 0, 1, 2, 3);
  assert.equal(bench.lock('b', 0, 1, 2, 3), [2]);
  send('withdraw-lock', 'also late', 3);
  assert.equal(bench.lock('b', 3), [3]);
});

test('locks beyond the limit are not granted', () => {
  const partitions = Array.from({ length: LOCKS_MAX + 1 }, (_, i) => i);
  assert.is(new ClientBench().lock('a', ...partitions).length, LOCKS_MAX);
});

type Claim = {
  readonly clientId: string;
  readonly partition: number;
  readonly untilMs: number;
  readonly answer: Answer<ClientResponse>;
};

/** Returns the number of grants. A claim counts from its request until its client unlocks. */
function run(seed: number): number {
  const random = new Prng(seed);
  const bench = new ClientBench({ snapshotRecordsMin: 8, appendRecordsMax: random.pick([1, 99]) });
  const { partition: log } = bench;
  log.isInstant = false;
  log.isConfirming = false;
  let deposed = bench.coordinator;
  let claims: Claim[] = [];
  const granted = new Set<Claim>();
  for (let step = 0; step < 300; step++) {
    const clientId = random.pick(['a', 'b', 'c']);
    const partition = random.int(0, 2);
    const call = { clientId, queues: [queue(partition)] };
    const draw = random.float();
    if (draw < 0.35) {
      const answer = bench.call({ kind: 'lock', ...call }, draw < 0.1 ? deposed : undefined);
      claims.push({ clientId, partition, untilMs: bench.wallMs + LOCK_MS, answer });
    } else if (draw < 0.5) {
      claims = claims.filter((it) => it.clientId !== clientId || it.partition !== partition);
      bench.call({ kind: 'unlock', ...call });
    } else if (draw < 0.65) log.commit(random.int(1, 9));
    else if (draw < 0.8) log.confirm();
    else if (draw < 0.83) log.timeOut();
    else if (draw < 0.88) log.refusal = random.chance(0.3) ? 'STORAGE_FULL' : null;
    else if (draw < 0.95) bench.pass(random.pick([500, 20_000, 45_000]));
    else {
      deposed = bench.coordinator;
      bench.failover(random.chance(0.5));
    }
    claims = claims.filter(({ untilMs }) => untilMs > bench.wallMs);
    const holders = new Map<number, string>();
    for (const claim of claims) {
      const { value } = claim.answer;
      if (value?.kind !== 'locked' || value.queues.length === 0) continue;
      granted.add(claim);
      const holder = holders.get(claim.partition) ?? claim.clientId;
      assert.is(holder, claim.clientId, `seed ${seed}, step ${step}: two holders`);
      holders.set(claim.partition, holder);
    }
  }
  return granted.size;
}

test('a queue never has two holders', () => {
  let grants = 0;
  for (let seed = 1; seed <= 30; seed++) grants += run(seed);
  assert.ok(grants > 250, `only ${grants} grants`);
});

test.run();
