/**
 * The edge of one failure domain. Whatever calls into a connection's code from outside, such as a
 * socket event, a timer, a promise or a loop that serves many connections, goes through its
 * boundary. An exception stops there: it is reported and ends the connection, and the caller
 * continues. Work that has no owner runs in its thread's boundary, which ends nothing.
 */
import type { TimerClock } from '../base/clock.js';
import { catchingClock, isFatal } from '../base/fail-stop.js';
import type { FailureDomain, ReportError } from './contained-errors.js';

/** What a client is told. The details are only in the log. */
export const INTERNAL_ERROR_TEXT = "internal error: see the node's log";

type Thread = { readonly clock: TimerClock; readonly reportError: ReportError };

export type BoundaryOwner = {
  /** Identifies the connection in the log. */
  describe(): object;
  /** Called once, at the first exception. It must call {@link ErrorBoundary.release} in the end. */
  end(): void;
};

export class ErrorBoundary {
  /** Its timers run inside this boundary. */
  readonly clock: TimerClock;
  readonly #thread: Thread;
  readonly #owner: BoundaryOwner | undefined;
  #held: Set<() => void> | null = null;
  #hasFailed = false;

  constructor(thread: Thread, owner?: BoundaryOwner) {
    this.#thread = thread;
    this.#owner = owner;
    this.clock = catchingClock(thread.clock, this.fail);
  }

  /** Never true without an owner. */
  get hasFailed(): boolean {
    return this.#hasFailed;
  }

  /** Reports an unexpected exception, and ends the owner. An error of the engine passes through. */
  readonly fail = (error: unknown): void => {
    const owner = this.#owner;
    this.report(owner === undefined ? 'task' : 'connection', error);
    if (owner === undefined || this.#hasFailed) return;
    this.#hasFailed = true;
    this.run(() => owner.end());
  };

  /** For an exception that ends only a consumer or a request, which the caller must do. */
  report(domain: FailureDomain, error: unknown): void {
    if (isFatal(error)) throw error;
    this.#thread.reportError(domain, error, this.#owner?.describe());
  }

  run(work: () => void): void {
    try {
      work();
    } catch (error) {
      this.fail(error);
    }
  }

  /** The result never throws or rejects. It still runs after a failure, as cleanup may need it. */
  guard<Args extends unknown[]>(callback: (...args: Args) => void): (...args: Args) => void {
    return (...args) => {
      try {
        this.watch(callback(...args));
      } catch (error) {
        this.fail(error);
      }
    };
  }

  /** Owns a promise that nothing awaits. */
  watch(work: Promise<unknown> | void): void {
    if (work instanceof Promise) work.catch(this.fail);
  }

  /**
   * Has a resource closed after a failure, when the owner's own cleanup cannot be trusted. Returns
   * the function to call when it is closed in the ordinary way.
   */
  hold(close: () => void): () => void {
    if (this.#owner !== undefined) {
      this.#held ??= new Set();
      this.#held.add(close);
    }
    return () => this.#held?.delete(close);
  }

  /** Closes what is still held. */
  release(): void {
    const held = this.#held ?? [];
    this.#held = null;
    for (const close of held) this.run(close);
  }
}
