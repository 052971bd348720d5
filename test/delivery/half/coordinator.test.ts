/** Half messages: decisions, checks, bounds, and a crash at each step. */
import { test } from 'uvu';
import * as assert from 'uvu/assert';
import { Prng } from '#src/base/prng.js';
import { commit, describe, HalfHarness, poll, prepare, rollBack } from './harness.js';

test('the first decision is final, and a repeated request reports it', async () => {
  const h = new HalfHarness();
  h.ask(prepare('a'), prepare('b'), prepare('c'), commit('a'), rollBack('b'));
  for (let leader = 0; leader < 2; leader++) {
    assert.equal(h.ask(rollBack('a'), commit('a'), prepare('a')), Array(3).fill('committed'));
    assert.equal(h.ask(commit('b'), prepare('c')), ['rolled-back', 'prepared']);
    assert.equal(h.ask(prepare('a', {}, 'other'), commit('d')), ['conflict', 'unknown']);
    await h.tick();
    assert.equal(h.values('orders'), ['a']);
    h.failOver();
  }
});

for (const isKept of [false, true]) {
  for (const [commits, step] of ['decision', 'plan', 'result'].entries()) {
    test(`a crash that ${isKept ? 'keeps' : 'loses'} the uncommitted ${step}`, async () => {
      const h = new HalfHarness();
      h.ask(prepare('a'));
      h.partition.isInstant = false;
      const responses = [h.send(commit('a')), h.send(describe('a'))];
      for (let i = 0; i <= commits; i++) {
        h.partition.commit(Math.min(i, 1));
        await h.tick();
      }
      assert.is(h.partition.uncommitted, 1);
      assert.equal(responses.flat(), commits === 0 ? [] : ['committed', 'committed']);
      assert.equal(h.values('orders'), step === 'result' ? ['a'] : []);
      h.failOver(isKept);
      h.partition.isInstant = true;
      const isCommitted = isKept || commits > 0;
      assert.equal(h.ask(rollBack('a')), [isCommitted ? 'committed' : 'rolled-back']);
      await h.tick();
      assert.equal(h.values('orders'), isCommitted ? ['a'] : []);
    });
  }
}

test('each check goes to one producer of the group, until the limit rolls back', async () => {
  const h = new HalfHarness();
  h.ask(prepare('a', { checksMax: 2 }));
  const polls = [{ group: 'other' }, { principal: 'bob' }, {}, {}].map((producer) =>
    h.send(poll(20_000), producer),
  );
  await h.tick(5_999);
  assert.equal(polls.flat(), []);
  await h.tick(1);
  assert.equal(polls, [[], [], ['a #1'], []]);
  assert.equal(h.send(commit('a'), { principal: 'bob' }), ['unknown']);
  h.failOver();
  assert.equal(polls[3], ['unavailable']);
  await h.tick(3_600_000);
  assert.equal(h.ask(poll()), ['a #2']);
  await h.tick(29_999);
  assert.equal(h.ask(describe('a')), ['prepared']);
  await h.tick(1);
  assert.equal(h.ask(commit('a')), ['expired']);
  const counts = { prepared: 1, committed: 0, 'rolled-back': 0, expired: 1, checks: 2 };
  assert.equal(h.environment.counts, counts);
});

test('without a producer the timeout rolls back, but never a committed message', async () => {
  const h = new HalfHarness();
  h.ask(prepare('a'), { ...prepare('b'), topic: 'late' }, prepare('c'), commit('b'), commit('c'));
  await h.tick(6 * 3_600_000, 2);
  const refusal = 'cannot move to topic late: it does not exist';
  assert.equal(h.ask(describe('a'), describe('b')), ['expired', refusal]);
  assert.equal(h.values('orders'), ['c']);
  h.create('late');
  await h.tick(1_000, 3);
  assert.equal(h.values('late'), ['b']);
});

