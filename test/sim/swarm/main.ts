/**
 * `npm run swarm`: seeds that nobody has seen, on every core, until it is told to end. One that
 * breaks an invariant is filed under test/sim/found/ as a small plan that does the same; it is
 * part of `npm test` from then on.
 */
import { type ChildProcess, spawn } from 'node:child_process';
import { mkdirSync, writeFileSync } from 'node:fs';
import { availableParallelism } from 'node:os';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { wholeNumber } from '#src/cli/options.js';
import { longCommand, optionsOf } from '../../support/long-command.js';
import type { AnyPlan } from '../scenario.js';

type Options = {
  readonly minutes?: number;
  readonly cores: number;
  readonly seed: number;
};

/** What `npm run sim -- --format json` prints. */
type Outcome = {
  readonly firstSeed: number;
  readonly runs: number;
  readonly hoursSimulated: number;
  readonly unstableSeed: number | null;
  readonly failed: {
    readonly seed: number;
    readonly message: string;
    readonly repeat: string;
    readonly plan: AnyPlan | null;
  } | null;
};

const SIM = fileURLToPath(new URL('../main.js', import.meta.url));
const FOUND = fileURLToPath(new URL('../../../../test/sim/found/', import.meta.url));
/** Of one process, which starts with fresh memory. */
const PIECE_SECONDS = 300;
/** Successive processes take these profiles. With null, each seed draws a common one. */
const ROTATION = [
  'days',
  null,
  'transactions',
  null,
  'compaction',
  null,
  'delivery',
  'locks',
  'atomic',
  'mqtt',
];
/** More than a core gets through in a piece. */
const SEEDS_A_PIECE = 100_000;
/** Of a seed that is chosen by the time of day; seeds are 32 bits. */
const SEED_MAX = 2 ** 31;

const values: Options = optionsOf(
  longCommand('swarm', 'Runs seeds that nobody has seen on every core, until it is told to end.')
    .option('--minutes <n>', 'ends by itself after so long', wholeNumber('--minutes', 1))
    .option('--cores <n>', 'how many', wholeNumber('--cores', 1), availableParallelism())
    .option('--seed <s>', 'the first one', wholeNumber('--seed', 0), Date.now() % SEED_MAX),
);

class Swarm {
  readonly #children = new Set<ChildProcess>();
  readonly #endMs =
    values.minutes === undefined ? Number.POSITIVE_INFINITY : values.minutes * 60_000;
  #nextSeed = values.seed;
  #pieces = 0;
  #isEnding = false;
  #hasFailed = false;

  /** True when no seed broke anything. */
  async run(): Promise<boolean> {
    const cores = Array.from({ length: values.cores }, () => this.#core());
    await Promise.all(cores);
    return !this.#hasFailed;
  }

  end(): void {
    this.#isEnding = true;
    for (const child of this.#children) child.kill();
  }

  async #core(): Promise<void> {
    while (!this.#isEnding) {
      const leftSeconds = Math.ceil((this.#endMs - performance.now()) / 1_000);
      if (leftSeconds <= 0) return;
      const seed = this.#nextSeed;
      this.#nextSeed = (seed + SEEDS_A_PIECE) % SEED_MAX;
      const outcome = await this.#piece(seed, Math.min(leftSeconds, PIECE_SECONDS));
      if (outcome !== null) this.#note(outcome);
    }
  }

  /** Null when it was told to end. */
  async #piece(seed: number, seconds: number): Promise<Outcome | null> {
    const args = [SIM, '--format', 'json', '--seed', String(seed), '--seconds', String(seconds)];
    const profile = ROTATION[this.#pieces++ % ROTATION.length];
    if (profile) args.push('--profile', profile);
    const child = spawn(process.execPath, args, {
      stdio: ['ignore', 'pipe', 'ignore'],
    });
    this.#children.add(child);
    const pieces: Buffer[] = [];
    child.stdout.on('data', (piece: Buffer) => pieces.push(piece));
    await new Promise((resolve) => child.on('close', resolve));
    this.#children.delete(child);
    if (this.#isEnding) return null;
    return JSON.parse(Buffer.concat(pieces).toString('utf8')) as Outcome;
  }

  #note({ firstSeed, runs, hoursSimulated, failed, unstableSeed }: Outcome): void {
    say(`seeds ${firstSeed} to ${firstSeed + runs - 1}: ${hoursSimulated.toFixed(1)} hours`);
    if (unstableSeed !== null) this.#found(unstableSeed, 'two runs differ');
    if (failed === null) return;
    this.#found(failed.seed, `${failed.message.split('\n')[0]}\n  ${failed.repeat}`);
    if (failed.plan === null) return;
    mkdirSync(FOUND, { recursive: true });
    const path = join(FOUND, `${failed.seed}.json`);
    writeFileSync(path, `${JSON.stringify(failed.plan)}\n`);
    say(`  filed as ${path}`);
  }

  #found(seed: number, what: string): void {
    this.#hasFailed = true;
    say(`FAILED seed ${seed}: ${what}`);
  }
}

const swarm = new Swarm();
for (const signal of ['SIGINT', 'SIGTERM'] as const) process.once(signal, () => swarm.end());
process.exitCode = (await swarm.run()) ? 0 : 1;

function say(line: string): void {
  process.stderr.write(`${line}\n`);
}
