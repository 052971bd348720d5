/**
 * The queues in one shard's memory. Each opens on first use, and closes when its subscription
 * leaves the metadata. A write to a deleted queue succeeds, as if it had come just before the
 * deletion. A queue has no log to reload from, so an exception ends it: its consumers are cancelled
 * and its publishers refused. Shard thread.
 */
import type { TimerClock } from '../../base/clock.js';
import { LograftError } from '../../base/errors.js';
import type { TopicId } from '../../base/units.js';
import { Timers } from '../../coordinator/timers.js';
import type { ReportError } from '../../observability/contained-errors.js';
import { type ProduceOutcome, produceFailure } from '../../partition/access.js';
import { validBatchBytes } from '../../partition/range-bytes.js';
import type { Checksum } from '../../records/batch.js';
import { guardedCall } from '../dispatcher/guarded-host.js';
import { NOT_CANCELLABLE } from '../dispatcher/subscription-dispatcher.js';
import type { CallDispatcher } from '../dispatcher-calls.js';
import { messageBytes } from '../index/chunks/row.js';
import { checkSizes, type TargetRequest, type TargetResponse } from '../moves/move-target.js';
import type { Subscription } from '../subscription.js';
import { appendedAt, MemoryQueue, type MemoryQueueHost } from './memory-queue.js';
import type { MemoryRead, MemoryRecords } from './read-rpc.js';

const FAILED_REASON = 'the queue was ended by an unexpected error';

export type MemoryQueuesOptions = Pick<MemoryQueueHost, 'mover' | 'budget' | 'isCommitAborted'> & {
  readonly clock: TimerClock;
  readonly crc: Checksum;
  readonly reportError: ReportError;
  subscriptionOf(topicId: TopicId): Subscription | undefined;
};

export type MemoryStats = { readonly usedBytes: number; readonly refusalCount: number };

export class MemoryQueues {
  readonly #options: MemoryQueuesOptions;
  readonly #host: MemoryQueueHost;
  readonly #timers: Timers;
  readonly #queues = new Map<TopicId, MemoryQueue>();
  /** Ended by an exception, and still in the metadata. */
  readonly #failed = new Set<TopicId>();
  readonly #awake = new Set<MemoryQueue>();
  #isScheduled = false;
  #isClosed = false;

