/**
 * Runs one thread's password checks one at a time, because the libuv pool is small and shared.
 * Client hosts take turns, so that a flood from one does not keep the others out.
 */

/** A wrong password takes a few milliseconds, so a full queue drains before the login deadline. */
const JOBS_MAX = 512;
export const HOST_JOBS_MAX = 128;

export class HashQueue {
  /** In the order of their turns. No list is empty. */
  readonly #jobsByHost = new Map<string, (() => Promise<void>)[]>();
  /** Includes the running job. */
  #size = 0;

  /** Returns null if the queue is full. */
  run<T>(host: string, job: () => Promise<T>): Promise<T> | null {
    const jobs = this.#jobsByHost.get(host) ?? [];
    if (this.#size >= JOBS_MAX || jobs.length >= HOST_JOBS_MAX) return null;
    return new Promise((resolve, reject) => {
      jobs.push(() => job().then(resolve, reject));
      this.#jobsByHost.set(host, jobs);
      if (++this.#size === 1) void this.#drain();
    });
  }

  async #drain(): Promise<void> {
    // The iterator also visits the hosts that are added while it runs.
    for (const [host, jobs] of this.#jobsByHost) {
      const job = jobs.shift();
      this.#jobsByHost.delete(host);
      if (jobs.length > 0) this.#jobsByHost.set(host, jobs);
      await job?.();
      this.#size--;
    }
  }
}
