/** Every request in every state of a transactional id. */
import { test } from 'uvu';
import * as assert from 'uvu/assert';
import { TRANSACTION_PARTITIONS_MAX } from '#src/transactions/limits.js';
import {
  NO_PRODUCER,
  type Producer,
  TRANSACTION_STATES,
  type Transaction,
  type TransactionState,
} from '#src/transactions/transaction-types.js';
import {
  add,
  complete,
  end,
  forceAbort,
  init,
  type Outcome,
  PRODUCER_EPOCH_MAX,
  producerOf,
} from '#src/transactions/transitions.js';

const inputs = { nowMs: 100, freshId: 8 };
const partitionOf = (partition: number) => ({ topic: 't', topicId: 't', createdAt: 0, partition });

function stateOf(state: TransactionState, producerEpoch = 5): Transaction {
  return {
    state,
    producerId: 7,
    producerEpoch,
    lastProducerEpoch: state === 'Ongoing' ? -1 : producerEpoch - 1,
    previousProducerId: -1,
    nextProducerId: -1,
    isEpochBumped: true,
    timeoutMs: 1_000,
    partitions: /Ongoing|Prepare/.test(state) ? [partitionOf(0)] : [],
    startedAtMs: 50,
    updatedAtMs: 100,
  };
}

type Request = (current: Transaction | undefined, producer: Producer) => Outcome;
const transactionalId = 'id';
const adding =
  (indexes: number[], isVerifyOnly: boolean): Request =>
  (current, producer) => {
    const partitions = indexes.map(partitionOf);
    return add(current, { transactionalId, ...producer, partitions, isVerifyOnly }, inputs);
  };
const ending =
  (isCommit: boolean, isEpochBumped: boolean): Request =>
  (current, producer) =>
    end(current, { transactionalId, ...producer, isCommit, isEpochBumped }, inputs);

const REQUESTS = {
  init: (current, producer) =>
    init(current, { transactionalId, ...producer, timeoutMs: 1_000 }, inputs),
  add: adding([0], false),
  verify: adding([0], true),
  commitV1: ending(true, false),
  abortV1: ending(false, false),
  commitV2: ending(true, true),
  abortV2: ending(false, true),
} satisfies Record<string, Request>;

const SHORT: Record<string, string> = {
  PRODUCER_FENCED: 'fenced',
  CONCURRENT_TRANSACTIONS: 'wait',
  INVALID_TXN_STATE: 'invalid',
  TRANSACTION_ABORTABLE: 'absent',
};

/** The producer is at epoch 5. A cell is an error, or the next state and epoch. */
const TABLE = `
  request  epoch Empty     Ongoing  PrepareCommit PrepareAbort CompleteCommit CompleteAbort
  init     -1    Empty:6   Abort:6  wait          wait         Empty:6        Empty:6
  init     5     Empty:6   Abort:6  wait          wait         Empty:6        Empty:6
  init     4     Empty:5   fenced   wait          wait         Empty:5        Empty:5
  init     3     fenced    fenced   fenced        fenced       fenced         fenced
  add      5     Ongoing:5 same     wait          wait         Ongoing:5      Ongoing:5
  add      4     fenced    fenced   fenced        fenced       fenced         fenced
  verify   5     absent    same     wait          wait         absent         absent
  commitV1 5     invalid   Commit:5 same          invalid      same           invalid
  abortV1  5     invalid   Abort:5  invalid       same         invalid        same
  abortV1  4     fenced    fenced   fenced        fenced       fenced         fenced
  commitV2 5     invalid   Commit:6 wait          wait         invalid        invalid
  abortV2  5     Abort:6   Abort:6  wait          wait         Abort:6        Abort:6
  commitV2 4     fenced    fenced   same          invalid      same           invalid
  abortV2  4     fenced    fenced   invalid       same         invalid        same
  commitV2 6     fenced    fenced   fenced        fenced       fenced         fenced`;

