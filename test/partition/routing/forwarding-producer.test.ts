/** Forwarded writes against the broker's own sequence checks, with lost messages and failovers. */
import { test } from 'uvu';
import * as assert from 'uvu/assert';
import { systemClock } from '#src/base/clock.js';
import { Prng } from '#src/base/prng.js';
import { recordChecksum } from '#src/native/checksum.js';
import { type ProduceOutcome, produceFailure } from '#src/partition/access.js';
import { ProducerState } from '#src/partition/producers/producer-state.js';
import { ForwardingProducer } from '#src/partition/routing/forwarding-producer.js';
import { encodeBatch, hasValidCrc, readBatchHeader } from '#src/records/batch.js';
import { iterateRecords } from '#src/records/records.js';

const KEY = { topicId: 'abcdefghijklmnopqrstuv', partition: 0 };
const FAULTS = ['lost request', 'lost response', 'not leader', 'failover'] as const;

function valuesOf(batch: Uint8Array): string[] {
  return Array.from(iterateRecords(batch, 0), ({ value }) => Buffer.from(value ?? []).toString());
}

class Fixture {
  leader: 'local' | 'remote' | 'unavailable' = 'remote';
  producerId: number | null = 7;
  readonly inFlight: { batch: Buffer; done: (outcome: ProduceOutcome) => void }[] = [];
  readonly outcomes = new Map<string, ProduceOutcome>();
  readonly log: string[] = [];
  readonly #state = new ProducerState();
  readonly #timers: (() => void)[] = [];
  #nowMs = 0;
  readonly #producer = new ForwardingProducer({
    clock: {
      ...systemClock,
      monotonicMs: () => this.#nowMs,
      after: (_ms, run) => {
        this.#timers.push(run);
        return () => {};
      },
    },
    checksum: recordChecksum,
    locateLeader: () => this.leader,
    send: (_key, batch, _options, done) => this.inFlight.push({ batch: Buffer.from(batch), done }),
    allocateProducerId: (done) => this.#timers.push(() => done(this.producerId)),
  });

  write(value: string, timeoutMs = 10_000): void {
    const batch = encodeBatch(
      { records: [{ key: null, value: Buffer.from(value) }] },
      recordChecksum,
    );
    this.#producer.produce(KEY, batch, { acks: -1, timeoutMs }, (outcome) => {
      assert.not(this.outcomes.has(value), 'a write completes once');
      this.outcomes.set(value, outcome);
    });
  }

  advance(ms = 25): void {
    this.#nowMs += ms;
    for (const run of this.#timers.splice(0)) run();
  }

  deliver(fault?: (typeof FAULTS)[number], index = 0): void {
    const [attempt] = this.inFlight.splice(index, 1);
    if (attempt === undefined) return;
    if (fault === 'not leader') return attempt.done(produceFailure('NOT_LEADER', null));
    if (fault === 'lost request') return attempt.done(produceFailure('TIMED_OUT', null));
    const outcome = this.#append(attempt.batch);
    const error = fault === 'failover' ? 'LEADER_LOST' : 'TIMED_OUT';
    attempt.done(fault === undefined ? outcome : produceFailure(error, null));
  }

  settle(): void {
    while (this.#timers.length > 0) {
      this.advance();
      while (this.inFlight.length > 0) this.deliver();
    }
  }

  results(...values: string[]): unknown[] {
    return values
      .map((value) => this.outcomes.get(value))
      .map((outcome) => outcome?.error ?? outcome?.baseOffset);
  }

  #append(batch: Buffer): ProduceOutcome {
    assert.ok(hasValidCrc(batch, 0, batch.length, recordChecksum));
    const values = valuesOf(batch);
    if (values.some((value) => value.endsWith('!'))) return produceFailure('INVALID_RECORD', null);
    const header = readBatchHeader(batch, 0);
    const verdict = this.#state.check(header);
    if (typeof verdict === 'string' && verdict !== 'append') return produceFailure(verdict, null);
    const baseOffset = verdict === 'append' ? this.log.length : verdict.duplicate;
    if (verdict === 'append') {
      this.#state.applied(header, baseOffset);
      this.log.push(...values);
    }
    return { error: null, baseOffset, logAppendTimeMs: -1, logStartOffset: 0, message: null };
  }
}

