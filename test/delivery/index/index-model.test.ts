/** Random histories against a naive model: a list of all messages, each with a flag. */
import { test } from 'uvu';
import * as assert from 'uvu/assert';
import { Prng } from '#src/base/prng.js';
import { MOVED_HEADER } from '#src/delivery/attributes.js';
import { TRANSACTIONAL_BIT } from '#src/records/batch.js';
import { IndexFixture, offsetsOf, START } from './index-fixture.js';

type Message = {
  offset: number;
  timestamp: number;
  dueAtMs: number;
  priority: number;
  bytes: number;
  key: string;
  tag: string;
  id: string | undefined;
  ttlMs: number | undefined;
  isMoved: boolean;
  transaction: 'open' | 'aborted' | null;
  isTaken: boolean;
};

const WEIGHTS = {
  ...{ send: 8, take: 8, wait: 4, count: 4, endTransaction: 3, browse: 2, changePolicy: 2 },
  ...{ trim: 1, seek: 1, restart: 1, corrupt: 1, find: 1 },
};
const ACTIONS = Object.entries(WEIGHTS).flatMap(([name, weight]) =>
  Array.from({ length: weight }, () => name as keyof typeof WEIGHTS),
);
const seen = new Set<string | null>();

class History {
  readonly #random: Prng;
  readonly #index: IndexFixture;
  readonly #batchMax: number;
  readonly #delayChance: number;
  #messages: Message[] = [];

  constructor(random: Prng, chunkRowsMax: number) {
    this.#random = random;
    this.#index = new IndexFixture(chunkRowsMax);
    this.#batchMax = Math.max(8, chunkRowsMax / 4);
    this.#delayChance = random.pick([0.2, 0.6, 1]);
  }

