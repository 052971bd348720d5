/**
 * The contract between the coordinator runtime and a state machine that it hosts. An instance is
 * created empty, loaded from the log, activated, and discarded when leadership ends. Followers hold
 * only the log. A state machine does no I/O and reads time only through its context.
 */
import type { Deadlines } from '../base/deadlines.js';
import type { Guard } from '../base/guard.js';
import type { Offset } from '../base/units.js';
import type { LogRecord } from '../records/records.js';
import type { AppendDone, CoordinatorRecord } from './coordinator-log.js';

/** The runtime's services for one state machine instance. Callbacks may run synchronously. */
export type StateMachineContext<Change> = {
  /** Millisecond timers on {@link now}. They fire only while the instance is active. */
  readonly deadlines: Deadlines;
  /** Coordinator time in ms: monotonic, local to this node, without load time and long pauses. */
  now(): number;
  /**
   * Applies and appends the changes. Calls `done` once, when all are committed or with an error.
   * A write that failed may still commit.
   */
  write(changes: readonly Change[], done: AppendDone | null): void;
  /**
   * Confirms with a quorum that this instance is still the leader's, which makes a read
   * linearizable. For a delta state machine it also waits for the writes in flight: read the state
   * first, and respond with that value once confirmed.
   */
  confirm(done: (isConfirmed: boolean) => void): void;
  /** Discards the instance on an exception. For callbacks given to anything but this context. */
  readonly guard: Guard;
  /** Discards the instance for an exception that it has caught itself. */
  fail(error: unknown, suspendedSubscription?: object): void;
};

/** Receives the outcome of one appended batch. Not called after the instance is closed. */
export type BatchDone = (isCommitted: boolean) => void;

/**
 * Records that take effect only with their producer's commit marker. This state follows the log
 * exactly: it sees only what was appended, and the runtime reloads if an outcome is unknown.
 */
export type TransactionalState<Change> = {
  /** Offset of the oldest record without a marker, or Infinity. The log is kept from there on. */
  readonly firstOpenOffset: Offset;
  /** Loads one committed transactional record, whose fields are views. */
  replay(producerId: number, record: LogRecord): void;
  apply(producerId: number, baseOffset: Offset, changes: readonly Change[]): void;
  /** A marker was appended or loaded. The result is called when the marker is committed. */
  end(producerId: number, isCommit: boolean): () => void;
};

type CommonStateMachine<Change> = {
  /** Approximate size of the state. The runtime compares it with the log to schedule snapshots. */
  readonly liveRecords: number;
  readonly liveBytes: number;
  /** Memory holds changes that have not been passed to `write`, or whose write was refused. */
  readonly hasUnwrittenChanges?: boolean;
  /**
   * How many records contradicted earlier ones during the load. Version 0.2.0 wrote such records
   * when it resumed after a pause without its uncommitted writes.
   */
  readonly conflictCount?: number;
  /** The replicated state by key, if equal states can have different snapshots. */
  describeState?(): ReadonlyMap<string, string>;
  /** Loads one committed record. The arguments are views. Throws CORRUPT if it is malformed. */
  replay(key: Uint8Array | null, value: Uint8Array | null): void;
  encode(change: Change): CoordinatorRecord;
  /** Applies one batch of changes just before it is appended. Must not write. */
  apply(changes: readonly Change[]): BatchDone | null;
  /** One bounded step of building derived state after the replay. Returns true when finished. */
  finishLoading?(): boolean;
  /** Called once loading is complete. The instance may write from now on. */
  activate?(): void;
  /** One bounded step of periodic work. */
  tick?(): void;
  /** Fails the requests that wait in this instance. The runtime fails its pending writes. */
  close?(): void;
};

/**
 * The last record of each key is its value. A large write is split into batches. The state machine
 * rolls back a batch that the log refuses. If one is appended and then fails, the runtime reloads.
 */
export type KeyedStateMachine<Change> = CommonStateMachine<Change> & {
  readonly kind: 'keyed';
  readonly transactions?: TransactionalState<Change>;
  /** Lazily yields each live key with its last appended value as of that moment. */
  snapshot(): Iterator<Change>;
};

/**
 * Each record depends on those before it. A write is one batch, and therefore atomic. If it fails,
 * the runtime discards the instance and reloads. Keys that start with 0xFFFF are reserved.
 */
export type DeltaStateMachine<Change> = CommonStateMachine<Change> & {
  readonly kind: 'delta';
  readonly transactions?: undefined;
  /** Serializes the state with every applied change, including those in flight. */
  snapshot(): Buffer;
  /** Replaces the whole state with a snapshot, during loading. */
  restore(snapshot: Buffer): void;
};

export type StateMachine<Change> = KeyedStateMachine<Change> | DeltaStateMachine<Change>;
