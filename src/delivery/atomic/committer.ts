/**
 * Runs atomic commits in a half-message coordinator: two-phase commit with presumed abort.
 *
 *     prepare the acks ──▶ write the bodies and the decision ─┬─▶ settle the acks ──┬─▶ respond
 *                                                             └─▶ move the sends ───┘
 *
 * Nothing is written before the decision, and only the instance that prepared a commit can decide
 * it. So a token that the confirmed leader does not know was aborted, as far as it got.
 */
import type { Deadline } from '../../base/deadlines.js';
import type { CoordinatorLog } from '../../coordinator/coordinator-log.js';
import { hasOnlyRetainedClears } from '../../records/retained-clear.js';
import { HELD_HEADER_PREFIX } from '../attributes.js';
import type { SubscriptionPartition } from '../dispatcher-calls.js';
import type { HalfParts } from '../half/half-environment.js';
import type { HalfChange } from '../half/half-records.js';
import type { AtomicCall, AtomicResponse, CommitCall, RespondAtomic } from './atomic-calls.js';
import type { CommitTable } from './commit-table.js';
import { BODY_BATCH_BYTES_MAX, FINISH_WAIT_MS, OUTCOME_AGE_MS_MIN } from './limits.js';

const UNAVAILABLE: AtomicResponse = { kind: 'unavailable' };
const ABSENT: AtomicResponse = { kind: 'absent' };
const SETTLE_RETRY_MS = 100;
const EVICTIONS_MAX = 1_024;

type Size = { operations: number; bytes: number };
type Waiter = { readonly timer: Deadline; readonly end: () => void };

export class Committer {
  readonly #log: CoordinatorLog;
  readonly #parts: HalfParts;
  readonly #table: CommitTable;
  readonly #publish: (lane: string) => void;
  /** By token, the commits whose acks are being prepared. */
  readonly #preparing = new Map<string, RespondAtomic>();
  readonly #preparingIds = new Set<string>();
  readonly #preparingSize: Size = { operations: 0, bytes: 0 };
  /** By token, the responses that wait for a commit to finish. */
  readonly #waiters = new Map<string, Set<Waiter>>();
  #isClosed = false;

  constructor(log: CoordinatorLog, parts: HalfParts, publish: (lane: string) => void) {
    this.#log = log;
    this.#parts = parts;
    this.#table = parts.store.commits;
    this.#publish = publish;
  }

