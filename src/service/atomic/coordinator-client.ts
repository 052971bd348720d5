/** Calls the coordinators of atomic commits from one thread, and retries during a failover. */
import { HALF_MESSAGES_TOPIC } from '../../base/partition-key.js';
import { LEADER_NONE } from '../../base/units.js';
import { partitionFor } from '../../coordinator/partition-for.js';
import {
  ATOMIC_METHOD,
  type AtomicCall,
  type AtomicResponse,
} from '../../delivery/atomic/atomic-calls.js';
import { coordinatorOf } from '../../delivery/atomic/commit-token.js';
import type { Backend } from '../backend.js';
import { deliveryOf } from '../delivery/thread-delivery.js';
import { ensureHalfTopic, HALF_PARTITIONS } from '../half/half-client.js';
import { tasksOf } from '../tasks.js';

const CALL_MS_MAX = 30_000;
const RESOLVE_MS_MAX = 5_000;
const BACKOFF_MS_MIN = 10;
const BACKOFF_MS_MAX = 500;
/** How long finished tokens are collected before their outcomes are dropped together. */
const FORGET_DELAY_MS = 500;

/** `refused`: the request did not reach a coordinator. */
type Attempted = AtomicResponse | { readonly kind: 'refused' };

export type CallResult = {
  readonly response: Attempted;
  /** An attempt got no definite response, so it may have run or may still run. */
  readonly isInDoubt: boolean;
};

type Forgetting = { readonly keys: string[]; readonly isDone: Promise<boolean> };

/** Stored outcomes depend on this mapping, so it must never change. */
export function coordinatorFor(key: string): number {
  return partitionFor(key, HALF_PARTITIONS);
}

/** One attempt, for a dispatcher that holds prepared acks. False if there is no response. */
export function isCommitAborted(
  backend: Backend,
  token: string,
  done: (isAborted: boolean) => void,
): void {
  const call = { kind: 'resolve', token } as const;
  attempt(backend, coordinatorOf(token), call, RESOLVE_MS_MAX, ({ kind }) => {
    done(kind === 'absent');
  });
}

export class CoordinatorClient {
  readonly #backend: Backend;
  /** By coordinator, the keys of this loop iteration. */
  readonly #forgetting = new Map<number, Forgetting>();
  readonly #finishedTokens: string[] = [];

  constructor(backend: Backend) {
    this.#backend = backend;
  }

  /** The response is `refused`, `full` or `unavailable` only when the time is up. */
  async call(coordinator: number, call: AtomicCall): Promise<CallResult> {
    const backend = this.#backend;
    const endMs = backend.clock.monotonicMs() + CALL_MS_MAX;
    let isInDoubt = false;
    let response: Attempted = { kind: 'refused' };
    for (let backoffMs = BACKOFF_MS_MIN; ; backoffMs = Math.min(2 * backoffMs, BACKOFF_MS_MAX)) {
      if (!backend.image().topics.has(HALF_MESSAGES_TOPIC)) await ensureHalfTopic(backend);
      // After a long pause of this process, the outcome of an earlier attempt may be forgotten.
      const timeoutMs = Math.ceil(endMs - backend.clock.monotonicMs());
      if (timeoutMs <= 0) break;
      response = await new Promise((done) => attempt(backend, coordinator, call, timeoutMs, done));
      const { kind } = response;
      if (kind === 'unavailable') isInDoubt = true;
      else if (kind !== 'refused' && kind !== 'full') break;
      await new Promise<void>((resolve) => backend.afterMetadataChange(backoffMs, resolve));
    }
    return { response, isInDoubt };
  }

  /** Resolves with whether the coordinator has confirmed it. */
  forget(coordinator: number, key: string): Promise<boolean> {
    let batch = this.#forgetting.get(coordinator);
    if (batch === undefined) {
      const keys: string[] = [];
      batch = { keys, isDone: this.#forgetSoon(coordinator, keys) };
      this.#forgetting.set(coordinator, batch);
    }
    batch.keys.push(key);
    return batch.isDone;
  }

  /** For a token of which no attempt is under way. If this fails, the outcome is evicted later. */
  forgetLater(token: string): void {
    if (this.#finishedTokens.push(token) > 1) return;
    this.#backend.clock.after(FORGET_DELAY_MS, () => {
      for (const each of this.#finishedTokens.splice(0))
        tasksOf(this.#backend).watch(this.forget(coordinatorOf(each), each));
    });
  }

  async #forgetSoon(coordinator: number, keys: readonly string[]): Promise<boolean> {
    await new Promise<void>((resolve) => this.#backend.clock.soon(resolve));
    this.#forgetting.delete(coordinator);
    const { response } = await this.call(coordinator, { kind: 'forget', keys });
    return response.kind === 'absent';
  }
}

function attempt(
  backend: Backend,
  partition: number,
  request: AtomicCall,
  timeoutMs: number,
  done: (response: Attempted) => void,
): void {
  const topicId = backend.image().topics.get(HALF_MESSAGES_TOPIC)?.topicId;
  if (topicId === undefined) return done({ kind: 'refused' });
  const { ticker } = deliveryOf(backend);
  const leaderId = backend.leaders().leaderOf(topicId, partition);
  if (leaderId === LEADER_NONE) return done({ kind: 'refused' });
  let isOpen = true;
  const finish = (response: Attempted): void => {
    if (!isOpen) return;
    isOpen = false;
    ticker.delete(checkLeader);
    done(response);
  };
  // A leader that is cut off or paused never responds.
  const checkLeader = (): void => {
    const currentId = backend.leaders().leaderOf(topicId, partition);
    if (currentId === leaderId || currentId === LEADER_NONE) return;
    cancel();
    finish({ kind: 'unavailable' });
  };
  ticker.add(checkLeader);
  const call = { key: { topicId, partition }, request, timeoutMs };
  const cancel = backend.rpc.call(ATOMIC_METHOD, call, (result) => {
    if (result.error === null) finish(result.response);
    else finish({ kind: result.error === 'refused' ? 'refused' : 'unavailable' });
  });
}
