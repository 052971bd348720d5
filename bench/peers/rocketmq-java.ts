/** Compiles and runs Java programs that use RocketMQ's jars, for the benchmarks and the tests. */
import { type ChildProcessByStdio, execFile, spawn, spawnSync } from 'node:child_process';
import { once } from 'node:events';
import { join } from 'node:path';
import { createInterface } from 'node:readline';
import type { Readable, Writable } from 'node:stream';
import { promisify } from 'node:util';
import { CACHE, fetchPeer } from './cache.js';

const JAVAC = [
  '-J-XX:+UseSerialGC',
  '-J-XX:TieredStopAtLevel=1',
  '-proc:none',
  '-encoding',
  'UTF8',
];
const SILENCE_MS_MAX = 240_000;

export function missingRocketmqTools(): string | null {
  const { status } = spawnSync('sh', ['-c', 'command -v javac && command -v mvn']);
  return status === 0 ? null : 'RocketMQ needs a JDK and Maven';
}

/** Returns the folder of a part that `.ci/fetch-rocketmq` knows. */
export async function fetchRocketmq(part: string): Promise<string> {
  await fetchPeer('rocketmq', part);
  return join(CACHE, 'rocketmq', part);
}

/** Compiles into `directory`, and returns the class path. */
export async function compileClient(
  version: string,
  sources: readonly string[],
  directory: string,
): Promise<string> {
  const jars = join(await fetchRocketmq(version), 'libs/*');
  const classes = join(directory, 'classes');
  await promisify(execFile)('javac', [...JAVAC, '-cp', jars, '-d', classes, ...sources]);
  return `${classes}:${jars}`;
}

/**
 * Keeps a JVM's logs, offsets and data in `directory`. Without a name server address, RocketMQ
 * would ask an internet host for one.
 */
export function confinedTo(directory: string, nameServer: string): string[] {
  return [
    ...['user.home', 'java.io.tmpdir', 'rocketmq.home.dir'].map((name) => `-D${name}=${directory}`),
    `-Drocketmq.namesrv.addr=${nameServer}`,
    `-Drocketmq.namesrv.domain=${nameServer}`,
    '-Djava.net.preferIPv4Stack=true',
  ];
}

/** A JVM that takes commands and responds in lines. It ends with this process. */
export class JavaProcess {
  readonly #child: ChildProcessByStdio<Writable, Readable, null>;
  readonly #exited: Promise<unknown>;
  readonly #lines: AsyncIterator<string>;
  readonly kill = (): void => void this.#child.kill('SIGKILL');

  constructor(args: readonly string[]) {
    this.#child = spawn('java', args, { stdio: ['pipe', 'pipe', 'inherit'] });
    this.#exited = once(this.#child, 'exit');
    this.#lines = createInterface({ input: this.#child.stdout })[Symbol.asyncIterator]();
    // `line` reports that the JVM has ended.
    this.#child.stdin.on('error', () => undefined);
    process.once('exit', this.kill);
  }

  get pid(): number {
    return this.#child.pid as number;
  }

  /** Skips output up to the line that starts with `word`, and returns the rest of that line. */
  async line(word: string): Promise<string> {
    const timer = setTimeout(this.kill, SILENCE_MS_MAX);
    try {
      for (;;) {
        const { done, value } = await this.#lines.next();
        if (done) throw new Error(`the JVM ended or stalled before it printed "${word}"`);
        if (value.startsWith(word)) return value.slice(word.length).trim();
      }
    } finally {
      clearTimeout(timer);
    }
  }

  /** The response starts with the command. */
  call(command: string): Promise<string> {
    this.#child.stdin.write(`${command}\n`);
    return this.line(command);
  }

  async stop(): Promise<void> {
    process.off('exit', this.kill);
    this.kill();
    await this.#exited;
  }
}
