/** Calls the coordinators of client groups from a shard, and retries until a deadline. */
import { LograftError } from '../../base/errors.js';
import type { PartitionKey } from '../../base/partition-key.js';
import { printable } from '../../base/printable.js';
import { LEADER_NONE, type MonotonicMs } from '../../base/units.js';
import { FEATURE_LEVEL_QUEUES } from '../../control/image/records.js';
import {
  type ClientCall,
  type ClientRequest,
  type ClientResponse,
  type ClientResult,
  isClientRequest,
  isClientResponse,
  UNAVAILABLE,
} from '../../groups/client/client-calls.js';
import { coordinatorOf } from '../../groups/coordinator-of.js';
import type { ErrorBoundary } from '../../observability/error-boundary.js';
import type { RpcMethod } from '../../partition/routing/leader-rpc.js';
import type { Backend } from '../backend.js';
import { SharedTicker } from '../delivery/shared-ticker.js';
import { ensureOffsetsTopic } from '../internal-topics.js';
import { tasksOf } from '../tasks.js';

export const CLIENT_GROUP_METHOD: RpcMethod<ClientRequest, ClientResponse> = {
  name: 'client-group',
  isRequest: isClientRequest,
  isResponse: isClientResponse,
};

const BACKOFF_MS_MIN = 10;
const BACKOFF_MS_MAX = 200;

type CallOptions = {
  readonly deadlineMs: MonotonicMs;
  /** Ends the call as if its deadline had passed. */
  readonly signal?: AbortSignal;
  /** Default: the coordinator of the group. */
  readonly key?: PartitionKey;
};

export class CoordinatorClient {
  readonly tasks: ErrorBoundary;
  readonly #backend: Backend;
  readonly #ticker: SharedTicker;
  #isCreatingTopic = false;

  constructor(backend: Backend) {
    this.#backend = backend;
    this.tasks = tasksOf(backend);
    this.#ticker = new SharedTicker(this.tasks);
  }

  /** @throws LograftError INVALID_REQUEST while older nodes may be in the cluster */
  checkFeatureLevel(): void {
    if (this.#hasFeatureLevel() || !this.#backend.isCurrent()) return;
    const text = `these groups need feature level ${FEATURE_LEVEL_QUEUES}: upgrade all nodes`;
    throw new LograftError('INVALID_REQUEST', text);
  }

  /**
   * `build` runs for each attempt. Rejects with INVALID_REQUEST, or with TIMED_OUT, after which
   * the call may have been applied.
   */
  async call(groupId: string, build: () => ClientCall, to: CallOptions): Promise<ClientResult> {
    const { clock } = this.#backend;
    let backoffMs = BACKOFF_MS_MIN;
    while (clock.monotonicMs() < to.deadlineMs && !to.signal?.aborted) {
      this.checkFeatureLevel();
      const response = await this.#attempt({ groupId, call: build() }, to);
      if (response.kind === 'refused') throw groupRefusal(groupId, response.reason);
      if (response.kind !== 'unavailable') return response;
      if (to.signal?.aborted) break;
      await new Promise<void>((resolve) => clock.wake(backoffMs, resolve));
      backoffMs = Math.min(2 * backoffMs, BACKOFF_MS_MAX);
    }
    throw timedOut();
  }

  /** Settles like `work`, but rejects with TIMED_OUT at the deadline. */
  within(deadlineMs: MonotonicMs, work: Promise<void>): Promise<void> {
    return new Promise((resolve, reject) => {
      const check = (): void => {
        if (this.#backend.clock.monotonicMs() < deadlineMs) return;
        this.#ticker.delete(check);
        reject(timedOut());
      };
      this.#ticker.add(check);
      check();
      this.tasks.watch(work.then(resolve, reject).then(() => this.#ticker.delete(check)));
    });
  }

  #attempt(request: ClientRequest, to: CallOptions): Promise<ClientResponse> | ClientResponse {
    const backend = this.#backend;
    const { deadlineMs, signal } = to;
    if (!this.#hasFeatureLevel()) return UNAVAILABLE;
    const key = to.key ?? coordinatorOf(backend.image().topics, request.groupId);
    if (key === null) {
      this.tasks.watch(this.#createTopic());
      return UNAVAILABLE;
    }
    const leader = () => backend.leaders().leaderOf(key.topicId, key.partition);
    const leaderId = leader();
    if (leaderId === LEADER_NONE) return UNAVAILABLE;
    return new Promise((resolve) => {
      const finish = (response: ClientResponse): void => {
        this.#ticker.delete(check);
        signal?.removeEventListener('abort', abandon);
        resolve(response);
      };
      const abandon = (): void => {
        cancel();
        finish(UNAVAILABLE);
      };
      // A leader that is cut off or paused never responds.
      const check = (): void => {
        const currentId = leader();
        const hasMoved = currentId !== leaderId && currentId !== LEADER_NONE;
        if (hasMoved || backend.clock.monotonicMs() >= deadlineMs) abandon();
      };
      this.#ticker.add(check);
      signal?.addEventListener('abort', abandon);
      const call = { key, request, timeoutMs: deadlineMs - backend.clock.monotonicMs() };
      const cancel = backend.rpc.call(CLIENT_GROUP_METHOD, call, (result) => {
        finish(result.error === null ? result.response : UNAVAILABLE);
      });
    });
  }

  #hasFeatureLevel(): boolean {
    return this.#backend.image().featureLevel >= FEATURE_LEVEL_QUEUES;
  }

  async #createTopic(): Promise<void> {
    if (this.#isCreatingTopic) return;
    this.#isCreatingTopic = true;
    await ensureOffsetsTopic(this.#backend);
    this.#isCreatingTopic = false;
  }
}

/** `reason` completes a sentence about the group. */
export function groupRefusal(groupId: string, reason: string): LograftError {
  return new LograftError('INVALID_REQUEST', `group ${printable(groupId)} ${reason}`);
}

/** For work whose failure no caller receives. Any other error is a bug, and is thrown again. */
export function ignoreFailure(error: unknown): null {
  if (error instanceof LograftError) return null;
  throw error;
}

export function timedOut(): LograftError {
  return new LograftError('TIMED_OUT', "the group's coordinator is unavailable");
}
