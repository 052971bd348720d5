/** What the publishers and subscribers of one shard thread share. It checks no ACLs. */
import { assert } from '../../base/assert.js';
import { LograftError } from '../../base/errors.js';
import { RETAINED_TOPIC } from '../../base/partition-key.js';
import { FEATURE_LEVEL_QUEUES } from '../../control/image/records.js';
import { RETAINED_BATCH_BYTES_MAX } from '../../delivery/retained/limits.js';
import {
  changesIn,
  RETAINED_METHOD,
  type RetainedCall,
  type RetainedResult,
} from '../../delivery/retained/retained-calls.js';
import { sizeOf } from '../../delivery/retained/retained-store.js';
import type { Logger } from '../../observability/logger.js';
import { rateLimitedWarning, type Warn } from '../../observability/rate-limited-warning.js';
import type { Backend } from '../backend.js';
import { CoordinatorQueue } from '../coordinator-queue.js';
import { ensureCoordinatorTopic } from '../internal-topics.js';
import { OrderedWriter } from '../ordered-writer.js';
import { LogTail } from './log-tail.js';
import { type LogEnd, SharedLog } from './shared-log.js';

const threads = new WeakMap<Backend, ThreadPubsub>();

/** Call once on every shard. */
export function startPubsub(backend: Backend, logger: Logger): void {
  threads.set(backend, new ThreadPubsub(backend, logger));
}

export function pubsubOf(backend: Backend): ThreadPubsub {
  const thread = threads.get(backend);
  assert(thread !== undefined, 'publish-subscribe was started on this thread');
  return thread;
}

export class ThreadPubsub {
  readonly backend: Backend;
  readonly log: SharedLog;
  readonly writer: OrderedWriter;
  /** Of the publishes that are not yet confirmed. */
  pendingBytes = 0;
  readonly #retained: CoordinatorQueue<RetainedCall, RetainedResult, readonly RetainedCall[]>;
  readonly #warn: Warn;
  #tail: LogTail | null = null;

  constructor(backend: Backend, logger: Logger) {
    this.backend = backend;
    this.log = new SharedLog(backend);
    this.writer = new OrderedWriter(backend, (id) => backend.image().topicsById.has(id));
    this.#warn = rateLimitedWarning(logger, backend.clock, 'subscribers cannot read records');
    const layout = { partitions: 1, batchBytesMax: RETAINED_BATCH_BYTES_MAX };
    this.#retained = new CoordinatorQueue(backend, {
      method: RETAINED_METHOD,
      locate: async () =>
        backend.image().featureLevel < FEATURE_LEVEL_QUEUES
          ? null
          : ensureCoordinatorTopic(backend, RETAINED_TOPIC, layout, 0),
      bytesOf: (call) =>
        call.kind === 'find'
          ? call.pattern.length + call.from.length
          : changesIn(call).reduce((sum, { name, body }) => sum + sizeOf(name, body), 0),
      requestOf: (calls) => calls,
    });
  }

  /** The caller must add a pattern to it at once. */
  tail(end: LogEnd): LogTail {
    if (this.#tail?.topicId !== end.topicId || this.#tail.isClosed) {
      this.#tail = new LogTail(this.backend, end, this.#warn);
    }
    return this.#tail;
  }

  /** Calls take effect in order. Rejects with LograftError TIMED_OUT. */
  async callRetained(call: RetainedCall): Promise<RetainedResult> {
    // This checks the feature level.
    this.log.find();
    return new Promise((done, reject) => {
      const onTimeout = (): void =>
        reject(new LograftError('TIMED_OUT', 'the retained messages are unavailable'));
      this.#retained.add({ build: () => call, done, onTimeout });
    });
  }
}