  activate(): void {
    for (const token of [...this.#table.acks.keys()]) this.#settleAcks(token);
  }

  close(): void {
    this.#isClosed = true;
    for (const respond of this.#preparing.values()) respond(UNAVAILABLE);
    for (const waiters of this.#waiters.values()) for (const { end } of waiters) end();
  }

  serve(call: AtomicCall, respond: RespondAtomic): void {
    switch (call.kind) {
      case 'commit':
        return this.#commit(call, respond);
      case 'describe': {
        const known = this.#table.outcomes.get(call.id);
        if (known !== undefined) return this.#repeat(known.token, true, respond);
        return this.#confirm(this.#preparingIds.has(call.id) ? UNAVAILABLE : ABSENT, respond);
      }
      case 'forget':
        return this.#parts.context.write([{ kind: 'forget', keys: call.keys }], (error) => {
          respond(error === null ? ABSENT : UNAVAILABLE);
        });
      case 'resolve': {
        const isPending = this.#preparing.has(call.token) || this.#table.acks.has(call.token);
        return isPending ? respond({ kind: 'pending' }) : this.#confirm(ABSENT, respond);
      }
    }
  }

  /** Call when sends of the commit have reached their partition. */
  maybeFinish(token: string): void {
    if (this.#table.isUnfinished(token)) return;
    for (const { end } of this.#waiters.get(token) ?? []) end();
  }

  #commit(call: CommitCall, respond: RespondAtomic): void {
    const { token, id } = call;
    const { outcomes } = this.#table;
    const known = outcomes.get(token) ?? (id === null ? undefined : outcomes.get(id));
    if (known !== undefined) return this.#repeat(known.token, known.token !== token, respond);
    if (this.#preparing.has(token) || (id !== null && this.#preparingIds.has(id))) {
      return respond(UNAVAILABLE);
    }
    const size = sizeOf(call);
    if (this.#lacksDiskSpace(call) || !this.#makeSpace(size)) respond({ kind: 'full' });
    else if (call.acks.length === 0) this.#decide(call, respond);
    else this.#prepare(call, size, respond);
  }

  /** Acks need no space, and clears of retained messages may use the headroom. */
  #lacksDiskSpace({ sends }: CommitCall): boolean {
    const log = this.#log;
    if (!log.lacksSpace?.()) return false;
    const bodies = sends.flatMap((lane) => lane.bodies);
    if (!bodies.every((body) => hasOnlyRetainedClears(body, 0, HELD_HEADER_PREFIX))) return true;
    return bodies.length > 0 && log.lacksSpace(log.reserveBytes ?? 0);
  }

  #makeSpace({ operations, bytes }: Size): boolean {
    const table = this.#table;
    const { commitsMax, operationsMax, bytesMax, outcomesMax } = this.#parts.commitLimits;
    if (table.outcomes.size >= outcomesMax) this.#evictOutcomes();
    return (
      table.outcomes.size < outcomesMax &&
      table.unfinishedCount + this.#preparing.size < commitsMax &&
      table.operationCount + this.#preparingSize.operations + operations <= operationsMax &&
      table.sendBytes + this.#preparingSize.bytes + bytes <= bytesMax
    );
  }

  #evictOutcomes(): void {
    const beforeMs = this.#parts.clock.wallMs() - OUTCOME_AGE_MS_MIN;
    const keys: string[] = [];
    for (const [key, { atMs }] of this.#table.outcomes) {
      if (atMs > beforeMs || keys.push(key) === EVICTIONS_MAX) break;
    }
    if (keys.length > 0) this.#parts.context.write([{ kind: 'forget', keys }], null);
  }

  #prepare(call: CommitCall, size: Size, respond: RespondAtomic): void {
    const { token, id, acks } = call;
    let waitingCount = acks.length;
    let verdict: 'prepared' | 'stale' | 'unavailable' = 'prepared';
    this.#preparing.set(token, respond);
    if (id !== null) this.#preparingIds.add(id);
    this.#reserve(size, 1);
    for (const { target, leases } of acks) {
      this.#parts.callDispatcher('prepareAcks', target, { token, leases }, (response) => {
        if (response === false || response === 'UNKNOWN_SUBSCRIPTION') verdict = 'stale';
        else if (response !== true && verdict === 'prepared') verdict = 'unavailable';
        if (--waitingCount > 0 || this.#isClosed) return;
        this.#preparing.delete(token);
        if (id !== null) this.#preparingIds.delete(id);
        this.#reserve(size, -1);
        if (verdict === 'prepared') this.#decide(call, respond);
        // A deposed leader may see the acks that its successor has committed as stale.
        else this.#confirm({ kind: verdict }, respond);
      });
    }
  }

  #reserve({ operations, bytes }: Size, sign: 1 | -1): void {
    this.#preparingSize.operations += sign * operations;
    this.#preparingSize.bytes += sign * bytes;
  }

  #decide({ token, id, sends, acks }: CommitCall, respond: RespondAtomic): void {
    const { context, clock } = this.#parts;
    const firstSerial = this.#log.logEndOffset;
    const batches = batchesOf(sends.flatMap(({ bodies }) => bodies));
    const last = batches.pop() as HalfChange[];
    last.push({
      kind: 'commit',
      token,
      id,
      atMs: clock.wallMs(),
      firstSerial,
      sends: sends.map(({ lane, bodies }) => ({ lane, sizes: bodies.map((body) => body.length) })),
      acks: acks.map(({ target }) => target),
    });
    for (const batch of batches) context.write(batch, null);
    context.write(last, (error) => {
      if (error !== null) return respond(UNAVAILABLE);
      this.#awaitFinish(token, false, respond);
      this.#settleAcks(token);
      for (const { lane } of sends) this.#publish(lane);
    });
  }

  #settleAcks(token: string): void {
    const { context, callDispatcher } = this.#parts;
    const targets = this.#table.acks.get(token) ?? [];
    let waitingCount = targets.length;
    const settle = (target: SubscriptionPartition): void => {
      callDispatcher('commitAcks', target, { token }, (response) => {
        if (this.#isClosed) return;
        if (response === 'UNAVAILABLE' || response === 'INDEFINITE') {
          const retry = context.deadlines.create(() => settle(target));
          return context.deadlines.set(retry, context.now() + SETTLE_RETRY_MS);
        }
        if (--waitingCount > 0) return;
        context.write([{ kind: 'acked', token }], null);
        this.maybeFinish(token);
      });
    };
    for (const target of targets) settle(target);
  }

  #repeat(token: string, isDuplicate: boolean, respond: RespondAtomic): void {
    this.#parts.context.confirm((isConfirmed) => {
      if (isConfirmed) this.#awaitFinish(token, isDuplicate, respond);
      else respond(UNAVAILABLE);
    });
  }

  /** After a failover the caller repeats its request, and so goes on waiting at the new leader. */
  #awaitFinish(token: string, isDuplicate: boolean, respond: RespondAtomic): void {
    const { deadlines, now } = this.#parts.context;
    if (!this.#table.isUnfinished(token)) return respond({ kind: 'committed', isDuplicate });
    const waiters = this.#waiters.get(token) ?? new Set();
    const end = (): void => {
      deadlines.cancel(waiter.timer);
      waiters.delete(waiter);
      if (waiters.size === 0) this.#waiters.delete(token);
      respond(this.#isClosed ? UNAVAILABLE : { kind: 'committed', isDuplicate });
    };
    const waiter = { timer: deadlines.create(end), end };
    this.#waiters.set(token, waiters.add(waiter));
    deadlines.set(waiter.timer, now() + FINISH_WAIT_MS);
  }

  #confirm(response: AtomicResponse, respond: RespondAtomic): void {
    this.#parts.context.confirm((isConfirmed) => respond(isConfirmed ? response : UNAVAILABLE));
  }
}

function sizeOf({ sends, acks }: CommitCall): Size {
  const size = { operations: acks.length, bytes: 0 };
  for (const { bodies } of sends) {
    size.operations += bodies.length;
    for (const body of bodies) size.bytes += body.length;
  }
  return size;
}

/** At least one, which may be empty. */
function batchesOf(bodies: readonly Uint8Array[]): HalfChange[][] {
  let batch: HalfChange[] = [];
  let bytes = 0;
  const batches = [batch];
  for (const body of bodies) {
    if (bytes > 0 && bytes + body.length > BODY_BATCH_BYTES_MAX) {
      batch = [];
      bytes = 0;
      batches.push(batch);
    }
    batch.push({ kind: 'send', body });
    bytes += body.length;
  }
  return batches;
}
