/**
 * A worker pool for one kind of task. The library loads and workers start on first use; idle
 * workers exit.
 */
import type { MessagePort } from 'node:worker_threads';
import type { Piscina } from 'piscina';
import { LograftError } from '../base/errors.js';

const IDLE_MS = 10_000;

export type LazyPoolOptions = {
  /** A module that exports the task function `name`. */
  readonly file: URL;
  readonly name: string;
  readonly threadsMax: number;
  /** Tasks that wait for a worker; more are refused. */
  readonly waitingMax: number;
};

export class LazyPool<Task, Result> {
  readonly #options: LazyPoolOptions;
  #pool: Promise<Piscina<Task, Result>> | null = null;

  constructor(options: LazyPoolOptions) {
    this.#options = options;
  }

  /** @throws LograftError TIMED_OUT if the queue is full, or CORRUPT with the worker's message */
  async run(task: Task, transferList: MessagePort[] = []): Promise<Result> {
    const { name, waitingMax } = this.#options;
    this.#pool ??= this.#start();
    const pool = await this.#pool;
    if (pool.queueSize >= waitingMax) {
      throw new LograftError('TIMED_OUT', `over ${waitingMax} batches wait to be ${name}ed`);
    }
    try {
      return await pool.run(task, { name, transferList });
    } catch (cause) {
      // Error classes are lost between threads.
      throw new LograftError('CORRUPT', (cause as Error).message, undefined, { cause });
    }
  }

  async #start(): Promise<Piscina<Task, Result>> {
    const { Piscina } = await import('piscina');
    const { file, threadsMax, waitingMax } = this.#options;
    return new Piscina({
      filename: file.href,
      minThreads: 0,
      maxThreads: threadsMax,
      idleTimeout: IDLE_MS,
      maxQueue: waitingMax,
    });
  }
}
