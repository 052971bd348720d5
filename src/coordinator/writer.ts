/**
 * The write path of one state machine instance: encode, apply, append, and complete after the
 * commit. Every write completes exactly once, at the latest when the writer is closed.
 */
import { assert } from '../base/assert.js';
import type { Guard } from '../base/guard.js';
import type { Offset } from '../base/units.js';
import type { TransactionMarker } from '../partition/access.js';
import {
  type AppendDone,
  type CoordinatorLog,
  type CoordinatorRecord,
  recordBytes,
  type TransactionalProducer,
} from './coordinator-log.js';
import type { RuntimeTuning } from './limits.js';
import { isChunkKey } from './snapshot-chunks.js';
import type { StateMachine, TransactionalState } from './state-machine.js';

type Write = {
  batchesLeft: number;
  error: string | null;
  baseOffset: Offset;
  readonly callbacks: AppendDone[];
};

type Batch<Change> = {
  readonly changes: Change[];
  readonly records: CoordinatorRecord[];
  bytes: number;
};

type WriterEvents = {
  readonly guard: Guard;
  /** A write has failed, and cannot be rolled back in memory or may still commit. */
  readonly onDiverged: () => void;
};

export class Writer<Change> {
  readonly #log: CoordinatorLog;
  readonly #machine: StateMachine<Change>;
  readonly #tuning: RuntimeTuning;
  readonly #events: WriterEvents;
  readonly #pending = new Set<Write>();
  #last: Write | null = null;
  #closeError: string | null = null;
  /** Approximate size of the log from its start offset. */
  logBytes = 0;
  failedWrites = 0;

  constructor(
    log: CoordinatorLog,
    machine: StateMachine<Change>,
    tuning: RuntimeTuning,
    events: WriterEvents,
  ) {
    this.#log = log;
    this.#machine = machine;
    this.#tuning = tuning;
    this.#events = events;
  }

  get isIdle(): boolean {
    return this.#pending.size === 0;
  }

  write(changes: readonly Change[], done: AppendDone | null): void {
    if (this.#closeError !== null || changes.length === 0) {
      if (done !== null) this.barrier(done);
      return;
    }
    const batches = this.#split(changes);
    const callbacks = done === null ? [] : [done];
    const write: Write = { batchesLeft: batches.length, error: null, baseOffset: -1, callbacks };
    this.#pending.add(write);
    this.#last = write;
    for (const batch of batches) this.#append(batch, write);
  }

  /** Appends the changes as one batch of the producer's transaction. */
  writeTransactional(
    producer: TransactionalProducer,
    changes: readonly Change[],
    done: AppendDone,
  ): void {
    const records = changes.map((change) => this.#machine.encode(change));
    this.#appendThenApply(
      (appended) => this.#log.append(records, appended, producer),
      (transactions, baseOffset) => {
        transactions.apply(producer.producerId, baseOffset, changes);
        return () => {
          for (const record of records) this.logBytes += recordBytes(record);
        };
      },
      done,
    );
  }

  writeMarker(marker: TransactionMarker, done: AppendDone): void {
    this.#appendThenApply(
      (appended) => this.#log.appendMarker(marker, appended),
      (transactions) => transactions.end(marker.producerId, marker.isCommit),
      done,
    );
  }

  /**
   * Completes when the state that readers see now is committed. Only a delta state machine has to
   * wait: a keyed one tracks committed values itself.
   */
  barrier(done: AppendDone): void {
    const last = this.#machine.kind === 'delta' ? this.#last : null;
    if (last !== null && this.#pending.has(last)) last.callbacks.push(done);
    else done(this.#closeError, -1);
  }

  /** Fails pending and future writes with `error`, and ignores later results from the log. */
  close(error: string): void {
    this.#closeError ??= error;
    for (const write of this.#pending) {
      write.error = this.#closeError;
      this.#complete(write);
    }
  }

  #split(changes: readonly Change[]): Batch<Change>[] {
    const isKeyed = this.#machine.kind === 'keyed';
    const batches: Batch<Change>[] = [];
    let batch: Batch<Change> | null = null;
    for (const change of changes) {
      const record = this.#machine.encode(change);
      assert(isKeyed || !isChunkKey(record.key), 'a delta record uses the snapshot key prefix');
      const bytes = recordBytes(record);
      if (batch === null || (isKeyed && !this.#fits(batch, bytes))) {
        batch = { changes: [], records: [], bytes: 0 };
        batches.push(batch);
      }
      batch.changes.push(change);
      batch.records.push(record);
      batch.bytes += bytes;
    }
    return batches;
  }

  #fits(batch: Batch<Change>, bytes: number): boolean {
    const { appendRecordsMax, appendBytesMax } = this.#tuning;
    return batch.records.length < appendRecordsMax && batch.bytes + bytes <= appendBytesMax;
  }

  #append(batch: Batch<Change>, write: Write): void {
    const { logEndOffset } = this.#log;
    const batchDone = this.#machine.apply(batch.changes);
    const appended: AppendDone = (error, baseOffset) => {
      if (this.#closeError !== null) return;
      if (error !== null) {
        // A refusal is synchronous, so a log that has grown holds this batch.
        const isAppended = this.#log.logEndOffset > logEndOffset;
        if (isAppended || this.#machine.kind === 'delta') return this.#diverge(error);
      }
      if (error === null) this.logBytes += batch.bytes;
      batchDone?.(error === null);
      write.error ??= error;
      if (write.baseOffset === -1) write.baseOffset = baseOffset;
      write.batchesLeft -= 1;
      if (write.batchesLeft === 0) this.#complete(write);
    };
    this.#log.append(batch.records, this.#events.guard(appended));
  }

  /**
   * The partition fences producers and drops repeated markers, so only what it has appended is
   * applied. The result of `apply` is called after the commit.
   */
  #appendThenApply(
    append: (appended: AppendDone) => void,
    apply: (transactions: TransactionalState<Change>, baseOffset: Offset) => () => void,
    done: AppendDone,
  ): void {
    const { transactions } = this.#machine;
    if (transactions === undefined) return done('INVALID_TXN_STATE', -1);
    const baseOffset = this.#log.logEndOffset;
    const write: Write = { batchesLeft: 1, error: null, baseOffset, callbacks: [done] };
    this.#pending.add(write);
    let onCommitted: (() => void) | null = null;
    let isAppending = true;
    const afterAppend = (): void => {
      if (isAppending && this.#log.logEndOffset > baseOffset) {
        onCommitted = apply(transactions, baseOffset);
      }
      isAppending = false;
    };
    const appended: AppendDone = (error, offset) => {
      afterAppend();
      if (this.#closeError !== null) return;
      if (error !== null && onCommitted !== null) return this.#diverge(error);
      onCommitted?.();
      write.error = error;
      write.baseOffset = offset;
      this.#complete(write);
    };
    append(this.#events.guard(appended));
    afterAppend();
  }

  #diverge(error: string): void {
    this.#events.onDiverged();
    this.close(error);
  }

  #complete(write: Write): void {
    if (!this.#pending.delete(write)) return;
    const { error, baseOffset, callbacks } = write;
    if (error !== null) this.failedWrites += 1;
    const offset = error === null ? baseOffset : -1;
    for (const done of callbacks.splice(0)) this.#events.guard(done)(error, offset);
  }
}
