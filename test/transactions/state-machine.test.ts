/** The coordinator and marker sender on a fake log, with commits and markers under test control. */
import { test } from 'uvu';
import * as assert from 'uvu/assert';
import { DEFAULT_RUNTIME_TUNING } from '#src/coordinator/limits.js';
import { CoordinatorRuntime } from '#src/coordinator/runtime.js';
import { silentLogger as logger } from '#src/observability/logger.js';
import type { PartitionError, TransactionMarker } from '#src/partition/access.js';
import { HOLD_MS_MAX, STATE_BYTES_MAX } from '#src/transactions/limits.js';
import { type MarkerResults, MarkerSender } from '#src/transactions/marker-sender.js';
import { decodeTransaction, encodeTransaction } from '#src/transactions/transaction-records.js';
import { TransactionStateMachine } from '#src/transactions/transaction-state-machine.js';
import type { Change } from '#src/transactions/transaction-store.js';
import { NO_PRODUCER, type Producer, type Respond } from '#src/transactions/transaction-types.js';
import { FakePartition } from '../coordinator/fake-partition.js';
import { transaction } from '../formats/transaction-samples.js';

const TIMEOUT_MS = 60_000;
const EXPIRATION_MS = 600_000;
const producer = { transactionalId: 'id', producerId: 7, producerEpoch: 0 };

/** Starts with an ongoing transaction on one partition. */
class Scene {
  readonly log = new FakePartition();
  readonly calls: { markers: TransactionMarker[]; done(results: MarkerResults): void }[] = [];
  isTopicDeleted = false;
  readonly #responses: (string | number)[] = [];
  readonly #deferred: (() => void)[] = [];
  readonly #later = (run: () => void): void => void this.#deferred.push(run);
  readonly sender = new MarkerSender({
    logger,
    later: this.#later,
    afterBackoff: this.#later,
    isDeleted: () => this.isTopicDeleted,
    write: (_key, markers, done) => this.calls.push({ markers, done }),
  });
  #nowMs = 0;
  #leaderEpoch = 0;
  #runtime = this.#elect();
  readonly respond: Respond<Producer> = (result) => {
    this.#responses.push(typeof result === 'string' ? result : result.producerEpoch);
  };

  constructor() {
    this.init();
    this.add();
    assert.equal(this.run(), [0, 0]);
  }

  get machine(): TransactionStateMachine {
    return this.#runtime.machine as TransactionStateMachine;
  }

  get state(): string | undefined {
    return this.machine.byId.get('id')?.state;
  }

  init(transactionalId = 'id', timeoutMs = TIMEOUT_MS): void {
    this.machine.init({ transactionalId, ...NO_PRODUCER, timeoutMs }, this.respond);
  }

  add(transactionalId = 'id'): void {
    const { partitions } = transaction;
    this.machine.add(
      { ...producer, transactionalId, partitions, isVerifyOnly: false },
      this.respond,
    );
  }

  end(isCommit: boolean, transactionalId = 'id'): void {
    this.machine.end(
      { ...producer, transactionalId, isCommit, isEpochBumped: false },
      this.respond,
    );
  }

