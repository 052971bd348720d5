/**
 * Random clients, delays, failed writes and failovers from any prefix of the log, judged only by
 * what the clients see:
 *
 *     D1  no message is lost                      D5  one message per key at a time, in order
 *     D2  no delivery after an ack                D6  attempts grow
 *     D3  one valid lease per message             D8  every due message is delivered
 *     D4  no delivery before the due time         D9  the audit balances
 *     D10 a trace has no invented or repeated event
 *     D13 a consumer gets what its selector matches, and only that
 *     D14 a group has one consumer at a time, and keeps its order
 */
import { test } from 'uvu';
import * as assert from 'uvu/assert';
import { Prng } from '#src/base/prng.js';
import type { Disposition, Leased } from '#src/delivery/dispatcher-calls.js';
import { sumAudits } from '#src/delivery/sum-audits.js';
import { ACK, Harness, leaseRequest, offsetsOf, REJECT, RELEASE, TARGET } from './harness.js';

const FIRST_SEED = Number(process.env['LOGRAFT_TEST_SEED'] ?? 1);
const CONSUMERS = ['a', 'b', 'c'];
const PROCESS = { nodeId: 1, incarnation: 'i', metadataOffset: 1 };
const LEASE_MS = 2_000;
/** With the values of `n` that each matches. */
const SELECTORS = new Map<string, readonly number[]>([
  ["n = '0'", [0]],
  ["n = '1'", [1]],
  ['n > 1', [2, 3]],
  ['n % 2 = 0', [0, 2]],
]);

type Seen = {
  readonly offset: number;
  attempt: number;
  readonly attempts: number[];
  consumerId: string;
  /** 0 once its holder has asked to end the lease. */
  leasedUntilMs: number;
  isSettled: boolean;
  /** Acks and cancellations that were not definitely refused. */
  possibleSettles: number;
};

class Model {
  readonly h: Harness;
  readonly #random: Prng;
  readonly #seen: Seen[] = [];
  /** Priorities and delays change the order within a key. */
  readonly #isFifo: boolean;
  readonly #hasSelectors: boolean;
  readonly #hasGroups: boolean;
  /** A sync returns leases whose response was lost, so a first attempt can come again later. */
  readonly #hasReturns: boolean;
  readonly #syncs = new Map<string, number>();
  #openLeaseCalls = 0;

  constructor(seed: number) {
    const random = new Prng(seed);
    this.#random = random;
    this.#isFifo = random.chance(0.4);
    this.#hasSelectors = seed % 2 === 1;
    this.#hasGroups = seed % 4 >= 2;
    this.#hasReturns = !this.#hasGroups || !this.#isFifo;
    this.h = new Harness(
      {
        isKeyOrdered: random.chance(0.6),
        priorityMax: random.pick([0, 2]),
        retryDelaysMs: random.pick([[], [50, 400]]),
        attemptsMax: random.pick([null, 3]),
        deadLetterTopic: 'dead',
      },
      {
        stateBytesMax: random.pick([4_096, 1e6]),
        snapshotRecordsMin: 5,
        snapshotLiveRatio: 0,
        appendBytesMax: 200,
      },
    );
    this.h.source.workMax = random.pick([3, Infinity]);
    this.h.returnEvery = 11;
    this.h.isRefused = () => this.h.nowMs % 5 === 0;
    this.h.partition.isInstant = false;
  }