test('open messages, their bytes, remembered outcomes and polls are bounded', () => {
  const limits = { openMax: 3, groupOpenMax: 2, groupOpenBytesMax: 500, closedMax: 1, pollsMax: 1 };
  const h = new HalfHarness(limits);
  assert.equal(h.ask(prepare('a', {}, 'x'.repeat(500))), ['full']);
  assert.equal(h.ask(prepare('a'), prepare('b'), prepare('c')), ['prepared', 'prepared', 'full']);
  const others = ['x', 'y'].flatMap((group) => h.send(prepare('a'), { group }));
  assert.equal(others, ['prepared', 'full']);
  h.ask(rollBack('a'), rollBack('b'));
  assert.equal(h.ask(commit('a'), commit('b'), prepare('c')), [
    'unknown',
    'rolled-back',
    'prepared',
  ]);
  assert.equal(h.ask(poll(1_000), poll(1_000)), ['full']);
});

test('an old message keeps its body in the log, without keeping the log', async () => {
  const h = new HalfHarness();
  h.ask(prepare('old', {}, 'x'.repeat(50_000)));
  for (let i = 0; i < 10; i++) h.ask(prepare(`${i}`), rollBack(`${i}`));
  await h.tick(250, 3);
  assert.is(h.partition.logStartOffset, 21);
  h.failOver();
  assert.ok((h.coordinator.runtime.active?.snapshot().length ?? Infinity) < 2_000);
  assert.equal(h.ask(commit('old'), commit('3')), ['committed', 'rolled-back']);
  await h.tick();
  assert.equal(h.values('orders'), ['x'.repeat(50_000)]);
});

test('D7: under random faults, exactly the committed messages appear, once', async () => {
  const totals = { published: 0, trims: 0 };
  for (let seed = 1; seed <= 20; seed++) {
    const random = new Prng(seed);
    const h = new HalfHarness();
    const responses = await runFaults(h, random);
    h.fault = () => null;
    h.failOver();
    h.partition.isInstant = true;
    await h.tick(2_000, 5);
    h.deliverLate();
    const committed: string[] = [];
    for (const [id, lists] of responses.entries()) {
      const [state] = h.ask(describe(`${id}`));
      for (const seen of lists.flat()) {
        if (seen === 'prepared') assert.is.not(state, 'unknown', `seed ${seed}`);
        else if (/^(committed|rolled-back|expired)$/.test(seen)) assert.is(state, seen, `${seed}`);
      }
      if (state === 'committed') committed.push(`${id}`);
    }
    assert.equal(h.values('orders').sort(), committed.sort(), `seed ${seed}`);
    totals.published += committed.length;
    totals.trims += h.partition.proposals.length;
  }
  assert.ok(totals.published > 100 && totals.trims > 20, JSON.stringify(totals));
});

/** Returns the responses by id. */
async function runFaults(h: HalfHarness, random: Prng): Promise<string[][][]> {
  const responses: string[][][] = [];
  h.create('orders', { partitionCount: 3 });
  h.partition.isInstant = false;
  h.fault = () => random.pick([null, null, 'late', 'lost-request', 'lost-response'] as const);
  for (let step = 0; step < 200; step++) {
    const policy = { checkAfterMs: 1_000, timeoutMs: 8_000 };
    if (step % 5 === 0) responses.push([h.send(prepare(`${responses.length}`, policy))]);
    const id = responses.length - 1 - random.int(0, 5);
    const call = random.pick([commit, commit, rollBack, describe, describe, () => poll()]);
    responses[id]?.push(h.send(call(`${id}`)));
    h.partition.commit(random.int(0, 4));
    if (random.chance(0.05)) h.failOver(random.chance(0.5), random.chance(0.5));
    if (random.chance(0.01)) h.partition.timeOut();
    if (random.chance(0.1)) h.deliverLate();
    await h.tick(random.int(0, 1_000));
  }
  return responses;
}

test('a clock that is set back does not postpone a check', async () => {
  const h = new HalfHarness();
  await h.tick(3_600_000);
  h.ask(prepare('a'));
  h.clock.wallMs = () => h.nowMs - 3_600_000;
  await h.tick();
  await h.tick(5_999);
  const checks = h.send(poll(20_000));
  assert.equal(checks, []);
  await h.tick(1);
  assert.equal(checks, ['a #1']);
});

test.run();
