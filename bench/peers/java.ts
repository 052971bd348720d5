/** Compiles and runs Java programs, for the benchmarks and the tests. */
import { type ChildProcessByStdio, execFile, spawn, spawnSync } from 'node:child_process';
import { once } from 'node:events';
import { join } from 'node:path';
import { createInterface } from 'node:readline';
import type { Readable, Writable } from 'node:stream';
import { promisify } from 'node:util';
import type { Address } from '#src/client/address.js';
import { type Cluster, pauseProcess, track } from './system.js';

const JAVAC = [
  '-J-XX:+UseSerialGC',
  '-J-XX:TieredStopAtLevel=1',
  '-proc:none',
  '-encoding',
  'UTF8',
];
const SILENCE_MS_MAX = 240_000;

export function missingJavaTools(): string | null {
  const { status } = spawnSync('sh', ['-c', 'command -v javac && command -v mvn']);
  return status === 0 ? null : 'it needs a JDK and Maven';
}

/** Compiles against the jars in `home/libs` into `directory`, and returns the class path. */
export async function compileJava(
  home: string,
  sources: readonly string[],
  directory: string,
): Promise<string> {
  const jars = join(home, 'libs/*');
  const classes = join(directory, 'classes');
  await promisify(execFile)('javac', [...JAVAC, '-cp', jars, '-d', classes, ...sources]);
  return `${classes}:${jars}`;
}

/** A cluster of one JVM, which prints `ready`. */
export function launchJavaBroker(directory: string, address: Address, args: string[]): Cluster {
  let node: JavaProcess;
  const start = async (): Promise<void> => {
    node = new JavaProcess(args);
    await node.line('ready');
  };
  return track(directory, {
    directory,
    bootstrap: [address],
    commandMs: performance.now(),
    ready: start(),
    pids: () => [node.pid],
    elections: () => Promise.resolve(null),
    kill: () => node.kill(),
    pause: () => pauseProcess(node.pid),
    restart: start,
    stop: () => node.stop(),
    abandon: () => node.kill(),
  });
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