  step(): void {
    const { h } = this;
    const random = this.#random;
    if (random.chance(0.06)) this.#publish();
    if (random.chance(0.15)) {
      const selectors = [undefined, undefined, ...(this.#hasSelectors ? SELECTORS.keys() : [])];
      this.#lease(random.pick([0, 0, 700]), random.pick(selectors));
    }
    if (random.chance(0.01)) this.#cancel();
    if (random.chance(0.005) && this.#hasReturns) this.#sync();
    if (random.chance(0.02)) this.#audit();
    for (const seen of this.#held()) {
      if (random.chance(0.03))
        this.#settle(seen, random.pick([ACK, ACK, RELEASE, RELEASE, REJECT]));
    }
    h.isSourceDown = random.chance(0.02);
    if (random.chance(0.3)) h.tick(random.int(1, 200));
    h.turn(() => random.chance(0.8));
    h.partition.commit(random.int(0, 3));
    if (random.chance(0.005)) h.partition.timeOut();
    if (random.chance(0.01)) this.#failOver();
  }

  /** Ends the faults, and consumes everything. */
  finish(): void {
    const { h } = this;
    h.isSourceDown = false;
    h.isRefused = () => false;
    h.partition.commit();
    h.partition.isInstant = true;
    h.advance(2_000);
    for (const selector of this.#hasSelectors ? SELECTORS.keys() : []) this.#exhaust(selector);
    for (let round = 0; h.stats.floor < this.#seen.length; round++) {
      assert.ok(round < 400, 'D8');
      this.#lease(0);
      h.drain();
      for (const seen of this.#held()) this.#settle(seen, ACK);
      h.advance(300);
    }
    for (const { offset, isSettled, possibleSettles } of this.#seen) {
      const copies = h.moved.filter((item) => item.offset === offset).length;
      assert.ok(copies + possibleSettles > 0, `D1: ${offset} is lost`);
      this.#checkTrace(offset, copies);
      assert.ok(copies <= (isSettled ? 0 : 1), `${offset} has ${copies} dead letters`);
    }
    const { stats } = h;
    const { acked, dropped, deadLettered } = stats.totals;
    assert.equal(
      [acked + dropped + deadLettered, deadLettered],
      [this.#seen.length, h.moved.length],
    );
    assert.is(this.#openLeaseCalls, 0);
    h.failOver();
    assert.equal(h.stats, stats);
  }

  /** Leases all that a selector matches. Only key order, a group or the cap may hold any back. */
  #exhaust(selector: string): void {
    const { h } = this;
    for (let count = -1; count !== h.stats.totals.delivered; ) {
      count = h.stats.totals.delivered;
      this.#lease(0, selector, 8);
      h.drain();
    }
    if (h.policy.isKeyOrdered || h.stats.isStateFull) return;
    for (const { offset } of h.call('list', { state: 'available', countMax: Infinity })) {
      const isGrouped = Boolean(h.source.messages[offset]?.group);
      assert.ok(isGrouped || !this.#matches(selector, offset), `D13: ${offset} is not found`);
    }
  }

  #matches(selector: string, offset: number): boolean {
    const n = this.h.source.messages[offset]?.properties?.['n'];
    return SELECTORS.get(selector)?.includes(n as number) ?? false;
  }

  /** An event is missing if its write committed only after it was reported as failed. */
  #checkTrace(offset: number, copies: number): void {
    const seen = this.#seen[offset] as Seen;
    const notes = this.h.traced.filter((note) =>
      offsetsOf([{ ...note, generation: 0 }]).includes(offset),
    );
    const kinds = notes.map(({ kind }) => kind);
    const message = `D10: ${offset} has ${kinds}`;
    const ends = kinds.filter((kind) => ['acked', 'dropped', 'dead-lettered'].includes(kind));
    assert.ok(ends.length === 0 || (ends.length === 1 && ends[0] === kinds.at(-1)), message);
    if (ends[0] === 'dead-lettered') assert.is(copies, 1, message);
    else if (ends.length > 0) assert.ok(copies === 0 && seen.possibleSettles > 0, message);
    for (const attempt of seen.attempts) {
      const isTraced = notes.some((note) => note.kind === 'delivered' && note.attempt === attempt);
      assert.ok(isTraced, message);
    }
  }

  #audit(): void {
    this.h.dispatcher.call('audit', TARGET, null, (response) => {
      if (typeof response !== 'string') assert.is(sumAudits([response]).unaccounted, 0, 'D9');
    });
  }

  #held(): Seen[] {
    return this.#seen.filter((seen) => seen.leasedUntilMs > 0);
  }

  /** The new leader has some of the records that were not confirmed. */
  #failOver(): void {
    const { partition, dispatcher } = this.h;
    dispatcher.runtime.onNotLeader();
    partition.commit(this.#random.int(0, partition.uncommitted + 1));
    this.h.failOver();
  }

  #publish(): void {
    const random = this.#random;
    const message = {
      key: random.int(0, 5),
      priority: this.#isFifo ? 0 : random.int(0, 4),
      dueAtMs: this.#isFifo || random.chance(0.7) ? 0 : this.h.nowMs + random.int(1, 3_000),
      ...(random.chance(0.15) && { ttlMs: random.int(1, 2_000) }),
    };
    const group = this.#hasGroups ? random.int(0, 4) : 0;
    for (let count = random.int(1, 5); count > 0; count--) {
      const properties = { n: random.int(0, 4) };
      this.h.publish({ ...message, group, endsGroup: random.chance(0.1), properties });
      const offset = this.#seen.length;
      this.#seen.push({
        offset,
        attempt: 0,
        attempts: [],
        consumerId: '',
        leasedUntilMs: 0,
        isSettled: false,
        possibleSettles: 0,
      });
    }
  }

