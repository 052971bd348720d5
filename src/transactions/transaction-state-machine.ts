/**
 * The coordinator of one partition of __transaction_state. It runs the transitions, responds once
 * their result has committed, and sends the markers of every committed decision, including those
 * that it finds when it loads. Pure.
 */
import type { Clock } from '../base/clock.js';
import type { LeaderEpoch, WallMs } from '../base/units.js';
import type { CoordinatorRecord } from '../coordinator/coordinator-log.js';
import type { KeyedStateMachine, StateMachineContext } from '../coordinator/state-machine.js';
import type { Logger } from '../observability/logger.js';
import { STRING_BYTES_MAX } from '../protocol/kafka/reader.js';
import { HeldRequests } from './held-requests.js';
import { STATE_BYTES_MAX, SWEEP_IDS_MAX, TRANSACTIONAL_IDS_MAX } from './limits.js';
import type { MarkerSender } from './marker-sender.js';
import {
  decodeTransaction,
  decodeTransactionKey,
  encodeTransaction,
  encodeTransactionKey,
} from './transaction-records.js';
import { type Change, TransactionStore } from './transaction-store.js';
import type {
  AddRequest,
  EndRequest,
  InitRequest,
  Producer,
  Respond,
  Transaction,
  TransactionCounts,
  TransactionSettings,
} from './transaction-types.js';
import {
  add,
  complete,
  end,
  forceAbort,
  type Inputs,
  init,
  isOpen,
  isPrepared,
  type Outcome,
  producerOf,
} from './transitions.js';

export type TransactionDependencies = {
  readonly clock: Pick<Clock, 'wallMs'>;
  readonly logger: Logger;
  readonly settings: TransactionSettings;
  readonly counts: TransactionCounts;
  readonly markers: Pick<MarkerSender, 'send'>;
  /** Runs a callback after the input of this event loop iteration. */
  readonly later: (run: () => void) => void;
  /** Responds null if the controller is unavailable. */
  readonly allocateProducerId: (done: (producerId: number | null) => void) => void;
};

type Transition = (current: Transaction | undefined, inputs: Inputs) => Outcome;

export class TransactionStateMachine implements KeyedStateMachine<Change> {
  readonly kind = 'keyed';
  readonly #context: StateMachineContext<Change>;
  readonly #coordinatorEpoch: LeaderEpoch;
  readonly #dependencies: TransactionDependencies;
  readonly #store: TransactionStore;
  readonly #held: HeldRequests;
  #sweep: Iterator<[string, Transaction]> | null = null;
  #isClosed = false;

