/** Runs RabbitMQ's PerfTest. It is suspended between measurements, which keeps its JVM warm. */
import { type ChildProcess, spawn, spawnSync } from 'node:child_process';
import { once } from 'node:events';
import { existsSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { CACHE } from '../peers/cache.js';

const SILENCE_MS_MAX = 60_000;
const POLL_MS = 50;

/** One second of PerfTest's CSV output, by column name without the unit. Latencies are in µs. */
export type Interval = Readonly<Record<string, number>>;

export function missingPerfTest(): string | null {
  const { status } = spawnSync('sh', ['-c', 'command -v java && command -v mvn']);
  return status === 0 ? null : 'PerfTest needs Java and Maven';
}

export class PerfTest {
  readonly #child: ChildProcess;
  readonly #exited: Promise<unknown>;
  readonly #file: string;
  readonly #kill = () => this.#child.kill('SIGKILL');

  constructor(file: string, options: readonly string[]) {
    const jvm = ['-Xmx512M', '-XX:+UseParallelGC', '-cp', join(CACHE, 'perf-test/libs/*')];
    const fixed = ['--output-file', file, '--heartbeat', '3600', '--disable-connection-recovery'];
    this.#file = file;
    this.#child = spawn('java', [...jvm, 'com.rabbitmq.perf.PerfTest', ...fixed, ...options], {
      stdio: ['ignore', 'ignore', 2],
    });
    this.#exited = once(this.#child, 'exit');
    process.once('exit', this.#kill);
  }

  get pid(): number {
    return this.#child.pid as number;
  }

  async whileRunning<T>(measure: () => Promise<T>): Promise<T> {
    this.#child.kill('SIGCONT');
    try {
      return await measure();
    } finally {
      this.#child.kill('SIGSTOP');
    }
  }

  /** Resolves as the last of them ends. */
  async nextIntervals(count: number): Promise<Interval[]> {
    const start = this.#read().length;
    const deadlineMs = performance.now() + count * 1e3 + SILENCE_MS_MAX;
    while (this.#child.exitCode === null && performance.now() < deadlineMs) {
      await sleep(POLL_MS);
      const intervals = this.#read().slice(start, start + count);
      if (intervals.length === count) return intervals;
    }
    throw new Error('PerfTest has stopped reporting');
  }

  async stop(): Promise<void> {
    process.off('exit', this.#kill);
    this.#kill();
    await this.#exited;
  }

  #read(): Interval[] {
    const text = existsSync(this.#file) ? readFileSync(this.#file, 'utf8') : '';
    const [head = '', ...lines] = text.split('\n').slice(0, -1);
    const names = head.split(',').map((name) => name.replace(/ \(.*/, ''));
    return lines.map((line) =>
      Object.fromEntries(line.split(',').map((cell, i) => [names[i], Number.parseFloat(cell)])),
    );
  }
}