  constructor(options: MemoryQueuesOptions) {
    const { clock, mover, budget, isCommitAborted } = options;
    this.#options = options;
    this.#timers = new Timers(clock, 0);
    this.#timers.start();
    this.#host = {
      mover,
      budget,
      isCommitAborted,
      onSelectorError: (error) => options.reportError('consumer', error),
      deadlines: this.#timers.deadlines,
      now: () => this.#timers.now,
      wallMs: () => clock.wallMs(),
      schedule: (queue) => this.#schedule(queue),
      fail: (queue, error) => this.#fail(queue, error),
    };
  }

  stats(): MemoryStats {
    const { usedBytes, refusalCount } = this.#options.budget;
    return { usedBytes, refusalCount };
  }

  readonly call: CallDispatcher = (method, { topicId }, request, done) => {
    const queue = this.#find(topicId);
    this.#timers.advance();
    if (queue === undefined) {
      // This shard may not know it yet. The caller's own metadata tells it of a deletion.
      done(this.#failed.has(topicId) ? 'UNKNOWN_SUBSCRIPTION' : 'UNAVAILABLE');
      return NOT_CANCELLABLE;
    }
    return guardedCall(queue, method, request, done);
  };

  /** `batch` is uncompressed, and is not retained. */
  append(topicId: TopicId, batch: Uint8Array, origin: 'publish' | 'move'): ProduceOutcome {
    if (batch.length === 0 || validBatchBytes(batch, this.#options.crc) !== batch.length) {
      return produceFailure('INVALID_RECORD', 'the batch fails its checksum');
    }
    const queue = this.#find(topicId);
    try {
      if (queue !== undefined) return queue.append(batch, origin);
    } catch (error) {
      if (error instanceof LograftError) return produceFailure('INVALID_RECORD', error.message);
      this.#fail(queue as MemoryQueue, error);
    }
    const isRefused = origin === 'publish' && this.#failed.has(topicId);
    return isRefused ? produceFailure('QUEUE_FULL', FAILED_REASON) : appendedAt(0);
  }

  serveMove(topicId: TopicId, request: TargetRequest): TargetResponse {
    if (request.kind === 'check') {
      const queue = this.#find(topicId);
      if (this.#failed.has(topicId)) return { kind: 'failed', reason: FAILED_REASON };
      return checkSizes(request.sizes, (count, bytes) => queue?.refusal(count, bytes) ?? null);
    }
    const { error, message } = this.append(topicId, request.batch, 'move');
    if (error === 'INVALID_PRODUCER_EPOCH') return { kind: 'fenced' };
    // A repeat is shorter, and so no duplicate, if retention has since deleted some of its source.
    if (error === null || error === 'OUT_OF_ORDER_SEQUENCE_NUMBER') return { kind: 'ok' };
    return { kind: 'failed', reason: message ?? error };
  }

  read(topicId: TopicId, { runs, bytesMax }: MemoryRead): MemoryRecords {
    const log = this.#queues.get(topicId)?.log;
    const records: MemoryRecords['records'] = [];
    let bytes = 0;
    for (const { baseOffset, count } of runs) {
      for (let offset = baseOffset; offset < baseOffset + count; offset++) {
        if (bytes > 0 && bytes >= bytesMax) return { records, bytes };
        const record = log?.recordAt(offset) ?? null;
        records.push(record);
        if (record !== null) bytes += messageBytes(record);
      }
    }
    return { records, bytes };
  }

  /** Null stands for all queues. */
  metadataChanged(topicIds: readonly TopicId[] | null = null): void {
    for (const topicId of this.#failed) {
      if (this.#options.subscriptionOf(topicId) === undefined) this.#failed.delete(topicId);
    }
    for (const topicId of topicIds ?? this.#queues.keys()) {
      const queue = this.#queues.get(topicId);
      if (queue === undefined) continue;
      const subscription = this.#options.subscriptionOf(topicId);
      if (subscription === undefined) {
        this.#queues.delete(topicId);
        queue.guard(() => queue.close('UNKNOWN_SUBSCRIPTION'))();
      } else if (subscription !== queue.dispatcher.state.subscription) {
        queue.guard(() => queue.dispatcher.metadataChanged(subscription))();
      }
    }
  }

  tick(): void {
    this.#timers.expire(this.#options.clock.monotonicMs());
    for (const queue of this.#queues.values()) queue.guard(() => queue.sweep())();
  }

  close(): void {
    const queues = [...this.#queues.values()];
    this.#isClosed = true;
    this.#queues.clear();
    for (const queue of queues) queue.close('UNAVAILABLE');
    this.#timers.stop();
  }

  #find(topicId: TopicId): MemoryQueue | undefined {
    const existing = this.#queues.get(topicId);
    if (existing !== undefined || this.#isClosed || this.#failed.has(topicId)) return existing;
    const subscription = this.#options.subscriptionOf(topicId);
    if (subscription === undefined) return undefined;
    const queue = new MemoryQueue(subscription, this.#host);
    this.#queues.set(topicId, queue);
    return queue;
  }

  #fail(queue: MemoryQueue, error: unknown): void {
    const { name } = queue.dispatcher.state.subscription;
    this.#options.reportError('subscription', error, { ended: `exclusive queue ${name}` });
    if (!this.#queues.delete(topicIdOf(queue))) return;
    this.#failed.add(topicIdOf(queue));
    queue.guard(() => queue.close('UNKNOWN_SUBSCRIPTION'))();
  }

  #schedule(queue: MemoryQueue): void {
    this.#awake.add(queue);
    if (this.#isScheduled) return;
    this.#isScheduled = true;
    this.#options.clock.soon(() => {
      const awake = [...this.#awake];
      this.#isScheduled = false;
      this.#awake.clear();
      this.#timers.advance();
      for (const each of awake) {
        if (this.#queues.has(topicIdOf(each))) each.guard(() => each.step())();
      }
    });
  }
}

function topicIdOf(queue: MemoryQueue): TopicId {
  return queue.dispatcher.state.subscription.topicId;
}