  #lease(waitMs: number, selector?: string, countMax = this.#random.int(0, 9)): void {
    const consumerId = this.#random.pick(CONSUMERS);
    const syncs = this.#syncs.get(consumerId);
    const request = leaseRequest({
      // Only a consumer with a process keeps its groups.
      owner: { consumerId, process: consumerId === 'c' ? null : PROCESS },
      countMax,
      ...(selector && { selector }),
      bytesMax: this.#random.pick([250, 1e6]),
      leaseMs: LEASE_MS,
      waitMs,
    });
    this.#openLeaseCalls += 1;
    this.h.dispatcher.call('lease', TARGET, request, (response) => {
      this.#openLeaseCalls -= 1;
      if (typeof response === 'string' || syncs !== this.#syncs.get(consumerId)) return;
      assert.ok(offsetsOf(response.runs).length <= request.countMax);
      for (const offset of offsetsOf(response.runs)) {
        assert.ok(selector === undefined || this.#matches(selector, offset), `D13: ${offset}`);
      }
      this.#onLeased(consumerId, response);
    });
  }

  #onLeased(consumerId: string, { runs, deadlineMs }: Leased): void {
    const {
      source: { messages },
      policy,
      moved,
      report,
    } = this.h;
    const grantedAtMs = (deadlineMs as number) - LEASE_MS;
    for (const run of runs) {
      for (const offset of offsetsOf([run])) {
        const seen = this.#seen[offset] as Seen;
        const { key, dueAtMs = 0 } = messages[offset] ?? {};
        assert.ok(offset >= (report?.floor ?? 0), `D1: ${offset} may be trimmed`);
        assert.not(seen.isSettled || moved.some((item) => item.offset === offset), `D2: ${offset}`);
        assert.ok(seen.leasedUntilMs <= grantedAtMs, `D3: ${offset}`);
        assert.ok(dueAtMs <= grantedAtMs, `D4: ${offset}`);
        for (const other of policy.isKeyOrdered && key !== 0 ? this.#seen : []) {
          if (messages[other.offset]?.key !== key) continue;
          const hasOvertaken = this.#isFifo && other.offset > offset && other.attempt > 0;
          assert.not(hasOvertaken || other.leasedUntilMs > grantedAtMs, `D5: ${offset}`);
        }
        this.#checkGroup(offset, run.attempt === 1 && !this.#hasReturns, consumerId, grantedAtMs);
        assert.ok(run.attempt > seen.attempt, `D6: ${offset}`);
        assert.ok(run.attempt <= (policy.attemptsMax ?? Infinity));
        seen.attempts.push(run.attempt);
        Object.assign(seen, { attempt: run.attempt, consumerId, leasedUntilMs: deadlineMs });
      }
    }
  }

  #checkGroup(offset: number, isFirst: boolean, consumerId: string, grantedAtMs: number): void {
    const { messages } = this.h.source;
    const { group, properties } = messages[offset] ?? {};
    for (const other of group ? this.#seen : []) {
      if (messages[other.offset]?.group !== group) continue;
      const isHeld = other.leasedUntilMs > grantedAtMs;
      assert.not(isHeld && other.consumerId !== consumerId, `D14: ${offset} has two consumers`);
      // Selectors and key order let a message pass one that has to wait.
      const isAlike =
        !this.#hasSelectors || messages[other.offset]?.properties?.['n'] === properties?.['n'];
      if (!this.#isFifo || this.h.policy.isKeyOrdered || !isAlike || other.offset <= offset)
        continue;
      assert.ok(other.attempt === 0 || !isFirst, `D14: ${offset} was overtaken`);
    }
  }

  #settle(seen: Seen, disposition: Disposition): void {
    const isValid = seen.leasedUntilMs > this.h.nowMs;
    seen.leasedUntilMs = 0;
    const items = [{ run: leaseOf(seen), disposition }];
    const request = { consumerId: seen.consumerId, items, isRetry: false };
    this.h.dispatcher.call('settle', TARGET, request, (response) => {
      if (isValid && typeof response !== 'string') assert.equal(response, ['ok']);
      if (disposition === ACK) noteSettle(seen, response[0] === 'ok', response === 'INDEFINITE');
    });
  }

  #cancel(): void {
    const seen = this.#random.pick(this.#seen.slice(-8));
    if (seen === undefined) return;
    this.h.dispatcher.call('cancel', TARGET, { offset: seen.offset }, (response) => {
      const state = typeof response === 'string' ? response : response?.state;
      const isCancelled = state === 'available' || state === 'scheduled' || state === 'retrying';
      noteSettle(seen, isCancelled, state === 'INDEFINITE');
    });
  }

  #sync(): void {
    const consumerId = this.#random.pick(CONSUMERS);
    this.#syncs.set(consumerId, (this.#syncs.get(consumerId) ?? 0) + 1);
    const held = this.#held().filter((seen) => seen.consumerId === consumerId);
    const abandoned = this.#seen
      .filter((seen) => seen.consumerId === consumerId && !held.includes(seen))
      .map(leaseOf);
    this.h.start('sync', {
      consumerId,
      held: held.map(leaseOf),
      abandoned,
      keepsGroups: this.#random.chance(0.5),
    });
  }
}

function leaseOf({ offset, attempt }: Seen) {
  return { baseOffset: offset, count: 1, attempt, generation: 0 };
}

function noteSettle(seen: Seen, isConfirmed: boolean, isIndefinite: boolean): void {
  seen.isSettled ||= isConfirmed;
  if (isConfirmed || isIndefinite) seen.possibleSettles += 1;
}

for (let seed = FIRST_SEED; seed < FIRST_SEED + 20; seed++) {
  test(`the delivery invariants hold with seed ${seed}`, () => {
    const model = new Model(seed);
    for (let step = 0; step < 800; step++) model.step();
    assert.ok(model.h.partition.logStartOffset > 0, 'a snapshot replaced the log');
    model.finish();
  });
}

test.run();
