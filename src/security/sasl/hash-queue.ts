/**
 * Runs one thread's password checks one at a time, because the libuv pool is small and shared.
 * Client hosts take turns, and so do the user names of each host, which may be a proxy. A flood
 * therefore delays and displaces its own checks first.
 */

/** A wrong password takes a few milliseconds, so a full queue drains before the login deadline. */
export const JOBS_MAX = 512;

type Job = { readonly run: () => Promise<void>; readonly drop: () => void };
type Host = { readonly jobsByUser: Map<string, Job[]>; length: number };
/** Selects an entry of a map that is not empty. */
type Select = <V extends { readonly length: number }>(map: Map<string, V>) => [string, V];

export class HashQueue {
  /** Hosts and users are in the order of their turns. Each has a job. */
  readonly #hosts = new Map<string, Host>();
  #waiting = 0;
  #isRunning = false;

  /** Resolves to null if the job was dropped from a full queue. */
  run<T>(address: string, user: string, job: () => Promise<T>): Promise<T | null> {
    // The oldest job is the most likely to have lost its client.
    if (this.#waiting === JOBS_MAX) this.#takeOldest(longest).drop();
    return new Promise((resolve, reject) => {
      const host: Host = this.#hosts.get(address) ?? { jobsByUser: new Map(), length: 0 };
      const jobs = host.jobsByUser.get(user) ?? [];
      jobs.push({ run: () => job().then(resolve, reject), drop: () => resolve(null) });
      host.jobsByUser.set(user, jobs);
      this.#hosts.set(address, host);
      host.length++;
      this.#waiting++;
      if (!this.#isRunning) void this.#drain();
    });
  }

  async #drain(): Promise<void> {
    this.#isRunning = true;
    while (this.#waiting > 0) await this.#takeOldest(nextInTurn).run();
    this.#isRunning = false;
  }

  #takeOldest(select: Select): Job {
    const [address, host] = select(this.#hosts);
    const [user, jobs] = select(host.jobsByUser);
    if (jobs.length === 1) host.jobsByUser.delete(user);
    if (--host.length === 0) this.#hosts.delete(address);
    this.#waiting--;
    return jobs.shift() as Job;
  }
}

/** Returns the first entry, and moves it to the end. */
function nextInTurn<V>(map: Map<string, V>): [string, V] {
  const entry = map.entries().next().value as [string, V];
  map.delete(entry[0]);
  map.set(...entry);
  return entry;
}

function longest<V extends { readonly length: number }>(map: Map<string, V>): [string, V] {
  let found = map.entries().next().value as [string, V];
  // Unlike an iterator, this allocates nothing per entry.
  map.forEach((value, key) => {
    if (value.length > found[1].length) found = [key, value];
  });
  return found;
}
