/**
 * Publishes the wills that are due, one round at a time and in their order.
 *
 *     authorize ──▶ commit a plan ──▶ store the retained copies ──▶ append ──▶ write `will-sent`
 *
 * A client's next connection publishes nothing before `will-sent`, so no attempt may take effect
 * after it, however late it arrives. The log takes the batch of a plan only once. The retained
 * copies need a fencing token, which is valid once, and which the next attempt invalidates.
 */
import { asBuffer } from '../../base/as-buffer.js';
import type { Clock } from '../../base/clock.js';
import type { Deadline } from '../../base/deadlines.js';
import type { Guard } from '../../base/guard.js';
import { MQTT_SESSIONS_TOPIC } from '../../base/partition-key.js';
import type { StateMachineContext } from '../../coordinator/state-machine.js';
import type { LogRecord } from '../../records/records.js';
import type { ReadMessages } from '../moves/move-environment.js';
import {
  guardMover,
  MOVE_MESSAGES_MAX,
  type Mover,
  type PlannedMove,
} from '../moves/mover-port.js';
import type { PendingWill, SessionChange, WillPlan } from './session-records.js';
import { willBytes } from './session-sizes.js';
import type { SessionStore } from './session-store.js';

const RETRY_MS_MIN = 50;
const RETRY_MS_MAX = 1_000;
const ROUND_BYTES_TARGET = 1 << 20;
/** How long a full coordinator keeps a will that the log refuses. */
const OVERDUE_MS_MAX = 60_000;
/** Only a label: this Mover reads wills by their session epoch. */
const SOURCE = { topicId: MQTT_SESSIONS_TOPIC, partition: 0 };
const DUE = { kind: 'due' } as const;

type Wills = readonly PendingWill[];

export type WillPorts = {
  /** Whether the feature level allows plans. */
  hasPlans(): boolean;
  createMover(read: ReadMessages): Mover;
  /** Yields the wills that can never be published, or null if that is unknown for now. */
  findInvalid(wills: Wills, done: (invalid: Wills | null) => void): void;
  /** The will as a record that names its target. */
  recordOf(will: PendingWill): LogRecord;
  /** Invalidates this coordinator's earlier tokens. Null after a failure. */
  fenceRetained(done: (token: string | null) => void): void;
  retain(wills: Wills, token: string, done: (isStored: boolean) => void): void;
  /** Without a plan, and so unfenced. `isFinal`: it was published, or can never be. */
  publishDirectly(will: PendingWill, done: (isFinal: boolean) => void): void;
  /** The will is not going to be published directly again. */
  forget(will: PendingWill): void;
  reportDropped(count: number, reason: string): void;
};

export function guardWillPorts(ports: WillPorts, guard: Guard): WillPorts {
  return {
    hasPlans: () => ports.hasPlans(),
    createMover: (read) => guardMover(ports.createMover(read), guard),
    findInvalid: (wills, done) => ports.findInvalid(wills, guard(done)),
    recordOf: (will) => ports.recordOf(will),
    fenceRetained: (done) => ports.fenceRetained(guard(done)),
    retain: (wills, token, done) => ports.retain(wills, token, guard(done)),
    publishDirectly: (will, done) => ports.publishDirectly(will, guard(done)),
    forget: (will) => ports.forget(will),
    reportDropped: (count, reason) => ports.reportDropped(count, reason),
  };
}

export type WillParts = {
  readonly context: StateMachineContext<SessionChange>;
  readonly store: SessionStore;
  readonly ports: WillPorts;
  readonly clock: Clock;
  readonly bytesMax: number;
  /** Applies and appends. */
  write(changes: readonly SessionChange[], done: (isCommitted: boolean) => void): void;
};

export class WillPublisher {
  /** In order. A will stays here until it leaves the store. */
  readonly due = new Set<PendingWill>();
  readonly #parts: WillParts;
  readonly #mover: Mover;
  readonly #retryTimer: Deadline;
  #retryMs = RETRY_MS_MIN;
  #cancelMove = (): void => {};
  #isRunning = false;
  #isClosed = false;

