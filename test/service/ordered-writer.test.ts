/** The writer's reaction to each outcome of a batch. */
import { test } from 'uvu';
import * as assert from 'uvu/assert';
import type { TimerClock } from '#src/base/clock.js';
import { absentPartition, type PartitionError, produceFailure } from '#src/partition/access.js';
import { iterateRecords } from '#src/records/records.js';
import { OrderedWriter, type WriterBackend } from '#src/service/ordered-writer.js';

function harness() {
  const due: (() => void)[] = [];
  const later = (_ms: number, run: () => void) => void due.push(run);
  const state = { exists: true, nowMs: 0, batches: [] as string[], results: [] as string[] };
  let respond = (_error: PartitionError | null): void => assert.unreachable('no batch');
  const clock = {
    monotonicMs: () => state.nowMs,
    after: later,
    soon: (run: () => void) => later(0, run),
  };
  const backend: WriterBackend = {
    clock: clock as unknown as TimerClock,
    afterMetadataChange: later,
    reportError: (domain) => state.results.push(`reported ${domain}`),
    leader: () => ({
      ...absentPartition,
      produce(bytes, _start, _length, _options, done) {
        state.batches.push(Array.from(iterateRecords(bytes, 0), ({ value }) => value).join(''));
        respond = (error) => done({ ...produceFailure('TIMED_OUT', null), error });
      },
    }),
  };
  const writer = new OrderedWriter(backend, () => state.exists);
  const run = (): void => {
    for (let turn = 0; turn < 2; turn++) for (const task of due.splice(0)) task();
  };
  const add = (values: string): void => {
    for (const value of values) {
      writer.add(
        { topicId: 't', partition: 0 },
        {
          record: value === '!' ? { value, headers: [null as never] } : { value },
          bytes: 1,
          deadlineMs: state.nowMs + 1_000,
          done: ({ error }) => state.results.push(`${value} ${error}`),
        },
      );
    }
    run();
  };
  const complete = (...errors: (PartitionError | null)[]): void => {
    for (const error of errors) {
      respond(error);
      run();
    }
  };
  return { state, add, complete, run };
}

test('nothing overtakes a batch that is retried or halved', () => {
  const { state, add, complete } = harness();
  add('ab');
  add('c');
  complete('NOT_ENOUGH_REPLICAS', 'QUEUE_FULL', null, 'QUEUE_FULL', 'QUEUE_FULL', null);
  assert.equal(state.batches, ['ab', 'abc', 'a', 'bc', 'b', 'c']);
  assert.equal(state.results, ['a null', 'b QUEUE_FULL', 'c null']);
});

test('a record that cannot be encoded fails alone', () => {
  const { state, add, complete, run } = harness();
  add('!a');
  run();
  complete(null);
  assert.equal(state.results, ['reported request', '! INVALID_RECORD', 'a null']);
});

test('a write fails at its deadline although later ones have joined its batch', () => {
  const { state, add, complete } = harness();
  add('a');
  state.nowMs = 900;
  add('b');
  complete('STORAGE_FULL');
  state.nowMs = 1_000;
  complete('STORAGE_FULL', null);
  assert.equal(state.batches, ['a', 'ab', 'b']);
  assert.equal(state.results, ['a STORAGE_FULL', 'b null']);
});

test('a batch that may have been written is not written again', () => {
  const { state, add, complete } = harness();
  add('a');
  complete('TIMED_OUT');
  assert.equal([state.batches, state.results], [['a'], ['a TIMED_OUT']]);
});

test('the writes to a deleted queue succeed once, without waiting for its leader', () => {
  const { state, add, complete, run } = harness();
  add('a');
  add('b');
  state.exists = false;
  run();
  complete('NOT_LEADER');
  assert.equal([state.batches, state.results], [['a'], ['a null', 'b null']]);
});

test('a write that follows a completed burst starts a new batch', () => {
  const { state, add, complete } = harness();
  add('abc');
  complete(null);
  add('d');
  assert.equal(state.batches, ['abc', 'd']);
});

test.run();
