/** The coordinator of retained messages, against a plain map. */
import { test } from 'uvu';
import * as assert from 'uvu/assert';
import { Prng } from '#src/base/prng.js';
import { attributeHeaders } from '#src/delivery/attributes.js';
import { matchesPattern } from '#src/delivery/filter/topic-patterns.js';
import { decodeBody } from '#src/delivery/half/half-records.js';
import { DEFAULT_RETAINED_LIMITS, type RetainedLimits } from '#src/delivery/retained/limits.js';
import type {
  FoundPage,
  RetainedCall,
  RetainedChange,
  RetainedResult,
} from '#src/delivery/retained/retained-calls.js';
import { RetainedStateMachine } from '#src/delivery/retained/retained-state-machine.js';
import { encodeBatch } from '#src/records/batch.js';
import { HostedMachine } from '../../coordinator/hosted-machine.js';

class Harness extends HostedMachine<RetainedChange, RetainedStateMachine> {
  constructor(given: Partial<RetainedLimits>) {
    const limits = { ...DEFAULT_RETAINED_LIMITS, ...given };
    super((context, clock) => new RetainedStateMachine(context, clock, limits));
  }

  ask(call: RetainedCall): RetainedResult | undefined {
    let result: RetainedResult | undefined;
    this.machine.serve([call], (results) => {
      result = results?.[0];
    });
    return result;
  }

  set(name: string, value: string | null, ttlMs?: number): string | undefined {
    const records = [{ value, headers: attributeHeaders({ ttlMs }), timestamp: this.nowMs }];
    const body = value === null ? null : encodeBatch({ records }, () => 0);
    return this.ask({ kind: 'set', name, body })?.kind;
  }

  find(pattern: string): string[] {
    const values: string[] = [];
    for (let from: string | null = ''; from !== null; ) {
      const { bodies, next } = this.ask({ kind: 'find', pattern, from }) as FoundPage;
      values.push(...bodies.map((body) => Buffer.from(decodeBody(body).value ?? []).toString()));
      from = next;
    }
    return values;
  }
}

test('a full store still replaces and deletes, and expiry frees space', () => {
  const harness = new Harness({ countMax: 2 });
  const results = [harness.set('a', '1', 1_000), harness.set('b', '2'), harness.set('c', '3')];
  assert.equal([...results, harness.set('b', '4')], ['stored', 'stored', 'full', 'stored']);
  harness.advance(2);
  assert.is(harness.set('c', '3'), 'stored');
  assert.equal(harness.find('#'), ['4', '3']);
});

test('lookups return the committed values, across snapshots and failovers', () => {
  const random = new Prng(7);
  const harness = new Harness({ pageBytes: 150, scannedNamesMax: 4 });
  const { partition } = harness;
  const model = new Map<string, string | null>();
  const word = () => random.pick(['a', 'ab', 'b', '$c']);
  for (let step = 0; step < 1_500; step++) {
    const name = random.chance(0.3) ? word() : `${word()}/${word()}`;
    const value = random.chance(0.3) ? null : String(step);
    partition.isInstant = false;
    harness.set(name, value);
    const pattern = random.pick(['#', '+/a', 'a/#', 'a', '$c/+', name]);
    const names = [...model.keys()].filter((each) => matchesPattern(pattern, each)).sort();
    assert.equal(
      harness.find(pattern),
      names.flatMap((each) => model.get(each) ?? []),
    );
    harness.advance(random.int(0, 3));
    const isKept = random.chance(0.97);
    if (isKept) model.set(name, value);
    if (isKept && random.chance(0.97)) partition.commit();
    else harness.failOver(isKept);
  }
  assert.ok(partition.proposals.length > 5, 'the log was trimmed');
});

test.run();
