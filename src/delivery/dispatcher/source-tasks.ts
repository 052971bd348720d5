/**
 * Runs the work that needs the source, one task at a time, so that the position cannot change
 * between a request and its response. A task is a generator that yields its requests. Unlike
 * promises, that is deterministic and can be abandoned at any request.
 */
import type { Position, SourceCalls, Taken } from '../message-source.js';
import type { SubscriptionHost } from './subscription-host.js';
import type { SubscriptionState } from './subscription-state.js';
import { countOf } from './tracked-run.js';

type Method = keyof SourceCalls;

/** The rest of a request comes from the state when it is sent. */
type Fields<M extends Method> = Omit<SourceCalls[M][0], 'position' | 'policy' | 'nowMs'> & {
  readonly position?: Position;
};

export type Task<Result = void> = Generator<readonly [Method, object], Result, unknown>;

export function* ask<M extends Method>(method: M, fields: Fields<M>): Task<SourceCalls[M][1]> {
  return (yield [method, fields]) as SourceCalls[M][1];
}

/** Whether the source had nothing more to give. */
export function isDrained(taken: Taken, countMax: number): boolean {
  return taken.isCaughtUp && taken.divergedAt === null && countOf(taken.runs) < countMax;
}

type Job = {
  readonly task: Task;
  readonly onUnavailable: () => void;
  readonly isPoll: boolean;
  cancel: (() => void) | null;
};

export class SourceTasks {
  readonly #state: SubscriptionState;
  readonly #host: SubscriptionHost;
  readonly #queue: Job[] = [];
  #running: Job | null = null;

  constructor(state: SubscriptionState, host: SubscriptionHost) {
    this.#state = state;
    this.#host = host;
  }

  /** The task starts in a later {@link step}. If a request fails, the task is abandoned. */
  add(task: Task, onUnavailable: () => void): void {
    this.endPoll();
    this.#queue.push({ task, onUnavailable, isPoll: false, cancel: null });
  }

  /** Runs a long poll if there is no other task, until one is added. */
  maybePoll(task: Task, onUnavailable: () => void): void {
    if (this.#running !== null || this.#queue.length > 0) return;
    this.#start({ task, onUnavailable, isPoll: true, cancel: null });
  }

  endPoll(): void {
    if (this.#running?.isPoll) this.#abandon();
  }

  step(): void {
    const job = this.#running === null ? this.#queue.shift() : undefined;
    if (job !== undefined) this.#start(job);
  }

  close(): void {
    this.#queue.length = 0;
    this.#abandon();
  }

  #abandon(): void {
    this.#running?.cancel?.();
    this.#running = null;
  }

  #start(job: Job): void {
    this.#running = job;
    this.#resume(job, undefined);
  }

  #resume(job: Job, response: unknown): void {
    job.cancel = null;
    const next = response === null ? null : job.task.next(response);
    if (next === null || next.done) {
      this.#running = null;
      this.#host.wake();
      if (next === null) job.onUnavailable();
      return;
    }
    const [method, fields] = next.value;
    const { position, policy } = this.#state;
    const request = { position, policy, nowMs: this.#host.wallMs(), ...fields };
    let isPending = true;
    const cancel = this.#host.source(method, request as SourceCalls[Method][0], (result) => {
      isPending = false;
      this.#host.wake();
      this.#resume(job, result);
    });
    if (isPending) job.cancel = cancel;
  }
}
