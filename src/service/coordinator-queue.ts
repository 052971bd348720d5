/**
 * Sends a thread's calls to one coordinator in order. One request is in flight, and the calls that
 * arrive meanwhile share the next, and so its commit. A request is repeated until it has a
 * response, even after its callers have timed out, so that its outcome is known in the end.
 */
import type { PartitionKey } from '../base/partition-key.js';
import type { MonotonicMs } from '../base/units.js';
import { COMMIT_TIMEOUT_MS } from '../coordinator/limits.js';
import type { RpcMethod } from '../partition/routing/leader-rpc.js';
import type { Backend } from './backend.js';
import { tasksOf } from './tasks.js';

const CALL_TIMEOUT_MS = 15_000;
const REQUEST_CALLS_MAX = 1_000;
const REQUEST_BYTES_TARGET = 1 << 20;
const RETRY_MS = 50;

export type QueuedCall<Call, Result> = {
  /** Runs once, when the call is first sent. */
  build(): Call;
  /** May follow `onTimeout`. */
  done(result: Result): void;
  /** Without it, the call waits for ever. With it, a late call that is still unsent is dropped. */
  onTimeout?(): void;
};

export type CoordinatorRoute<Call, Result, Request> = {
  readonly method: RpcMethod<Request, Result[] | null>;
  /** Creates the topic if necessary. Null if it does not exist yet. */
  locate(): Promise<PartitionKey | null>;
  bytesOf(call: Call): number;
  /** `sequence` increases from one request to the next. Null postpones the attempt. */
  requestOf(calls: readonly Call[], sequence: number): Request | null;
};

type Waiting<Call, Result> = { readonly call: QueuedCall<Call, Result>; deadlineMs: MonotonicMs };

export class CoordinatorQueue<Call, Result, Request> {
  readonly #backend: Backend;
  readonly #route: CoordinatorRoute<Call, Result, Request>;
  #waiting: Waiting<Call, Result>[] = [];
  #sequence = 0;
  #isRunning = false;

  constructor(backend: Backend, route: CoordinatorRoute<Call, Result, Request>) {
    this.#backend = backend;
    this.#route = route;
  }

  add(call: QueuedCall<Call, Result>): void {
    const { clock } = this.#backend;
    const deadlineMs = call.onTimeout ? clock.monotonicMs() + CALL_TIMEOUT_MS : Infinity;
    this.#waiting.push({ call, deadlineMs });
    if (this.#isRunning) return;
    this.#isRunning = true;
    clock.soon(() => tasksOf(this.#backend).watch(this.#sendNext()));
  }

  async #sendNext(): Promise<void> {
    const calls: Call[] = [];
    let bytes = 0;
    for (const { call } of this.#waiting) {
      const built = call.build();
      calls.push(built);
      bytes += this.#route.bytesOf(built);
      if (calls.length >= REQUEST_CALLS_MAX || bytes >= REQUEST_BYTES_TARGET) break;
    }
    const sent = this.#waiting.splice(0, calls.length);
    this.#sequence++;
    let results = await this.#attempt(calls);
    while (results?.length !== calls.length) {
      this.#expire(sent);
      await new Promise<void>((resolve) => this.#backend.afterMetadataChange(RETRY_MS, resolve));
      results = await this.#attempt(calls);
    }
    const tasks = tasksOf(this.#backend);
    for (const [index, { call }] of sent.entries()) {
      const result = results[index] as Result;
      tasks.run(() => call.done(result));
    }
    this.#isRunning = this.#waiting.length > 0;
    if (this.#isRunning)
      this.#backend.clock.soon(() => tasksOf(this.#backend).watch(this.#sendNext()));
  }

  async #attempt(calls: readonly Call[]): Promise<Result[] | null> {
    const key = await this.#route.locate();
    const request = this.#route.requestOf(calls, this.#sequence);
    if (key === null || request === null) return null;
    return new Promise((resolve) => {
      const call = { key, request, timeoutMs: COMMIT_TIMEOUT_MS };
      this.#backend.rpc.call(this.#route.method, call, (result) => {
        resolve(result.error === null ? result.response : null);
      });
    });
  }

  #expire(sent: readonly Waiting<Call, Result>[]): void {
    const nowMs = this.#backend.clock.monotonicMs();
    const late = [...sent, ...this.#waiting].filter(({ deadlineMs }) => deadlineMs <= nowMs);
    this.#waiting = this.#waiting.filter(({ deadlineMs }) => deadlineMs > nowMs);
    for (const waiting of late) {
      waiting.deadlineMs = Infinity;
      tasksOf(this.#backend).run(() => waiting.call.onTimeout?.());
    }
  }
}
