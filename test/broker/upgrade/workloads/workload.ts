/** Runs the workloads of an upgrade test side by side, one step at a time. */
import type { TestCluster } from '../../../support/cluster.js';
import { waitFor } from '../../../support/wait-for.js';

export type Workload = {
  /** Step `n`, from 0, connects to node `via`. It completes what step `n - 1` left open. */
  step(via: number, n: number): Promise<void>;
  /** Checks the end state after `steps` steps. */
  finish?(steps: number): Promise<void>;
};

export type StartWorkload = (nodes: Nodes) => Promise<Workload>;

export const PATIENCE = { timeoutMs: 60_000 };

/** A workload's access to the cluster. */
export class Nodes {
  readonly cluster: TestCluster;
  readonly closers: (() => unknown)[] = [];

  constructor(cluster: TestCluster) {
    this.cluster = cluster;
  }

  address(listener: string, nodeId: number): string {
    return `127.0.0.1:${this.cluster.address(listener, nodeId).port}`;
  }

  /** `line` is a method and a path. Repeats a request that gets 503, and throws other errors. */
  async http<T>(via: number, line: string, body?: unknown): Promise<T> {
    const attempt = async () => {
      const response = await this.tryHttp(via, line, body);
      if (response.status === 503) throw new Error(response.text);
      return response;
    };
    const { status, text } = await waitFor(line, attempt, PATIENCE);
    if (status >= 300) throw new Error(`${line}: ${text}`);
    return JSON.parse(text || 'null') as T;
  }

  async tryHttp(via: number, line: string, body?: unknown) {
    const [method, path] = line.split(' ') as [string, string];
    const content = typeof body === 'object' && {
      headers: { 'content-type': 'application/json' },
      body: JSON.stringify(body),
    };
    const response = await fetch(`http://${this.address('http', via)}${path}`, {
      method,
      signal: AbortSignal.timeout(PATIENCE.timeoutMs),
      ...(typeof body === 'string' ? { body } : content),
    });
    return { status: response.status, text: await response.text() };
  }
}

export class Workloads {
  readonly #starters: Readonly<Record<string, StartWorkload>>;
  readonly #running = new Map<string, Workload>();
  #nodes: Nodes | null = null;
  #steps = 0;

  constructor(starters: Readonly<Record<string, StartWorkload>>) {
    this.#starters = starters;
  }

  async start(cluster: TestCluster): Promise<void> {
    this.#nodes = new Nodes(cluster);
    for (const [name, start] of Object.entries(this.#starters)) {
      this.#running.set(name, await start(this.#nodes));
    }
  }

  step(stage: string, via: number): Promise<void> {
    const n = this.#steps++;
    return this.#all(`${stage}: step ${n} via node ${via}`, (each) => each.step(via, n));
  }

  finish(): Promise<void> {
    return this.#all('the end state', async (each) => each.finish?.(this.#steps));
  }

  async close(): Promise<void> {
    for (const close of this.#nodes?.closers ?? []) await close();
  }

  async #all(what: string, run: (workload: Workload) => Promise<void>): Promise<void> {
    const failures: string[] = [];
    const note = (name: string) => (error: Error & { details?: string }) => {
      failures.push([`${name}: ${error.stack}`, error.details, error.cause].join('\n'));
    };
    await Promise.all([...this.#running].map(([name, each]) => run(each).catch(note(name))));
    if (failures.length === 0) return;
    throw new Error(`${what}\n${failures.join('\n')}${this.#nodes?.cluster.lastLogLines()}`);
  }
}

/** `${prefix}0` up to, but without, `${prefix}${count}`. */
export function numbered(prefix: string, count: number): string[] {
  return Array.from({ length: count }, (_, n) => `${prefix}${n}`);
}
