/**
 * Runs a mutant until a check fails. The failure counts only if the unpatched code passes the same
 * seed or test, and if it is not merely a patch that uses an outdated name.
 */
import { spawnSync } from 'node:child_process';
import { type AnyPlan, planOf, run } from '../scenario.js';
import { buildMutant, type KillingSeed, type Mutant } from './mutant.js';
import { REPORT_VARIABLE } from '../../support/contained-error-gate.js';

export type Kill = {
  /** Null if a test file killed the mutant. */
  readonly seed: number | null;
  readonly message: string;
};

export type Search = {
  /** Overrides the recorded seed. */
  readonly seed?: number;
  readonly seeds: number;
  readonly seconds: number;
};

type SimFailure = {
  readonly seed: number;
  readonly invariant: string;
  readonly message: string;
  readonly plan: AnyPlan | null;
};

/** Patches are not type-checked, so an outdated name shows up only at run time. */
const BROKEN_PATCH = /is not (defined|a function|iterable)|properties of undefined/;

/** Returns null if the mutant survived. */
export async function killMutant(mutant: Mutant, search: Search): Promise<Kill | null> {
  const { killedBy } = mutant;
  const kill =
    'test' in killedBy
      ? await killByTest(mutant, search.seconds)
      : await killBySeed(await buildMutant(mutant), killedBy, search);
  if (kill !== null && BROKEN_PATCH.test(kill.message)) {
    throw new Error(`the patch is broken: ${kill.message}`);
  }
  return kill;
}

/** Runs a mutated simulator. Returns null if nothing failed within the time limit. */
export function findFailure(
  program: string,
  args: readonly string[],
  seconds: number,
): SimFailure | null {
  const { stdout, stderr, error } = runNode([program, '--format=json', ...args], seconds);
  if ((error as NodeJS.ErrnoException | undefined)?.code === 'ETIMEDOUT') return null;
  if (!stdout) throw new Error(`the simulator crashed: ${error?.message ?? stderr}`);
  return (JSON.parse(stdout) as { failed: SimFailure | null }).failed;
}

async function killBySeed(
  program: string,
  { seed, profile }: KillingSeed,
  search: Search,
): Promise<Kill | null> {
  const args = [`--seed=${search.seed ?? seed}`, `--runs=${search.seeds}`, '--no-shrink'];
  if (profile !== undefined) args.push(`--profile=${profile}`);
  const failure = findFailure(program, args, search.seconds);
  if (failure === null) return null;
  const { violation } = await run(planOf(failure.seed, profile));
  if (violation !== null) {
    throw new Error(`seed ${failure.seed} also fails without the patch: ${violation.message}`);
  }
  return { seed: failure.seed, message: failure.message.split('\n')[0] as string };
}

async function killByTest(mutant: Mutant, seconds: number): Promise<Kill | null> {
  const original = runNode([await buildMutant({ ...mutant, patches: [] })], seconds);
  if (original.status !== 0) {
    throw new Error(`the test also fails without the patch: ${original.stdout}${original.stderr}`);
  }
  const { status, stdout, stderr } = runNode([await buildMutant(mutant)], seconds);
  if (status === 0) return null;
  const failure = /FAIL\s+(.*)\s+(.*)/.exec(stdout);
  if (failure === null) throw new Error(`the test crashed: ${stderr}`);
  return { seed: null, message: `${failure[1]}: ${failure[2]}` };
}

function runNode(args: readonly string[], seconds: number) {
  // An exception that a mutant causes must not fail the run that looks for it.
  const env = { ...process.env, FORCE_COLOR: '0', [REPORT_VARIABLE]: undefined };
  return spawnSync(process.execPath, args, { encoding: 'utf8', env, timeout: seconds * 1000 });
}