  constructor(
    context: StateMachineContext<Change>,
    coordinatorEpoch: LeaderEpoch,
    dependencies: TransactionDependencies,
  ) {
    this.#context = context;
    this.#coordinatorEpoch = coordinatorEpoch;
    this.#dependencies = dependencies;
    this.#held = new HeldRequests(context);
    this.#store = new TransactionStore({
      write: (changes, done) => context.write(changes, done),
      later: (run) => dependencies.later(context.guard(run)),
      onCommitted: (id, transaction) => {
        if (isPrepared(transaction)) this.#sendMarkers(id, transaction);
      },
    });
  }

  /** Includes states that have not committed yet. */
  get byId(): ReadonlyMap<string, Transaction> {
    return this.#store.byId;
  }

  init(request: InitRequest, done: Respond<Producer>): void {
    // Decoding replaces invalid UTF-8, which can make the id too long for a record key.
    if (Buffer.byteLength(request.transactionalId) > STRING_BYTES_MAX) {
      return done('INVALID_REQUEST');
    }
    if (request.timeoutMs <= 0 || request.timeoutMs > this.#dependencies.settings.timeoutMsMax) {
      return done('INVALID_TRANSACTION_TIMEOUT');
    }
    const transition: Transition = (current, inputs) =>
      current === undefined && this.#isFull() ? 'POLICY_VIOLATION' : init(current, request, inputs);
    this.#run(request.transactionalId, transition, (result) => {
      if (typeof result === 'string') done(result);
      else if (isPrepared(result)) this.init(request, done);
      else done(producerOf(result));
    });
  }

  add(request: AddRequest, done: Respond<Producer>): void {
    const transition: Transition = (current, inputs) => {
      const next = add(current, request, inputs);
      const isGrowing = typeof next !== 'string' && next !== current;
      // Twice the limit for new ids, so that known producers keep working when that is reached.
      return isGrowing && this.liveBytes >= 2 * STATE_BYTES_MAX ? 'POLICY_VIOLATION' : next;
    };
    this.#run(request.transactionalId, transition, withProducer(done));
  }

  /** Responds when the decision has committed. The markers follow. */
  end(request: EndRequest, done: Respond<Producer>): void {
    const transition: Transition = (current, inputs) => end(current, request, inputs);
    this.#run(request.transactionalId, transition, withProducer(done));
  }

  describe(request: { readonly transactionalId: string }, done: Respond<Transaction>): void {
    this.#run(request.transactionalId, (current) => current ?? 'TRANSACTIONAL_ID_NOT_FOUND', done);
  }

  // --- called by the runtime ---------------------------------------------------------------

  get liveRecords(): number {
    return this.byId.size;
  }

  get liveBytes(): number {
    return this.#store.bytes;
  }

  get hasUnwrittenChanges(): boolean {
    return this.#store.hasUnwrittenChanges;
  }

  replay(key: Uint8Array | null, value: Uint8Array | null): void {
    this.#store.load(decodeTransactionKey(key), value === null ? null : decodeTransaction(value));
  }

  encode([id, transaction]: Change): CoordinatorRecord {
    const value = transaction === null ? null : encodeTransaction(transaction);
    return { key: encodeTransactionKey(id), value };
  }

  /** The store has applied the changes before it writes them. */
  apply(): null {
    return null;
  }

  snapshot(): Iterator<Change> {
    return this.byId.entries();
  }

  activate(): void {
    for (const [transactionalId, transaction] of this.byId) {
      if (!isPrepared(transaction)) continue;
      this.#dependencies.logger.debug({ transactionalId }, 'transaction resumed after load');
      this.#sendMarkers(transactionalId, transaction);
    }
  }

  tick(): void {
    this.#store.retryFailed();
    const nowMs = this.#dependencies.clock.wallMs();
    this.#sweep ??= this.byId.entries();
    for (let i = 0; i < SWEEP_IDS_MAX && this.#sweep !== null; i++) {
      const next = this.#sweep.next();
      if (next.done === true) this.#sweep = null;
      else this.#maybeExpire(next.value[0], next.value[1], nowMs);
    }
  }

  close(): void {
    this.#isClosed = true;
    this.#held.close();
  }

  #run(
    id: string,
    transition: Transition,
    done: Respond<Transaction>,
    freshId: number | null = null,
  ): void {
    if (this.#isClosed) return done('NOT_COORDINATOR');
    const { clock, counts, allocateProducerId } = this.#dependencies;
    const current = this.byId.get(id);
    const outcome = transition(current, { nowMs: clock.wallMs(), freshId });
    if (outcome === 'needs-producer-id') {
      const resume = (allocated: number | null): void => {
        if (allocated === null) done('COORDINATOR_LOAD_IN_PROGRESS');
        else this.#run(id, transition, done, allocated);
      };
      allocateProducerId(this.#context.guard(resume));
    } else if (outcome === 'CONCURRENT_TRANSACTIONS') {
      this.#held.hold(id, (error) =>
        error === null ? this.#run(id, transition, done, freshId) : done(error),
      );
    } else if (typeof outcome === 'string' || outcome === current) {
      // Without a write, a deposed coordinator could fence a valid producer or admit a late batch.
      this.#store.whenCommitted(id, (error) => {
        if (error !== null) return done(error);
        this.#context.confirm((isConfirmed) => done(isConfirmed ? outcome : 'NOT_COORDINATOR'));
      });
    } else {
      if (outcome.state === 'PrepareCommit') counts.commits++;
      if (outcome.state === 'PrepareAbort') counts.aborts++;
      this.#store.set(id, outcome);
      this.#store.whenCommitted(id, (error) => done(error ?? outcome));
    }
  }

  #isFull(): boolean {
    return this.liveRecords >= TRANSACTIONAL_IDS_MAX || this.liveBytes >= STATE_BYTES_MAX;
  }

  #sendMarkers(id: string, prepared: Transaction): void {
    const { markers, clock } = this.#dependencies;
    markers.send({
      marker: {
        producerId: prepared.producerId,
        producerEpoch: prepared.producerEpoch,
        coordinatorEpoch: this.#coordinatorEpoch,
        isCommit: prepared.state === 'PrepareCommit',
        isEpochBumped: prepared.isEpochBumped,
        decidedAtMs: prepared.updatedAtMs,
      },
      partitions: prepared.partitions,
      isCancelled: () => this.#isClosed,
      done: this.#context.guard(() => {
        // The next transaction does not wait for this write: its first record replaces it.
        this.#store.set(id, complete(prepared, clock.wallMs()));
        this.#held.release(id, null);
      }),
    });
  }

  /** Uses the wall clock, so that a failover does not restart a timeout. */
  #maybeExpire(transactionalId: string, seen: Transaction, nowMs: WallMs): void {
    const { logger, settings, counts } = this.#dependencies;
    if (!isOpen(seen) && nowMs - seen.updatedAtMs >= settings.idExpirationMs) {
      logger.debug({ transactionalId }, 'transactional id expired');
      this.#store.set(transactionalId, null);
    } else if (seen.state === 'Ongoing' && nowMs - seen.startedAtMs > seen.timeoutMs) {
      // The state can change while a producer id is allocated.
      const abort: Transition = (current, inputs) =>
        current === seen ? forceAbort(seen, true, inputs) : 'INVALID_TXN_STATE';
      this.#run(transactionalId, abort, (result) => {
        if (typeof result === 'string') return;
        counts.timeouts++;
        logger.info({ transactionalId, timeoutMs: seen.timeoutMs }, 'transaction timed out');
      });
    }
  }
}

function withProducer(done: Respond<Producer>): Respond<Transaction> {
  return (result) => done(typeof result === 'string' ? result : producerOf(result));
}