for (const row of TABLE.trim().split('\n').slice(1)) {
  const [name, epoch, ...expected] = row.trim().split(/ +/);
  test(`${name} with epoch ${epoch}`, () => {
    const producer = epoch === '-1' ? NO_PRODUCER : { producerId: 7, producerEpoch: Number(epoch) };
    const actual = TRANSACTION_STATES.map((state) => {
      const current = stateOf(state);
      const next = REQUESTS[name as keyof typeof REQUESTS](current, producer);
      if (typeof next === 'string') return SHORT[next];
      if (next === current) return 'same';
      return `${next.state.replace('Prepare', '')}:${next.producerEpoch}`;
    });
    assert.equal(actual, expected);
  });
}

function accepted(outcome: Outcome): Transaction {
  if (typeof outcome === 'string') throw new Error(outcome);
  return outcome;
}

test('an unknown transactional id or producer id has no mapping', () => {
  for (const request of [REQUESTS.add, REQUESTS.commitV1, REQUESTS.abortV2]) {
    for (const current of [undefined, stateOf('Ongoing')]) {
      const outcome = request(current, { producerId: 9, producerEpoch: 5 });
      assert.is(outcome, 'INVALID_PRODUCER_ID_MAPPING');
    }
  }
});

test('a producer recovers from a timeout, but not from a new instance', () => {
  const ongoing = stateOf('Ongoing');
  const timedOut = complete(accepted(forceAbort(ongoing, true, inputs)), 100);
  const replaced = complete(accepted(REQUESTS.init(ongoing, NO_PRODUCER)), 100);
  for (const request of [REQUESTS.init, REQUESTS.abortV2]) {
    assert.is(accepted(request(timedOut, producerOf(ongoing))).producerEpoch, 6);
    assert.is(request(replaced, producerOf(ongoing)), 'PRODUCER_FENCED');
  }
});

test('exhausted epochs lead to a new producer id, also for a retry', () => {
  const ongoing = stateOf('Ongoing', PRODUCER_EPOCH_MAX);
  const old = producerOf(ongoing);
  const fresh = { producerId: 8, producerEpoch: 0 };
  const prepared = accepted(REQUESTS.commitV2(ongoing, old));
  assert.equal([prepared.producerId, prepared.producerEpoch], [7, 32_767]);
  assert.is(REQUESTS.add(prepared, fresh), 'CONCURRENT_TRANSACTIONS');
  for (const current of [prepared, complete(prepared, 100)]) {
    assert.equal(producerOf(accepted(REQUESTS.commitV2(current, old))), fresh);
  }
  const next = accepted(REQUESTS.add(complete(prepared, 100), fresh));
  assert.is(REQUESTS.commitV2(next, old), 'INVALID_PRODUCER_ID_MAPPING');
  const rotated = accepted(REQUESTS.init(stateOf('Empty', PRODUCER_EPOCH_MAX), old));
  assert.equal(producerOf(rotated), fresh);
  assert.equal(REQUESTS.init(rotated, old), rotated);
});

test('decisions within one millisecond get increasing times', () => {
  const ongoing = stateOf('Ongoing');
  const producer = producerOf(ongoing);
  const first = accepted(REQUESTS.commitV1(ongoing, producer));
  const next = accepted(REQUESTS.add(complete(first, 100), producer));
  assert.ok(accepted(REQUESTS.commitV1(next, producer)).updatedAtMs > first.updatedAtMs);
});

test('the partitions of a transaction are distinct and bounded', () => {
  const ongoing = stateOf('Ongoing');
  const indexes = Array.from({ length: TRANSACTION_PARTITIONS_MAX }, (_, i) => i);
  const full = accepted(adding([...indexes, 1], false)(ongoing, producerOf(ongoing)));
  assert.is(full.partitions.length, TRANSACTION_PARTITIONS_MAX);
  assert.is(adding([indexes.length], false)(full, producerOf(full)), 'POLICY_VIOLATION');
});

test.run();
