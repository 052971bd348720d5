/** Command line of `npm run bench`. */
import { type Command, Option } from 'commander';
import { newCommand } from '#src/cli/command-line.js';
import { collect, usage, wholeNumber } from '#src/cli/options.js';
import {
  COMPARISON,
  FULL,
  HEADLINE,
  SMOKE,
  type Size,
  type Workload,
} from './workloads/workload.js';
import { REQUEST_CPU } from './workloads/request-cpu.js';
import { HEADLINE_NAMES, WORKLOADS } from './workloads/workloads.js';

const HTTP = 'http';
const ALIASES = new Map([
  ['W10', HTTP],
  ['W12', 'W2'],
]);
const MS_PER_SECOND = 1e3;

const LISTED = [
  ...WORKLOADS,
  { name: HTTP, key: 'W10', title: 'HTTP beside node:http and nginx; runs by itself' },
];
const ABOUT = `
Workloads and their aliases (W2 selects every W2-*):
${LISTED.map(({ name, key, title }) => `  ${name.padEnd(25)}${key.padEnd(10)}${title}`).join('\n')}

Peers and clients that cannot be installed are skipped. Results are published to bench/results and
docs/benchmarks.md, except with --smoke, --alone, --against, --allow-busy, --seconds or fewer than
${FULL.rounds} rounds.`;

/** Options as parsed by commander. */
type Given = {
  readonly smoke: boolean;
  readonly full: boolean;
  readonly headline?: boolean;
  readonly allowBusy: boolean;
  readonly against?: string;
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
  /** Whether the results go to bench/results and docs/benchmarks.md. */
  readonly isPublished: boolean;
  readonly workloads: readonly Workload[];
  readonly size: Size;
  /** Null selects the default. */
  readonly rounds: number | null;
  /** Another checkout to use as the peer. */
  readonly against: string | undefined;
  readonly directory: string | undefined;
};

/** Throws CommanderError, or LograftError USAGE. */
export function readOptions(args: readonly string[]): Options {
  const command = commandLine().parse(args, { from: 'user' });
  const given = command.opts<Given>();
  if (given.smoke && given.full) throw usage('--smoke or --full, not both');
  const named = [...given.workload, ...command.args].map((name) => ALIASES.get(name) ?? name);
  const isHttp = named.includes(HTTP);
  if (isHttp && new Set(named).size > 1) throw usage(`${HTTP} runs by itself`);
  if (isHttp && given.seconds !== undefined) throw usage(`${HTTP} does not support --seconds`);
  const { rounds = null, against } = given;
  if (isHttp && (given.headline || against !== undefined)) throw usage(`${HTTP} runs by itself`);
  const size = sizeOf(given);
  const isTrial = given.alone || against !== undefined || given.seconds !== undefined;
  return {
    isSmoke: given.smoke,
    isAlone: given.alone || given.smoke,
    isJson: given.format === 'json',
    isHttp,
    isDocumentOnly: given.document,
    isPublished: !isTrial && size.isIdleRequired && size.rounds >= FULL.rounds,
    workloads: isHttp ? [] : selectWorkloads(given, named),
    against,
    size,
    rounds,
    directory: given.dir,
  };
}

function commandLine(): Command {
  return newCommand('npm run bench --', 'Measures lograft beside its peers on this machine.')
    .argument('[workload...]', 'names or aliases (default: all except http)')
    .option('--smoke', 'check that the workloads run: tiny sizes, no Kafka', false)
    .option('--full', 'full sizes (the default)', false)
    .addOption(
      new Option('--headline', 'four produce workloads in 8 to 20 minutes').conflicts('full'),
    )
    .addOption(
      new Option(
        '--against <checkout>',
        'compare CPU per request with another built checkout',
      ).conflicts(['headline', 'alone']),
    )
    .option('--allow-busy', 'measure even if the machine is busy', false)
    .option('--alone', 'run without a peer', false)
    .option('--workload <name>', 'same as the argument; repeatable', collect, [])
    .option('--rounds <n>', 'runs per workload and system', wholeNumber('--rounds', 1))
    .option('--seconds <n>', 'length of runs and warm-up', wholeNumber('--seconds', 1))
    .option('--dir <dir>', 'data directory (default: a temporary one)')
    .addOption(new Option('--format <format>').choices(['table', 'json']).default('table'))
    .option('--document', 'only regenerate docs/benchmarks.md from bench/results', false)
    .addHelpText('after', ABOUT);
}

function baseSizeOf({ smoke, full, headline, against }: Given): Size {
  if (smoke) return SMOKE;
  if (headline) return HEADLINE;
  return against === undefined || full ? FULL : COMPARISON;
}

function sizeOf(given: Given): Size {
  const base = baseSizeOf(given);
  const isIdleRequired = base.isIdleRequired && !given.allowBusy;
  const size = { ...base, isIdleRequired, rounds: given.rounds ?? base.rounds };
  if (given.seconds === undefined) return size;
  const measureMs = given.seconds * MS_PER_SECOND;
  const timed = { ...size, measureMs, sustainedMs: measureMs };
  const plan = size.warmUpPlan;
  if (plan === null) return timed;
  if ('fixedMs' in plan) return { ...timed, warmUpPlan: { fixedMs: measureMs } };
  const limits = { minMs: measureMs, maxMs: measureMs };
  const sliceMs = Math.min(plan.sliceMs, measureMs);
  return { ...timed, warmUpPlan: { sliceMs, coldJvm: limits, jvm: limits, other: limits } };
}

function selectWorkloads(
  { headline, against }: Given,
  named: readonly string[],
): readonly Workload[] {
  if (against !== undefined) {
    const selected =
      named.length > 0 ? workloadsOf(named, [...WORKLOADS, ...REQUEST_CPU]) : REQUEST_CPU;
    return selected.map((workload) => ({ ...workload, beside: 'baseline', isAlone: false }));
  }
  if (named.length > 0) return workloadsOf(named);
  return headline ? HEADLINE_NAMES.flatMap((name) => workloadsOf([name])) : WORKLOADS;
}

function workloadsOf(named: readonly string[], known = WORKLOADS): readonly Workload[] {
  const isNamed = (wanted: string) => (found: Workload) =>
    found.name === wanted || found.id === wanted || found.key === wanted;
  const unknown = named.filter((wanted) => !known.some(isNamed(wanted)));
  if (unknown.length > 0) {
    throw usage(`no workload ${unknown.join(', ')}`, '--help lists the workloads');
  }
  return known.filter((workload) => named.some((wanted) => isNamed(wanted)(workload)));
}