/** A fixture whose first write, `a`, is in flight. */
function start(): Fixture {
  const fixture = new Fixture();
  fixture.write('a');
  fixture.advance();
  return fixture;
}

for (const fault of FAULTS) {
  test(`${fault}: the same bytes are resent and stored once, even if this node now leads`, () => {
    for (const leader of ['remote', 'local'] as const) {
      const fixture = start();
      const sent = fixture.inFlight[0]?.batch;
      fixture.write('b');
      fixture.deliver(fault);
      fixture.leader = leader;
      fixture.advance();
      assert.equal(
        fixture.inFlight.map(({ batch }) => batch),
        [sent],
      );
      fixture.settle();
      assert.equal(fixture.log, ['a', 'b']);
      assert.equal(fixture.results('a', 'b'), [0, 1]);
    }
  });
}

test('one batch is in flight at first and after idling, otherwise five', () => {
  const fixture = start();
  const inFlight = () => fixture.inFlight.map(({ batch }) => valuesOf(batch).join('')).join(' ');
  for (const value of 'bc') fixture.write(value);
  assert.is(inFlight(), 'a');
  fixture.deliver();
  for (const value of 'defghi') fixture.write(value);
  assert.is(inFlight(), 'bc d e f g');
  fixture.settle();
  fixture.advance(1_000);
  for (const value of 'jk') fixture.write(value);
  assert.is(inFlight(), 'j');
});

test('an invalid write fails alone, though it was merged and others followed it', () => {
  const fixture = start();
  for (const value of 'b!c') fixture.write(value);
  fixture.deliver();
  fixture.write('d');
  fixture.settle();
  assert.equal(fixture.results(...'ab!cd'), [0, 1, 'INVALID_RECORD', 2, 3]);
});

test('at the deadline, only a write that may have been stored is indefinite', () => {
  const fixture = start();
  fixture.write('b');
  fixture.deliver('lost response');
  fixture.leader = 'unavailable';
  fixture.settle();
  assert.equal(fixture.results('a', 'b'), ['TIMED_OUT', 'NOT_LEADER']);
});

test('without a producer id, writes go on but an indefinite one is not retried', () => {
  const fixture = new Fixture();
  fixture.producerId = null;
  fixture.write('a');
  fixture.advance(500);
  fixture.write('b');
  fixture.deliver('lost response');
  fixture.settle();
  assert.equal(fixture.results('a', 'b'), ['TIMED_OUT', 1]);
});

test('random faults never duplicate, reorder or misreport a write', () => {
  for (let seed = 1; seed <= 300; seed++) {
    const random = new Prng(seed);
    const fixture = new Fixture();
    let writes = 0;
    while (writes < 60) {
      const step = random.int(0, 10);
      if (step < 3)
        fixture.write(`${writes++}${random.int(0, 20) === 0 ? '!' : ''}`, random.int(50, 900));
      else if (step < 5) fixture.advance();
      else fixture.deliver(FAULTS[random.int(0, 16)], step === 9 ? 1 : 0);
    }
    fixture.settle();
    const { log, outcomes } = fixture;
    assert.is(outcomes.size, writes, `seed ${seed}`);
    assert.equal(
      log,
      [...new Set(log)].sort((a, b) => Number(a) - Number(b)),
      `seed ${seed}`,
    );
    for (const [value, { error, baseOffset }] of outcomes) {
      if (error !== 'TIMED_OUT') assert.is(log.indexOf(value), baseOffset, `seed ${seed}`);
    }
  }
});

test.run();
