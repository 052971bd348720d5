/**
 * Keeps the last retained message of each topic name. A record's key is the name, and its value a
 * record batch of that message, or null after a deletion. Lookups see only committed messages.
 */
import { asBuffer } from '../../base/as-buffer.js';
import type { Clock } from '../../base/clock.js';
import { LograftError } from '../../base/errors.js';
import { LongKeyMap } from '../../base/map-key.js';
import { randomUuid } from '../../base/uuid.js';
import type { CoordinatorLog, CoordinatorRecord } from '../../coordinator/coordinator-log.js';
import type {
  BatchDone,
  KeyedStateMachine,
  StateMachineContext,
} from '../../coordinator/state-machine.js';
import type { RetainedLimits } from './limits.js';
import {
  changesIn,
  type RetainedCall,
  type RetainedChange,
  type RetainedResult,
} from './retained-calls.js';
import { RetainedStore, sizeOf } from './retained-store.js';

const SWEPT_NAMES_PER_TICK = 256;

export class RetainedStateMachine implements KeyedStateMachine<RetainedChange> {
  readonly kind = 'keyed';
  readonly #context: StateMachineContext<RetainedChange>;
  readonly #clock: Clock;
  readonly #limits: RetainedLimits;
  readonly #log: Pick<CoordinatorLog, 'lacksSpace' | 'reserveBytes'>;
  readonly #store = new RetainedStore();
  /** The last change of each name that is appended and not yet committed. */
  readonly #pending = new LongKeyMap<RetainedChange>();
  /** The valid fencing token of each writer. A new instance starts with none, which is safe. */
  readonly #tokens = new Map<number, string>();
  #sweep = this.#store.entries.entries();

  constructor(
    context: StateMachineContext<RetainedChange>,
    clock: Clock,
    limits: RetainedLimits,
    log: Pick<CoordinatorLog, 'lacksSpace' | 'reserveBytes'> = {},
  ) {
    this.#log = log;
    this.#context = context;
    this.#clock = clock;
    this.#limits = limits;
  }

  get liveRecords(): number {
    return this.#store.entries.size;
  }

  get liveBytes(): number {
    return this.#store.bytes;
  }

  replay(key: Uint8Array | null, value: Uint8Array | null): void {
    if (key === null) throw new LograftError('CORRUPT', 'a retained message has no name');
    this.#store.apply({ name: asBuffer(key).toString(), body: value && new Uint8Array(value) });
  }

  encode({ name, body }: RetainedChange): CoordinatorRecord {
    return { key: Buffer.from(name), value: body && asBuffer(body) };
  }

  apply(changes: readonly RetainedChange[]): BatchDone {
    for (const change of changes) this.#pending.set(change.name, change);
    return (isCommitted) => {
      for (const change of changes) {
        if (isCommitted) this.#store.apply(change);
        if (this.#pending.get(change.name) === change) this.#pending.delete(change.name);
      }
    };
  }

  *snapshot(): Iterator<RetainedChange> {
    const unchanged = [...this.#store.entries.keys()].filter((name) => !this.#pending.has(name));
    for (const name of [...this.#pending.keys(), ...unchanged]) {
      const body = this.#store.entries.get(name)?.body ?? null;
      yield this.#pending.get(name) ?? { name, body };
    }
  }

  /** Deletes expired messages, which lookups already skip. */
  tick(): void {
    const nowMs = this.#clock.wallMs();
    const changes: RetainedChange[] = [];
    for (let count = 0; count < SWEPT_NAMES_PER_TICK; count++) {
      const { done, value } = this.#sweep.next();
      if (done) {
        this.#sweep = this.#store.entries.entries();
        break;
      }
      const [name, { expiresAtMs }] = value;
      if (expiresAtMs <= nowMs && !this.#pending.has(name)) changes.push({ name, body: null });
    }
    this.#context.write(changes, null);
  }

  /** The lookups see all the changes of their request. */
  serve(calls: readonly RetainedCall[], respond: (results: RetainedResult[] | null) => void): void {
    const decided = new Map<RetainedCall, RetainedResult>();
    const accepted = this.#accept(calls.flatMap((call) => this.#changesOf(call, decided)));
    const finish = (isLeader: boolean): void => {
      if (!isLeader) return respond(null);
      const { pageBytes, responseBytes, scannedNamesMax } = this.#limits;
      const budget = { bytes: responseBytes, names: scannedNamesMax };
      const nowMs = this.#clock.wallMs();
      const resultOf = (call: RetainedCall): RetainedResult => {
        if (call.kind === 'find') {
          return this.#store.find(call.pattern, call.from, nowMs, pageBytes, budget);
        }
        const isStored = changesIn(call).every((change) => accepted.has(change));
        return decided.get(call) ?? { kind: isStored ? 'stored' : 'full' };
      };
      respond(calls.map(resultOf));
    };
    if (accepted.size === 0) return this.#context.confirm(finish);
    // A body may be a view of the request's whole frame.
    const changes = Array.from(accepted, ({ name, body }) => {
      return { name, body: body && new Uint8Array(body) };
    });
    this.#context.write(changes, (error) => finish(error === null));
  }

  /** Applies the fencing and disk space rules. A call that they decide has no changes. */
  #changesOf(call: RetainedCall, decided: Map<RetainedCall, RetainedResult>) {
    if (call.kind === 'fence') {
      const token = randomUuid();
      this.#tokens.set(call.writer, token);
      decided.set(call, { kind: 'token', token });
    } else if (call.kind === 'set-fenced') {
      if (this.#tokens.get(call.writer) === call.token) this.#tokens.delete(call.writer);
      else decided.set(call, { kind: 'fenced' });
    } else if (call.kind === 'set' && this.#lacksSpaceFor(call)) {
      // Even a replacement grows the log. Wills are exempt, because their move is committed.
      decided.set(call, { kind: 'full' });
    }
    return decided.has(call) ? [] : changesIn(call);
  }

  /** A clear may use the headroom as far as its empty message may, so that both succeed. */
  #lacksSpaceFor({ body }: RetainedChange): boolean {
    const log = this.#log;
    return log.lacksSpace?.(body === null ? (log.reserveBytes ?? 0) : Infinity) === true;
  }

  /** Requests in flight, one per thread, may together exceed the limits by their size. */
  #accept(changes: readonly RetainedChange[]): Set<RetainedChange> {
    const accepted = new Set<RetainedChange>();
    const { entries } = this.#store;
    let count = entries.size;
    let bytes = this.#store.bytes;
    for (const change of changes) {
      const { name, body } = change;
      const old = entries.get(name)?.body ?? null;
      const added = old === null && body !== null ? 1 : 0;
      const growth = Math.max(0, sizeOf(name, body) - sizeOf(name, old));
      if (added > 0 && count >= this.#limits.countMax) continue;
      if (growth > 0 && bytes + growth > this.#limits.bytesMax) continue;
      count += added;
      bytes += growth;
      accepted.add(change);
    }
    return accepted;
  }
}
