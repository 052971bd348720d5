/**
 * One subscription over a log in memory. It runs the same dispatcher as a replicated queue, but a
 * change counts as committed at the end of its loop iteration. Shard thread.
 */
import { type Guard, guardWith } from '../../base/guard.js';
import type { Offset } from '../../base/units.js';
import { type ProduceOutcome, produceFailure } from '../../partition/access.js';
import { ProducerState } from '../../partition/producers/producer-state.js';
import { isRejecting } from '../bounds/topic-bounds.js';
import { freeSpace, sizeOf } from '../dispatcher/backlog.js';
import { guardHost } from '../dispatcher/guarded-host.js';
import { STATE_BYTES_MAX } from '../dispatcher/limits.js';
import { SubscriptionDispatcher } from '../dispatcher/subscription-dispatcher.js';
import type { SubscriptionHost } from '../dispatcher/subscription-host.js';
import { initialState, SubscriptionState } from '../dispatcher/subscription-state.js';
import { endOf } from '../dispatcher/tracked-run.js';
import { messageBytes } from '../index/chunks/row.js';
import { backlog } from '../index/select/backlog.js';
import { Cursors } from '../index/select/cursors.js';
import { entryAt } from '../index/select/indexed-log.js';
import type { Subscription } from '../subscription.js';
import type { MemoryBudget } from './memory-budget.js';
import { footprintOf, MemoryLog } from './memory-log.js';
import { MemorySource } from './memory-source.js';

/** The producers are brokers: one for each node, and those of the moves in progress. */
const PRODUCERS_MAX = 256;

export type MemoryQueueHost = Pick<
  SubscriptionHost,
  'mover' | 'deadlines' | 'now' | 'wallMs' | 'isCommitAborted'
> & {
  readonly budget: MemoryBudget;
  onSelectorError(error: unknown): void;
  /** Asks for a {@link MemoryQueue.step} at the end of this loop iteration. */
  schedule(queue: MemoryQueue): void;
  /** A step of the queue has thrown. */
  fail(queue: MemoryQueue, error: unknown): void;
};

export function appendedAt(baseOffset: Offset): ProduceOutcome {
  return { error: null, baseOffset, logAppendTimeMs: -1, logStartOffset: 0, message: null };
}

export class MemoryQueue {
  readonly log = new MemoryLog();
  readonly dispatcher: SubscriptionDispatcher;
  readonly guard: Guard;
  readonly #host: MemoryQueueHost;
  readonly #source: MemorySource;
  readonly #producers = new ProducerState({ producersMax: PRODUCERS_MAX });
  readonly #afterCommit: (() => void)[] = [];
  #hasGrown = false;
  #sweptVersion = 0;
  /** The batches that the last sweep examined and kept. */
  #keptCount = 0;

  constructor(subscription: Subscription, host: MemoryQueueHost) {
    const state = new SubscriptionState(subscription, initialState(0), STATE_BYTES_MAX);
    this.#host = host;
    this.guard = guardWith((error) => host.fail(this, error));
    const unguarded: SubscriptionHost = {
      ...host,
      key: { topicId: subscription.topicId, partition: 0 },
      source: (method, request, done) => this.#source.call(method, request, done),
      // Its consumers run in this process.
      isProcessGone: () => false,
      wake: () => host.schedule(this),
      afterCommit: (then) => this.#afterCommit.push(then),
      writeNow: () => host.schedule(this),
    };
    const guarded = guardHost(unguarded, this.guard);
    this.#source = new MemorySource(this.log, { ...host, deadlines: guarded.deadlines });
    this.dispatcher = new SubscriptionDispatcher(state, guarded);
  }

  /** Appends a batch unless it is a repeat. A move was checked as it was planned. */
  append(bytes: Uint8Array, origin: 'publish' | 'move'): ProduceOutcome {
    const batch = this.log.decode(bytes);
    const { header, records } = batch;
    const verdict = this.#producers.check(header);
    if (typeof verdict !== 'string') return appendedAt(verdict.duplicate);
    if (verdict !== 'append') return produceFailure(verdict, null);
    if (origin === 'publish') {
      const lengthBytes = records.reduce((sum, record) => sum + messageBytes(record), 0);
      const refusal = this.refusal(records.length, bytes.length, lengthBytes);
      if (refusal !== null) return produceFailure('QUEUE_FULL', refusal);
    }
    this.log.append(batch);
    this.#host.budget.usedBytes += footprintOf(records.length, bytes.length);
    this.#producers.applied(header, header.baseOffset);
    this.#producers.committed(this.log.endOffset);
    this.#hasGrown = true;
    this.#host.schedule(this);
    return appendedAt(header.baseOffset);
  }

  /** Why a batch does not fit, or null. `lengthBytes` count against the length limit. */
  refusal(count: number, bytes: number, lengthBytes = bytes): string | null {
    const { state } = this.dispatcher;
    const { subscription, position, policy } = state;
    if (isRejecting(subscription)) {
      const untaken = backlog(this.log.view(), { position, policy, nowMs: this.#host.wallMs() });
      const free = freeSpace(state, sizeOf(untaken));
      if (count > free.count || lengthBytes > free.bytes) return 'the queue is at its length limit';
    }
    const addedBytes = footprintOf(count, bytes);
    return this.#host.budget.refusal(subscription.name, this.log.sizeBytes, addedBytes);
  }

  step(): void {
    const { state } = this.dispatcher;
    if (this.#hasGrown) this.#source.endPolls();
    this.#hasGrown = false;
    this.dispatcher.step();
    state.takeDelta();
    // A sweep examines the kept batches again, so it waits for as many changes.
    if (state.version - this.#sweptVersion > this.#keptCount) this.sweep();
    for (const then of this.#afterCommit.splice(0)) then();
  }

  /** Frees the settled messages. */
  sweep(): void {
    const { version, position, table, move } = this.dispatcher.state;
    if (version === this.#sweptVersion) return;
    this.#sweptVersion = version;
    const { log } = this;
    const { sizeBytes } = log;
    const view = log.view();
    const cursors = new Cursors(view, position);
    this.#keptCount = log.free(Math.max(position.floor, position.seenOffset), (from, to) => {
      if ((table.from(from)?.baseOffset ?? Infinity) < to) return true;
      for (let offset = Math.max(from, position.floor); offset < to; offset++) {
        const entry = entryAt(view, offset);
        if (entry !== null && !cursors.isTaken(entry.priority, entry.dueAtMs, offset)) return true;
      }
      return move?.runs.some((run) => run.baseOffset < to && endOf(run) > from) ?? false;
    });
    log.trimIndex(position.floor);
    this.#host.budget.usedBytes -= sizeBytes - log.sizeBytes;
  }

  close(error: 'UNAVAILABLE' | 'UNKNOWN_SUBSCRIPTION'): void {
    this.#host.budget.usedBytes -= this.log.sizeBytes;
    this.dispatcher.close(error);
  }
}