  /** Runs deferred work. Returns the new responses: an error or the producer epoch. */
  run(): (string | number)[] {
    while (this.#deferred.length > 0) this.#deferred.shift()?.();
    return this.#responses.splice(0);
  }

  deliver(error: PartitionError | null = null): (string | number)[] {
    for (const { markers, done } of this.calls.splice(0)) done(markers.map(() => error));
    return this.run();
  }

  advance(ms: number): (string | number)[] {
    this.#nowMs += ms;
    this.#runtime.tick(this.#nowMs);
    while (!this.#runtime.loadSome());
    return this.run();
  }

  failOver(keepsUncommitted = false): (string | number)[] {
    this.#runtime.onNotLeader();
    this.log.crash(keepsUncommitted);
    this.log.isInstant = true;
    const responses = this.deliver('TIMED_OUT');
    this.#runtime = this.#elect();
    return [...responses, ...this.run()];
  }

  #elect(): CoordinatorRuntime<Change, TransactionStateMachine> {
    const now = (): number => this.#nowMs;
    const clock = { monotonicMs: now, wallMs: now, after: () => () => undefined };
    const runtime = new CoordinatorRuntime<Change, TransactionStateMachine>({
      log: this.log.elect(),
      clock,
      tuning: { ...DEFAULT_RUNTIME_TUNING, snapshotRecordsMin: 20 },
      createMachine: (context, leaderEpoch) =>
        new TransactionStateMachine(context, leaderEpoch, {
          clock,
          logger,
          markers: this.sender,
          later: this.#later,
          settings: { timeoutMsMax: TIMEOUT_MS, idExpirationMs: EXPIRATION_MS },
          counts: { commits: 0, aborts: 0, timeouts: 0 },
          allocateProducerId: (done) => done(producer.producerId),
        }),
    });
    runtime.onLeader(++this.#leaderEpoch);
    while (runtime.state !== 'active') runtime.loadSome();
    return runtime;
  }
}

test('neither a response nor a marker precedes the commit of the decision', () => {
  const scene = new Scene();
  scene.log.isInstant = false;
  scene.end(true);
  scene.end(true);
  assert.equal([scene.run(), scene.calls.length], [[], 0]);
  scene.log.commit();
  assert.equal([scene.run(), scene.calls.length], [[0, 0], 1]);
});

test('the next transaction waits for the markers, and then costs one record', () => {
  const scene = new Scene();
  scene.end(true);
  scene.add();
  assert.equal(scene.run(), [0]);
  assert.equal(scene.advance(HOLD_MS_MAX), ['CONCURRENT_TRANSACTIONS']);
  const before = scene.log.logEndOffset;
  scene.add();
  assert.equal(scene.deliver('NOT_LEADER'), []);
  assert.equal(scene.deliver(), [0]);
  assert.equal([scene.state, scene.log.logEndOffset - before], ['Ongoing', 1]);
});

test('producers share a batch and a marker call', () => {
  const scene = new Scene();
  scene.init('other');
  scene.add('other');
  scene.run();
  const before = scene.log.batches.length;
  scene.end(true);
  scene.end(false, 'other');
  scene.run();
  assert.is(scene.log.batches.length, before + 1);
  assert.equal(
    scene.calls.map(({ markers }) => markers.map(({ isCommit }) => isCommit)),
    [[true, false]],
  );
});

test('a commit completes after a failover at any step', () => {
  for (const keepsUncommitted of [false, true]) {
    for (let count = 0; count <= 4; count++) {
      const scene = new Scene();
      scene.log.isInstant = false;
      scene.end(true);
      const steps = [
        () => scene.run(),
        () => scene.log.commit(),
        () => scene.run(),
        () => scene.deliver(),
      ];
      for (const step of steps.slice(0, count)) step();
      scene.failOver(keepsUncommitted);
      const isLost = count < (keepsUncommitted ? 1 : 2);
      assert.is(scene.state === 'Ongoing', isLost);
      if (isLost) scene.end(true);
      scene.run();
      const epochs = scene.calls.map(({ markers }) => markers[0]?.coordinatorEpoch);
      assert.equal(epochs, count === 4 && keepsUncommitted ? [] : [2]);
      scene.deliver();
      assert.equal([scene.state, scene.sender.pending], ['CompleteCommit', 0]);
    }
  }
});

test('a decision whose write timed out takes effect when it commits, and is never reversed', () => {
  const scene = new Scene();
  scene.log.isInstant = false;
  scene.end(true);
  scene.run();
  scene.log.timeOut();
  assert.equal([scene.run(), scene.calls.length], [['COORDINATOR_NOT_AVAILABLE'], 0]);
  scene.log.isInstant = true;
  scene.log.commit();
  scene.advance(2 * TIMEOUT_MS);
  scene.end(false);
  assert.equal([scene.deliver(), scene.state], [['INVALID_TXN_STATE'], 'CompleteCommit']);
});

test('a deposed coordinator verifies nothing, and fails the requests that it holds', () => {
  const scene = new Scene();
  scene.log.crash(false);
  scene.add();
  assert.equal(scene.run(), ['NOT_COORDINATOR']);
  scene.failOver();
  scene.init();
  assert.equal(scene.run(), []);
  assert.equal(scene.failOver(), ['NOT_COORDINATOR']);
});

test('a new instance gets its epoch after the abort, which a deleted topic does not block', () => {
  const scene = new Scene();
  scene.init();
  assert.equal(scene.run(), []);
  assert.equal(scene.deliver('NOT_LEADER'), []);
  scene.isTopicDeleted = true;
  assert.equal(scene.deliver('NOT_LEADER'), [2]);
});

test('timeouts survive a failover, and only an id without an open transaction expires', () => {
  const scene = new Scene();
  scene.advance(TIMEOUT_MS);
  scene.failOver();
  assert.is(scene.state, 'Ongoing');
  scene.advance(1);
  assert.is(scene.state, 'PrepareAbort');
  scene.advance(EXPIRATION_MS);
  scene.deliver();
  scene.advance(EXPIRATION_MS - 1);
  assert.is(scene.state, 'CompleteAbort');
  scene.advance(1);
  assert.equal([scene.state, scene.machine.liveBytes, scene.log.content().size], [undefined, 0, 0]);
});

test('a snapshot keeps an open transaction', () => {
  const scene = new Scene();
  for (let i = 0; i < 30; i++) {
    scene.init('other');
    scene.advance(1);
  }
  const before = new Map(scene.machine.byId);
  assert.ok(scene.log.logStartOffset > 0);
  scene.failOver();
  assert.equal(new Map(scene.machine.byId), before);
});

test('invalid timeouts, oversized ids and ids beyond the memory bound are refused', () => {
  const scene = new Scene();
  scene.init('a', 0);
  scene.init('a', TIMEOUT_MS + 1);
  scene.init('\ufffd'.repeat(20_000));
  assert.equal(scene.run(), [
    'INVALID_TRANSACTION_TIMEOUT',
    'INVALID_TRANSACTION_TIMEOUT',
    'INVALID_REQUEST',
  ]);
  while (scene.machine.liveBytes < STATE_BYTES_MAX) {
    scene.init(String(scene.machine.liveRecords).padEnd(16_000));
  }
  let refusal: unknown;
  scene.machine.init({ transactionalId: 'new', ...NO_PRODUCER, timeoutMs: 1 }, (result) => {
    refusal = result;
  });
  assert.is(refusal, 'POLICY_VIOLATION');
});

test('a record round-trips, and a truncated one is corrupt', () => {
  const bytes = encodeTransaction(transaction);
  assert.equal(decodeTransaction(bytes), transaction);
  for (let length = 0; length < bytes.length; length++) {
    assert.throws(() => decodeTransaction(bytes.subarray(0, length)), /__transaction_state/);
  }
});

test.run();
