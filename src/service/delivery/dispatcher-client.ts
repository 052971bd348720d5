/** Calls dispatchers from any thread, and retries across failovers where that is safe. */
import { DELIVERY_TOPIC, type PartitionKey } from '../../base/partition-key.js';
import { isPinned } from '../../base/pinned-id.js';
import { LEADER_NONE } from '../../base/units.js';
import type { ClusterImage } from '../../control/image/image.js';
import { COMMIT_TIMEOUT_MS } from '../../coordinator/limits.js';
import { partitionFor } from '../../coordinator/partition-for.js';
import type {
  CallDispatcher,
  DispatcherCalls,
  DispatcherError,
  SettleRequest,
} from '../../delivery/dispatcher-calls.js';
import {
  DISPATCHER_METHODS,
  type TargetedCall,
  waitMsOf,
  withoutWait,
} from '../../delivery/dispatcher-rpc.js';
import type { Backend } from '../backend.js';
import { ensureDeliveryTopic } from '../internal-topics.js';
import { tasksOf } from '../tasks.js';
import { BACKOFF_MS_MAX, FAILOVER_MS_MAX } from './limits.js';
import type { SharedTicker } from './shared-ticker.js';

type Method = keyof DispatcherCalls;

/** These are repeated after an indefinite result. */
const IDEMPOTENT = new Set<Method>([
  'open',
  'settle',
  'sync',
  'ackAll',
  'prepareAcks',
  'commitAcks',
  'stats',
  'audit',
  'list',
  'inspect',
]);
const BACKOFF_MS_MIN = 5;
const CALL_TIMEOUT_MS = 2 * COMMIT_TIMEOUT_MS;
/** A redrive responds after its last move. */
const REDRIVE_TIMEOUT_MS = 120_000;

/**
 * The state partition of all subscriptions of a data partition; null before the first use. Stored
 * state depends on this mapping, so it must never change. A queue in memory has its own dispatcher.
 */
export function dispatcherOf(image: ClusterImage, data: PartitionKey): PartitionKey | null {
  if (isPinned(data.topicId)) return { topicId: data.topicId, partition: 0 };
  const topic = image.topics.get(DELIVERY_TOPIC);
  if (topic === undefined) return null;
  const count = topic.partitions.length;
  const partition = (partitionFor(data.topicId, count) + data.partition) % count;
  return { topicId: topic.topicId, partition };
}

export class DispatcherClient {
  readonly #backend: Backend;
  readonly #ticker: SharedTicker;
  #isCreatingTopic = false;

  constructor(backend: Backend, ticker: SharedTicker) {
    this.#backend = backend;
    this.#ticker = ticker;
  }

  /** A call that is cancelled after it was sent is `INDEFINITE`. A long poll may end early. */
  readonly call: CallDispatcher = (method, target, request, done) => {
    const { clock } = this.#backend;
    let deadlineMs: number | undefined;
    let failure: DispatcherError = 'UNAVAILABLE';
    let isDone = false;
    let isCancelled = false;
    let abandon = (): void => {};
    const finish = (response: unknown): void => {
      if (isDone) return;
      isDone = true;
      // The caller is the dispatcher or a peer link, which must continue.
      tasksOf(this.#backend).run(() => done(response as Parameters<typeof done>[0]));
    };
    const attempt = (call: TargetedCall, backoffMs: number): void => {
      if (isDone) return;
      const { topicId } = target;
      if (isPinned(topicId) && !this.#backend.image().subscriptionsByTopic.has(topicId)) {
        return finish('UNKNOWN_SUBSCRIPTION');
      }
      abandon = this.#send(method, call, (response) => {
        if (response === 'INDEFINITE' && IDEMPOTENT.has(method)) failure = response;
        else if (response !== 'UNAVAILABLE') return finish(response);
        deadlineMs ??= clock.monotonicMs() + FAILOVER_MS_MAX;
        if (isCancelled || clock.monotonicMs() >= deadlineMs) return finish(failure);
        this.#backend.afterMetadataChange(backoffMs, () => {
          attempt(retryOf(method, call, failure), Math.min(2 * backoffMs, BACKOFF_MS_MAX));
        });
      });
    };
    attempt({ target, request }, BACKOFF_MS_MIN);
    return () => {
      isCancelled = true;
      abandon();
      finish(failure);
    };
  };

  /** Makes one attempt. Returns a function that ends it as indefinite. */
  #send(method: Method, call: TargetedCall, done: (response: unknown) => void): () => void {
    const backend = this.#backend;
    const key = dispatcherOf(backend.image(), call.target);
    const leader = () =>
      key === null ? LEADER_NONE : backend.leaders().leaderOf(key.topicId, key.partition);
    const leaderId = leader();
    if (key === null || leaderId === LEADER_NONE) {
      if (key === null) tasksOf(this.#backend).watch(this.#createTopic());
      done('UNAVAILABLE');
      return () => {};
    }
    let isOpen = true;
    const finish = (response: unknown): void => {
      if (!isOpen) return;
      isOpen = false;
      this.#ticker.delete(checkLeader);
      done(response);
    };
    const abandon = (): void => {
      if (isOpen) cancel();
      finish('INDEFINITE');
    };
    // A leader that is cut off or paused never responds.
    const checkLeader = (): void => {
      const currentId = leader();
      if (currentId !== leaderId && currentId !== LEADER_NONE) abandon();
    };
    this.#ticker.add(checkLeader);
    const timeoutMs = method === 'redrive' ? REDRIVE_TIMEOUT_MS : CALL_TIMEOUT_MS + waitMsOf(call);
    const leaderCall = { key, request: call, timeoutMs };
    const cancel = backend.rpc.call(DISPATCHER_METHODS[method], leaderCall, (result) => {
      if (result.error === null) finish(result.response);
      else finish(result.error === 'refused' ? 'UNAVAILABLE' : 'INDEFINITE');
    });
    return abandon;
  }

  async #createTopic(): Promise<void> {
    if (this.#isCreatingTopic) return;
    this.#isCreatingTopic = true;
    await ensureDeliveryTopic(this.#backend);
    this.#isCreatingTopic = false;
  }
}

function retryOf(method: Method, call: TargetedCall, failure: DispatcherError): TargetedCall {
  // Part of the wait has passed, and only the caller knows how much is left.
  if (method === 'lease') return withoutWait(call);
  if ((method !== 'settle' && method !== 'ackAll') || failure !== 'INDEFINITE') return call;
  return { ...call, request: { ...(call.request as SettleRequest), isRetry: true } };
}
