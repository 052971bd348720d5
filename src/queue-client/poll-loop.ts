/** Long-polls for items and runs a bounded number of handlers, until it is stopped. */
import { setMaxListeners } from 'node:events';
import { setImmediate as nextTurn, setTimeout as sleep } from 'node:timers/promises';
import { checkInteger, checkOptionNames, TIMER_MS_MAX } from './options.js';
import type { PollOptions, StopOptions, Worker } from './public-types.js';
import { asError } from './request-error.js';

export const POLL_WAIT_MS = 10_000;
const ERROR_PAUSE_MS = 1_000;
const STOP_MS_DEFAULT = 30_000;

export type PollTask<Item> = PollOptions & {
  readonly concurrency: number;
  poll(countMax: number, signal: AbortSignal): Promise<readonly Item[]>;
  /** `abandon` is aborted when the time for stopping is up. */
  handle(item: Item, abandon: AbortSignal): Promise<void>;
};

export class PollLoop<Item> implements Worker {
  readonly #task: PollTask<Item>;
  readonly #stopping = new AbortController();
  readonly #abandon = new AbortController();
  readonly #running = new Set<Promise<void>>();
  #onSlotFree = (): void => {};
  readonly #finished: Promise<void>;

  constructor(task: PollTask<Item>) {
    this.#task = task;
    setMaxListeners(0, this.#abandon.signal);
    this.#finished = this.#run();
  }

  async stop(options: StopOptions = {}): Promise<void> {
    checkOptionNames(options, ['timeoutMs']);
    const { timeoutMs = STOP_MS_DEFAULT } = options;
    checkInteger('timeoutMs', timeoutMs, 0, TIMER_MS_MAX);
    this.#stopping.abort();
    const reason = new Error('the worker stopped before the handler finished');
    const timer = setTimeout(() => this.#abandon.abort(reason), timeoutMs);
    await this.#finished.finally(() => clearTimeout(timer));
  }

  async #run(): Promise<void> {
    const { signal } = this.#stopping;
    while (!signal.aborted) {
      const freeSlots = this.#task.concurrency - this.#running.size;
      if (freeSlots === 0) {
        await new Promise<void>((resolve) => {
          this.#onSlotFree = resolve;
        });
        // Lets the other messages of the same acknowledgement free their slots.
        await nextTurn();
        continue;
      }
      try {
        for (const item of await this.#task.poll(freeSlots, signal)) this.#start(item);
      } catch (error) {
        if (signal.aborted) break;
        reportError(this.#task, error);
        await sleep(ERROR_PAUSE_MS, null, { signal }).catch(() => null);
      }
    }
    await Promise.all(this.#running);
  }

  #start(item: Item): void {
    const running = this.#task
      .handle(item, this.#abandon.signal)
      .catch((error) => reportError(this.#task, error))
      .finally(() => {
        this.#running.delete(running);
        this.#onSlotFree();
      });
    this.#running.add(running);
  }
}

/** An `onError` that throws must not leave a message unsettled, so it runs on its own. */
export function reportError({ onError }: PollOptions, thrown: unknown): void {
  const error = asError(thrown);
  if (onError === undefined) process.emitWarning(String(error.message), 'LograftWarning');
  else queueMicrotask(() => onError(error));
}

/** Rejects with the signal's reason if that comes first. */
export function unlessAborted<T>(signal: AbortSignal, run: () => T | Promise<T>): Promise<T> {
  let onAbort = (): void => {};
  return new Promise<T>((resolve, reject) => {
    signal.throwIfAborted();
    onAbort = () => reject(signal.reason);
    signal.addEventListener('abort', onAbort);
    Promise.resolve(run()).then(resolve, reject);
  }).finally(() => signal.removeEventListener('abort', onAbort));
}