  constructor(parts: WillParts) {
    const { ports, store, context } = parts;
    this.#parts = parts;
    this.#mover = ports.createMover(async (_, sessionEpochs) =>
      sessionEpochs.map((sessionEpoch) => {
        const will = store.wills.get(sessionEpoch);
        return will === undefined ? null : ports.recordOf(will);
      }),
    );
    this.#retryTimer = context.deadlines.create(() => this.#next());
  }

  start(): void {
    if (!this.#isRunning) this.#next();
  }

  close(): void {
    this.#isClosed = true;
    this.#cancelMove();
  }

  #next(): void {
    const { store, ports } = this.#parts;
    this.#isRunning = store.willPlan !== null || this.due.size > 0;
    if (!this.#isRunning) this.#retryMs = RETRY_MS_MIN;
    if (!this.#isRunning || this.#isClosed) return;
    if (store.willPlan !== null) return this.#retain(store.willPlan);
    const wills = this.#takeRound();
    if (!ports.hasPlans()) return this.#publishDirectly(wills);
    ports.findInvalid(wills, (invalid) => {
      if (invalid === null || this.#isClosed) return this.#retryLater();
      const valid = wills.filter((will) => !invalid.includes(will));
      if (invalid.length > 0) this.#write(this.#sentChanges(invalid), () => this.#plan(valid));
      else this.#plan(valid);
    });
  }

  #takeRound(): PendingWill[] {
    const wills: PendingWill[] = [];
    let bytes = 0;
    for (const will of this.due) {
      bytes += willBytes(will);
      if (wills.push(will) === MOVE_MESSAGES_MAX || bytes >= ROUND_BYTES_TARGET) break;
    }
    return wills;
  }

  #plan(wills: Wills): void {
    if (wills.length === 0) return this.#next();
    const items = wills.map(({ sessionEpoch }) => ({ offset: sessionEpoch, cause: DUE }));
    this.#cancelMove = this.#mover.plan(SOURCE, items, (planned) => this.#commit(planned));
  }

  #commit({ plan, offsets: sessionEpochs, refused }: PlannedMove): void {
    const { wills } = this.#parts.store;
    if (plan === null) return this.#onRefused(refused);
    // After a step of the wall clock, a session can resume and cancel a will that was due.
    if (!sessionEpochs.every((sessionEpoch) => wills.has(sessionEpoch))) return this.#next();
    const stored = { sessionEpochs, plan: asBuffer(plan).toString('base64') };
    this.#write([{ kind: 'will-plan', ...stored }], () => this.#retain(stored));
  }

  /** Wills wait for the log, unless they would keep clients from connecting. */
  #onRefused(refused: PlannedMove['refused']): void {
    const { store, clock, bytesMax, ports } = this.#parts;
    const overdue = this.#willsOf(refused.map(({ offset }) => offset)).filter(
      ({ dueAtMs }) => dueAtMs + OVERDUE_MS_MAX <= clock.wallMs(),
    );
    if (store.bytes < bytesMax || overdue.length === 0) return this.#retryLater();
    ports.reportDropped(overdue.length, `there are too many sessions: ${refused[0]?.reason}`);
    this.#write(this.#sentChanges(overdue), () => this.#next());
  }

  #retain(plan: WillPlan): void {
    const { context, ports } = this.#parts;
    const retained = this.#willsOf(plan.sessionEpochs).filter(({ isRetained }) => isRetained);
    if (retained.length === 0) return this.#append(plan);
    ports.fenceRetained((token) => {
      if (token === null) return this.#retryLater();
      // Still the leader, so any successor gets its token after this one.
      context.confirm((isConfirmed) => {
        if (!isConfirmed) return this.#retryLater();
        ports.retain(retained, token, (isStored) => {
          if (isStored) this.#append(plan);
          else this.#retryLater();
        });
      });
    });
  }

  #append({ sessionEpochs, plan }: WillPlan): void {
    if (this.#isClosed) return;
    this.#cancelMove = this.#mover.execute(Buffer.from(plan, 'base64'), ({ returned }) => {
      const sent = this.#willsOf(sessionEpochs.filter((epoch) => !returned.includes(epoch)));
      this.#retryMs = RETRY_MS_MIN;
      this.#write([{ kind: 'will-plan-done' }, ...this.#sentChanges(sent)], () => this.#next());
    });
  }

  #publishDirectly(wills: Wills): void {
    const { context, ports } = this.#parts;
    const sent: PendingWill[] = [];
    let waitingCount = wills.length;
    const finish = (will: PendingWill, isFinal: boolean): void => {
      if (isFinal) sent.push(will);
      if (--waitingCount > 0) return;
      this.#write(this.#sentChanges(sent), () => {
        for (const each of sent) ports.forget(each);
        if (sent.length < wills.length) this.#retryLater();
        else this.#next();
      });
    };
    // The disconnect may not be committed yet, and a deposed leader must not publish.
    context.confirm((isConfirmed) => {
      if (!isConfirmed) return this.#retryLater();
      for (const will of wills) ports.publishDirectly(will, (isFinal) => finish(will, isFinal));
    });
  }

  #willsOf(sessionEpochs: readonly number[]): PendingWill[] {
    return sessionEpochs.flatMap((epoch) => this.#parts.store.wills.get(epoch) ?? []);
  }

  #sentChanges(wills: Wills): SessionChange[] {
    for (const will of wills) this.due.delete(will);
    return wills.map(({ sessionEpoch }) => ({ kind: 'will-sent', sessionEpoch }));
  }

  /** After a failed write, the runtime replaces this instance. */
  #write(changes: readonly SessionChange[], then: () => void): void {
    this.#parts.write(changes, (isCommitted) => {
      if (isCommitted && !this.#isClosed) then();
    });
  }

  #retryLater(): void {
    if (this.#isClosed) return;
    const { deadlines, now } = this.#parts.context;
    deadlines.set(this.#retryTimer, now() + this.#retryMs);
    this.#retryMs = Math.min(2 * this.#retryMs, RETRY_MS_MAX);
  }
}
