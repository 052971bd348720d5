/** The command line of the bench: what it says of itself, and what it was asked to do. */
import { type Command, Option } from 'commander';
import { newCommand } from '#src/cli/command-line.js';
import { collect, usage, wholeNumber } from '#src/cli/options.js';
import { FULL, SMOKE, type Size, type Workload } from './workloads/workload.js';
import { WORKLOADS } from './workloads/workloads.js';

const HTTP = 'W10';
const MS_PER_SECOND = 1e3;
const IDS = [...new Set(WORKLOADS.map(({ id }) => id))];

const ABOUT = `
IDs: ${[...IDS, HTTP].join(', ')}.
A variant, such as ${WORKLOADS[1]?.key}, is not written. W12 is the CPU seconds of W2, so W2.
W10 is HTTP beside node:http and nginx: by itself, and only when it is named.

Without --smoke and --alone lograft runs beside Apache Kafka (W2n and W5n: NATS JetStream), well
over an hour for everything. What needs a peer or a client that is not here is left out. The results
are written to bench/results and docs/benchmarks.md if all sizes are as they are meant.`;

/** Values as their parsers have them. */
type Given = {
  readonly smoke: boolean;
  readonly full: boolean;
  readonly alone: boolean;
  readonly document: boolean;
  readonly workload: readonly string[];
  readonly rounds?: number;
  readonly seconds?: number;
  readonly dir?: string;
  readonly format: 'table' | 'json';
};

export type Options = {
  readonly isSmoke: boolean;
  readonly isAlone: boolean;
  readonly isJson: boolean;
  readonly isHttp: boolean;
  /** Nothing runs, only the document is written. */
  readonly isDocumentOnly: boolean;
  /** Whether the results are good enough to be kept: all sizes as they are meant to be. */
  readonly isKept: boolean;
  readonly workloads: readonly Workload[];
  readonly size: Size;
  /** Null: as many as the size says. */
  readonly rounds: number | null;
  readonly directory: string | undefined;
};

/** Throws CommanderError, or LograftError USAGE. */
export function readOptions(args: readonly string[]): Options {
  const command = commandLine().parse(args, { from: 'user' });
  const given = command.opts<Given>();
  if (given.smoke && given.full) throw usage('--smoke or --full, not both');
  const named = [...given.workload, ...command.args].map((name) => (name === 'W12' ? 'W2' : name));
  const isHttp = named.includes(HTTP);
  if (isHttp && new Set(named).size > 1) throw usage(`${HTTP} runs by itself`);
  if (isHttp && given.seconds !== undefined) throw usage(`${HTTP} has its own times`);
  const { rounds = null, seconds = null } = given;
  const size = sizeOf(given.smoke ? SMOKE : FULL, rounds, seconds);
  const isWhole =
    size.rounds >= FULL.rounds && named.every((name) => name === HTTP || IDS.includes(name));
  return {
    isSmoke: given.smoke,
    isAlone: given.alone || given.smoke,
    isJson: given.format === 'json',
    isHttp,
    isDocumentOnly: given.document,
    isKept: isWhole && !given.smoke && !given.alone && seconds === null,
    workloads: isHttp ? [] : workloadsOf(named),
    size,
    rounds,
    directory: given.dir,
  };
}

function commandLine(): Command {
  return newCommand('npm run bench --', 'Measures lograft beside its peers on this machine.')
    .argument('[ID...]', 'workloads; without one all but W10')
    .option('--smoke', 'small sizes, without Kafka: does everything work? (a minute)', false)
    .option('--full', 'the sizes that are meant (the default)', false)
    .option('--alone', 'lograft alone; nothing is written', false)
    .option('--workload <id>', 'the same as an ID; repeatable', collect, [])
    .option('--rounds <n>', 'of each workload on each system', wholeNumber('--rounds', 1))
    .option('--seconds <n>', 'measure, and settle, for so long', wholeNumber('--seconds', 1))
    .option('--dir <dir>', 'for the data (default: the folder for temporary files)')
    .addOption(new Option('--format <format>').choices(['table', 'json']).default('table'))
    .option('--document', 'runs nothing: writes docs/benchmarks.md from what is there', false)
    .addHelpText('after', ABOUT);
}

function sizeOf(base: Size, rounds: number | null, seconds: number | null): Size {
  const size = { ...base, rounds: rounds ?? base.rounds };
  if (seconds === null) return size;
  const measureMs = seconds * MS_PER_SECOND;
  const settleMs = Math.min(measureMs, size.settleMs);
  return { ...size, measureMs, sustainedMs: measureMs, settleMs, firstSettleMs: settleMs };
}

function workloadsOf(named: readonly string[]): readonly Workload[] {
  const isNamed = (wanted: string) => (found: Workload) =>
    found.id === wanted || found.key === wanted;
  const unknown = named.filter((wanted) => !WORKLOADS.some(isNamed(wanted)));
  if (unknown.length > 0) {
    throw usage(`no workload ${unknown.join(', ')}`, `there are ${[...IDS, HTTP].join(', ')}`);
  }
  if (named.length === 0) return WORKLOADS;
  return WORKLOADS.filter((workload) => named.some((wanted) => isNamed(wanted)(workload)));
}
