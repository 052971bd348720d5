/**
 * The queues in one shard's memory. Each opens on first use, and closes when its subscription
 * leaves the metadata. A write to a deleted queue succeeds, as if it had come just before the
 * deletion. Shard thread.
 */
import type { TimerClock } from '../../base/clock.js';
import { LograftError } from '../../base/errors.js';
import type { TopicId } from '../../base/units.js';
import { Timers } from '../../coordinator/timers.js';
import { type ProduceOutcome, produceFailure } from '../../partition/access.js';
import { validBatchBytes } from '../../partition/range-bytes.js';
import type { Checksum } from '../../records/batch.js';
import { NOT_CANCELLABLE } from '../dispatcher/subscription-dispatcher.js';
import type { CallDispatcher } from '../dispatcher-calls.js';
import { messageBytes } from '../index/chunks/row.js';
import { checkSizes, type TargetRequest, type TargetResponse } from '../moves/move-target.js';
import type { Subscription } from '../subscription.js';
import { appendedAt, MemoryQueue, type MemoryQueueHost } from './memory-queue.js';
import type { MemoryRead, MemoryRecords } from './read-rpc.js';

export type MemoryQueuesOptions = Pick<
  MemoryQueueHost,
  'mover' | 'budget' | 'isCommitAborted' | 'onSelectorError'
> & {
  readonly clock: TimerClock;
  readonly crc: Checksum;
  subscriptionOf(topicId: TopicId): Subscription | undefined;
};

export type MemoryStats = { readonly usedBytes: number; readonly refusalCount: number };

export class MemoryQueues {
  readonly #options: MemoryQueuesOptions;
  readonly #host: MemoryQueueHost;
  readonly #timers: Timers;
  readonly #queues = new Map<TopicId, MemoryQueue>();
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
      onSelectorError: options.onSelectorError,
      deadlines: this.#timers.deadlines,
      now: () => this.#timers.now,
      wallMs: () => clock.wallMs(),
      schedule: (queue) => this.#schedule(queue),
    };
  }

  stats(): MemoryStats {
    const { usedBytes, refusalCount } = this.#options.budget;
    return { usedBytes, refusalCount };
  }

  readonly call: CallDispatcher = (method, { topicId }, request, done) => {
    const queue = this.#find(topicId);
    this.#timers.advance();
    if (queue !== undefined) return queue.dispatcher.call(method, request, done);
    // This shard may not know it yet. The caller's own metadata tells it of a deletion.
    done('UNAVAILABLE');
    return NOT_CANCELLABLE;
  };

  /** `batch` is uncompressed, and is not retained. */
  append(topicId: TopicId, batch: Uint8Array, origin: 'publish' | 'move'): ProduceOutcome {
    if (batch.length === 0 || validBatchBytes(batch, this.#options.crc) !== batch.length) {
      return produceFailure('INVALID_RECORD', 'the batch fails its checksum');
    }
    try {
      return this.#find(topicId)?.append(batch, origin) ?? appendedAt(0);
    } catch (error) {
      if (!(error instanceof LograftError)) throw error;
      return produceFailure('INVALID_RECORD', error.message);
    }
  }

  serveMove(topicId: TopicId, request: TargetRequest): TargetResponse {
    if (request.kind === 'check') {
      const queue = this.#find(topicId);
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
    for (const topicId of topicIds ?? this.#queues.keys()) {
      const queue = this.#queues.get(topicId);
      if (queue === undefined) continue;
      const subscription = this.#options.subscriptionOf(topicId);
      if (subscription === undefined) {
        this.#queues.delete(topicId);
        queue.close('UNKNOWN_SUBSCRIPTION');
      } else if (subscription !== queue.dispatcher.state.subscription) {
        queue.dispatcher.metadataChanged(subscription);
      }
    }
  }

  tick(): void {
    this.#timers.expire(this.#options.clock.monotonicMs());
    for (const queue of this.#queues.values()) queue.sweep();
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
    if (existing !== undefined || this.#isClosed) return existing;
    const subscription = this.#options.subscriptionOf(topicId);
    if (subscription === undefined) return undefined;
    const queue = new MemoryQueue(subscription, this.#host);
    this.#queues.set(topicId, queue);
    return queue;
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
        if (this.#queues.has(each.dispatcher.state.subscription.topicId)) each.step();
      }
    });
  }
}