  send(): void {
    const random = this.#random;
    const timestamp = this.#nowMs;
    const transaction = random.chance(0.15) ? 'open' : null;
    const records = Array.from({ length: random.int(1, this.#batchMax) }, (_, i) => {
      const dueAtMs = random.chance(this.#delayChance) ? timestamp + 10 * random.int(-2, 12) : 0;
      const attributes = {
        priority: random.pick([0, 0, 0, 1, 7]),
        tag: random.pick(['a', 'b']),
        id: random.chance(0.4) ? `${random.int(0, 2 * this.#batchMax)}` : undefined,
        ttlMs: random.pick([undefined, 20]),
      };
      const isMoved = random.chance(0.1);
      const headers = [
        ...(this.#index.record({ ...attributes, deliverAtMs: dueAtMs }).headers ?? []),
      ];
      if (isMoved) headers.push({ key: MOVED_HEADER, value: Buffer.from('x') });
      const key = `${random.int(0, 9)}`;
      const bytes = headers.reduce((sum, it) => sum + it.key.length + (it.value?.length ?? 0), 2);
      const fields = { offset: this.#index.endOffset + i, timestamp, dueAtMs, bytes, key, isMoved };
      this.#messages.push({ ...attributes, ...fields, transaction, isTaken: false });
      return { key, value: 'v', timestamp, headers };
    });
    const producer = { producerId: 1, producerEpoch: 0, baseSequence: 0 };
    this.#index.append({
      records,
      ...(transaction && { ...producer, attributes: TRANSACTIONAL_BIT }),
    });
  }

  endTransaction(): void {
    const isCommit = this.#random.chance(0.5);
    this.#index.end({ isCommit });
    this.#index.commit();
    for (const it of this.#messages) {
      if (it.transaction === 'open') it.transaction = isCommit ? null : 'aborted';
    }
  }

  take(): void {
    const mode = this.#random.pick(['next', 'next', 'next', 'expired', 'oldest'] as const);
    const countMax = this.#random.int(1, this.#batchMax);
    const wanted = new Set(
      this.#waiting().filter(
        (it) => this.#skipReason(it) === null && (mode === 'oldest' || this.#isDue(it)),
      ),
    );
    const expectedCount = Math.min(countMax, wanted.size);
    const { offsets, filteredCount, duplicateCount } = this.#index.take(countMax, mode);
    if (mode !== 'expired') assert.is(offsets.length, expectedCount);
    for (const offset of offsets) {
      const message = this.#messages.find((it) => it.offset === offset) as Message;
      assert.ok(wanted.delete(message), `${offset} is due, and taken once`);
      message.isTaken = true;
      seen.add(mode);
      if (mode === 'next')
        assert.not(
          [...wanted].some((it) => this.#precedes(it, message)),
          'order',
        );
      else if (mode === 'oldest')
        assert.ok(this.#isDue(message) || ![...wanted].some((it) => this.#isDue(it)));
      else
        assert.ok(
          Math.max(message.timestamp, message.dueAtMs) + (message.ttlMs ?? NaN) <= this.#nowMs,
        );
    }
    const skipped = this.#markSkipped();
    assert.is(filteredCount, skipped.filter((it) => it === 'filtered').length);
    assert.is(duplicateCount, skipped.filter((it) => it === 'duplicate').length);
    const floor = this.#waiting()[0]?.offset ?? this.#index.partition.lastStableOffset;
    assert.is(this.#index.position.floor, floor);
  }

  count(): void {
    const { dueCount, scheduledCount, bytes, oldestAtMs } = this.#index.call('backlog', {
      wait: null,
    });
    const waiting = this.#waiting();
    assert.is(dueCount, waiting.filter((it) => this.#isDue(it)).length);
    assert.is(scheduledCount, waiting.length - dueCount);
    assert.is(
      bytes,
      waiting.reduce((sum, it) => sum + it.bytes, 0),
    );
    assert.is(oldestAtMs === null, dueCount === 0);
  }

  browse(): void {
    const expected = this.#waiting()
      .filter((it) => !this.#isDue(it) && this.#skipReason(it) === null)
      .sort((a, b) => a.dueAtMs - b.dueAtMs);
    const runs = this.#index.call('browse', { state: 'scheduled', countMax: 20 });
    assert.equal(
      offsetsOf(runs),
      expected.slice(0, 20).map((it) => it.offset),
    );
  }

  find(): void {
    const by = this.#random.pick(['key', 'id'] as const);
    const expected = this.#messages.filter((it) => it[by] === '3').map((it) => it.offset);
    assert.equal(this.#index.find(by, '3'), expected);
  }

  wait(): void {
    this.#index.advance(10 * this.#random.int(1, 4));
  }

  changePolicy(): void {
    this.#index.policy = {
      ...this.#index.policy,
      priorityMax: this.#random.pick([0, 1, 255]),
      tagFilter: this.#random.pick([null, null, 'a']),
      deduplicationWindowMs: this.#random.pick([0, 30]),
    };
  }

  trim(): void {
    const { log, lastStableOffset } = this.#index.partition;
    const offset = Math.min(log.logStartOffset + this.#random.int(0, 30), lastStableOffset);
    this.#index.deleteBelow(offset);
    this.#messages = this.#messages.filter((it) => it.offset >= offset);
  }

  seek(): void {
    const floor = Math.floor(this.#random.float() * this.#index.partition.lastStableOffset);
    this.#index.position = { ...START, floor, seenOffset: floor };
    for (const it of this.#messages) it.isTaken = it.offset < floor;
  }

  restart(): void {
    this.#index.restartHost();
  }

  corrupt(): void {
    const paths = this.#index.chunkPaths;
    if (this.#index.warnings.length > 0) seen.add('repair');
    if (paths.length === 0) return;
    if (this.#random.chance(0.3)) this.#index.disk.unlink(this.#random.pick(paths));
    else this.#index.flipByte(this.#random.pick(paths), this.#random.uint32());
  }

  get #nowMs(): number {
    return this.#index.clock.nowMs;
  }

  #stable(): Message[] {
    const { lastStableOffset } = this.#index.partition;
    return this.#messages.filter((it) => it.offset < lastStableOffset);
  }

  #waiting(): Message[] {
    return this.#stable().filter((it) => !it.isTaken);
  }

  #isDue({ dueAtMs }: Message): boolean {
    return dueAtMs <= this.#nowMs;
  }

  /** Within a priority, a message may overtake an earlier one only by being due before it. */
  #precedes(a: Message, b: Message): boolean {
    const { priorityMax } = this.#index.policy;
    const lead = Math.min(a.priority, priorityMax) - Math.min(b.priority, priorityMax);
    if (lead !== 0) return lead > 0;
    if (a.offset > b.offset) return false;
    if (a.dueAtMs === 0) return b.dueAtMs === 0;
    return a.priority === b.priority && a.dueAtMs <= (b.dueAtMs || b.timestamp);
  }

  #skipReason(message: Message): string | null {
    const { tagFilter, deduplicationWindowMs } = this.#index.policy;
    if (message.transaction === 'aborted') return 'aborted';
    if (tagFilter !== null && message.tag !== tagFilter) return 'filtered';
    if (message.id === undefined || message.isMoved) return null;
    const isRepeat = this.#messages.some(
      (it) =>
        it.id === message.id &&
        it.offset < message.offset &&
        !it.isMoved &&
        it.transaction !== 'aborted' &&
        message.timestamp - it.timestamp < deduplicationWindowMs,
    );
    return isRepeat ? 'duplicate' : null;
  }

  /** Checks that the position has passed only what was returned or had to be skipped. */
  #markSkipped(): (string | null)[] {
    const stable = this.#stable();
    const located = this.#index.call('locate', { offsets: stable.map((it) => it.offset) });
    return stable.flatMap((message, i) => {
      if (located[i]?.isTaken === message.isTaken) return [];
      const reason = this.#skipReason(message);
      assert.ok(
        reason !== null && !message.isTaken,
        `${message.offset} is neither lost nor repeated`,
      );
      assert.is(located[i]?.skipReason, reason);
      message.isTaken = true;
      seen.add(reason);
      return [reason];
    });
  }
}

const SEEDS = 15;

for (let seed = 1; seed <= SEEDS; seed++) {
  test(`the index agrees with the model, seed ${seed}`, () => {
    const random = new Prng(seed);
    // The large chunks have several pages.
    const history = new History(random, seed % 10 === 0 ? 400 : random.pick([2, 5, 16]));
    for (let step = 0; step < 120; step++) history[random.pick(ACTIONS)]();
  });
}

test('the histories reach every mode, every reason to skip, and a repair', () => {
  assert.is([...seen].sort().join(), 'aborted,duplicate,expired,filtered,next,oldest,repair');
});

test.run();
