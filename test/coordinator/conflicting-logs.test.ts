/**
 * Logs as version 0.2.0 left them: after a pause it resumed without its uncommitted records, and
 * then wrote others that repeat or contradict them. They load, and what clients were told holds.
 */
import { test } from 'uvu';
import * as assert from 'uvu/assert';
import { Prng } from '#src/base/prng.js';
import { World } from '../delivery/atomic/world.js';
import { ACK, Harness, leaseRequest, RELEASE } from '../delivery/dispatcher/harness.js';
import { commit, describe, HalfHarness, prepare, rollBack } from '../delivery/half/harness.js';

const SEEDS = 60;

/** Returns how many conflicts the load has resolved. */
async function reload(h: HalfHarness): Promise<number> {
  h.partition.isInstant = true;
  h.failOver(true);
  const { conflictCount = 0 } = h.coordinator.runtime.active ?? {};
  await h.tick(1_000, 3);
  return conflictCount;
}

test('half messages keep the decisions that their producers were told', async () => {
  let conflicts = 0;
  for (let seed = 1; seed <= SEEDS; seed++) {
    const random = new Prng(seed);
    const h = new HalfHarness();
    h.partition.isInstant = false;
    const told = new Map<string, string[][]>([...'abcd'].map((id) => [id, []]));
    const pauseAt = random.int(3, 20);
    for (let step = 0; step < 40; step++) {
      if (step === pauseAt) h.partition.resumeWithoutTail(h.coordinator.runtime);
      const id = random.pick([...told.keys()]);
      const call = random.pick([prepare(id), prepare(id), commit(id), rollBack(id)]);
      told.get(id)?.push(h.send(call));
      if (random.chance(0.4)) h.partition.commit(random.int(1, 5));
      if (random.chance(0.4)) await h.advance(0);
    }
    h.partition.commit();
    conflicts += await reload(h);
    for (const [id, responses] of told) {
      const decided = responses.flat().find((it) => it === 'committed' || it === 'rolled-back');
      const [state] = h.ask(describe(id));
      if (decided !== undefined) assert.is(state, decided, `seed ${seed}: ${id}`);
      const copies = h.values('orders').filter((value) => value === id).length;
      assert.is(copies, state === 'committed' ? 1 : 0, `seed ${seed}: ${id}`);
    }
    assert.is(await reload(h), 0, `seed ${seed}: a snapshot has replaced the conflicts`);
  }
  assert.ok(conflicts > SEEDS / 3, `only ${conflicts} conflicts`);
});

test('an atomic commit is published once, whichever of its records the pause hid', async () => {
  const conflicts: number[] = [];
  // The log gets the commit, the plan and the end of the plan.
  for (const committedCount of [0, 1, 2]) {
    const world = new World();
    const { half } = world;
    const call = world.commitCall({ id: 'one', sends: { orders: ['a', 'b'] } });
    half.partition.isInstant = false;
    await world.ask(call);
    for (let i = 0; i < committedCount; i++) {
      half.partition.commit(1);
      await world.run();
    }
    half.partition.resumeWithoutTail(half.coordinator.runtime);
    half.partition.isInstant = true;
    half.partition.commit();
    assert.is(await world.ask(call), 'committed');
    conflicts.push(await reload(half));
    assert.equal(half.values('orders'), ['a', 'b']);
    assert.is(await world.ask(world.commitCall({ sends: { orders: ['c'] } })), 'committed');
  }
  assert.equal(conflicts, [1, 0, 2]);
});

test('a dispatcher delivers every message that was not acknowledged', () => {
  let conflicts = 0;
  for (let seed = 1; seed <= SEEDS; seed++) {
    const random = new Prng(seed);
    const h = new Harness();
    const unacked = new Set(Array.from({ length: 20 }, (_, offset) => offset));
    h.publishPlain(unacked.size);
    h.drain();
    h.partition.isInstant = false;
    const pauseAt = random.int(2, 12);
    for (let step = 0; step < 16; step++) {
      if (step === pauseAt) h.partition.resumeWithoutTail(h.dispatcher.runtime);
      h.start('lease', leaseRequest({ countMax: random.int(1, 5), leaseMs: 1_000 }));
      const run = { baseOffset: random.int(0, 20), count: 1, attempt: 1, generation: 0 };
      const disposition = random.pick([ACK, RELEASE]);
      if (disposition === ACK) unacked.delete(run.baseOffset);
      h.start('settle', { consumerId: 'a', items: [{ run, disposition }], isRetry: false });
      h.advance(30);
      if (random.chance(0.4)) h.partition.commit();
    }
    h.partition.isInstant = true;
    h.failOver(true);
    conflicts += h.dispatcher.runtime.active?.conflictCount ?? 0;
    h.advance(120_000);
    const offsets = h.lease({ countMax: 100 });
    assert.is(new Set(offsets).size, offsets.length, `seed ${seed}`);
    const lost = [...unacked].filter((offset) => !offsets.includes(offset));
    assert.equal(lost, [], `seed ${seed}`);
  }
  assert.ok(conflicts > SEEDS / 6, `only ${conflicts} conflicts`);
});

test.run();
