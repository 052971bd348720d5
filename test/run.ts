/**
 * The test runner: every file of one tier in a process of its own.
 *
 * Its promise is that green means tested. uvu ends with exit code 0 when a file forgets `.run()`,
 * when a hook throws and when nothing matches; so a file passes only if it exits 0 in time, says
 * that all of at least one test passed, names the reason of each skip, leaves no process behind,
 * and lograft contained no exception meanwhile. The last line is `N passed, N failed`.
 *
 *     npm test [-- WORD …]              *.test.js, or only those whose path contains a word
 *     npm run integration [-- WORD …]   the same for *.integration.js
 *     npm run conformance [-- WORD …]   the same for *.conformance.js
 *
 * With TEST_ECHO=1, the files' output is also shown as it comes, which suits the long runs.
 *
 * Files that start real nodes or a browser mostly wait, the others mostly compute. So two lanes
 * take those first, never more than two of them run at once, and a third lane with the others keeps
 * two processors busy. Files that ask for the longest time limits come first: a long one that began
 * last would run alone. Conformance files run one at a time, because their JVMs starve each other.
 */
import { mkdtempSync, readFileSync, readdirSync, rmSync, statSync } from 'node:fs';
import { availableParallelism, tmpdir } from 'node:os';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { type FileResult, TestFile } from './support/test-file.js';

const TEST_ROOT = fileURLToPath(new URL('.', import.meta.url));
const SLOWEST_SHOWN = 8;
const SLOWER_TIERS = ['integration', 'conformance'] as const;
const HEAVY_IMPORT =
  /from ['"][./]+(support\/(either-)?cluster|browser|installed-copy|jvm|scenarios)\.js/;

/** Also the suffix of the tier's files. */
type Tier = 'test' | (typeof SLOWER_TIERS)[number];
/** Runs one file at a time, from the first of its queues that is not empty. Lanes share queues. */
type Lane = readonly TestFile[][];

async function main(args: readonly string[]): Promise<number> {
  const tier = SLOWER_TIERS.find((name) => args[0] === `--${name}`) ?? 'test';
  const words = tier === 'test' ? args : args.slice(1);
  const paths = listTests(tier).filter(
    (path) => words.length === 0 || words.some((word) => path.includes(word)),
  );
  if (paths.length === 0) {
    console.log(`no test file matches ${words.join(', ')}\n0 passed, 1 failed`);
    return 1;
  }
  if (isBundleStale()) {
    console.log('the program is older than its modules: npm run build\n0 passed, 1 failed');
    return 1;
  }
  // Source maps add a third to the time that a file takes to load, so the full run omits them.
  const nodeFlags = words.length === 0 ? [] : ['--enable-source-maps'];
  const scratch = mkdtempSync(join(tmpdir(), 'lograft-test-'));
  const files = paths
    .map((path) => new TestFile(TEST_ROOT, path, scratch))
    .sort((a, b) => b.limitSeconds - a.limitSeconds);
  for (const signal of ['SIGINT', 'SIGTERM', 'SIGHUP'] as const) {
    process.once(signal, () => {
      for (const file of files) file.killEverything();
      rmSync(scratch, { recursive: true, force: true, maxRetries: 3 });
      process.exit(130);
    });
  }
  const startMs = performance.now();
  const results = await runAll(tier === 'conformance' ? [[files]] : lanesOf(files), nodeFlags);
  return summarise(results, leftOver(scratch), performance.now() - startMs);
}

/** Whoever calls the compiler alone would test commands and nodes that he has changed since. */
function isBundleStale(): boolean {
  const dist = join(TEST_ROOT, '..');
  const isModule = (path: string): boolean =>
    path.endsWith('.js') && !/^(test|bench|bundle)[\\/]/.test(path);
  const bundledMs = statSync(join(dist, 'bundle/main.js')).mtimeMs;
  return readdirSync(dist, { recursive: true, encoding: 'utf8' })
    .filter(isModule)
    .some((path) => statSync(join(dist, path)).mtimeMs > bundledMs);
}

/** Removes the tests' folder; what cannot be removed (a mount, say) was left behind by a test. */
function leftOver(scratch: string): string | null {
  try {
    rmSync(scratch, { recursive: true, force: true, maxRetries: 3 });
    return null;
  } catch (error) {
    return `a test left something behind: ${(error as Error).message}`;
  }
}

function listTests(tier: Tier): string[] {
  const paths = readdirSync(TEST_ROOT, { recursive: true, encoding: 'utf8' });
  return paths.filter((path) => path.endsWith(`.${tier}.js`)).sort();
}

function lanesOf(files: readonly TestFile[]): Lane[] {
  const isHeavy = ({ path }: TestFile): boolean =>
    HEAVY_IMPORT.test(readFileSync(join(TEST_ROOT, path), 'utf8'));
  const heavy = files.filter(isHeavy);
  const light = files.filter((file) => !heavy.includes(file));
  const more = Array.from({ length: Math.max(1, availableParallelism() - 2) }, () => [light]);
  return [[heavy, light], [heavy, light], ...more];
}

async function runAll(lanes: readonly Lane[], nodeFlags: readonly string[]): Promise<FileResult[]> {
  const results: FileResult[] = [];
  const runLane = async (queues: Lane): Promise<void> => {
    for (;;) {
      const file = queues.find((queue) => queue.length > 0)?.shift();
      if (file === undefined) return;
      const result = await file.run(nodeFlags);
      report(result);
      results.push(result);
    }
  };
  await Promise.all(lanes.map(runLane));
  return results;
}

function report(result: FileResult): void {
  const verdict = result.faults.length === 0 ? 'ok  ' : 'FAIL';
  const seconds = (result.elapsedMs / 1000).toFixed(1).padStart(6);
  const skipped = result.skips.length === 0 ? '' : `, ${result.skips.length} skipped`;
  console.log(`${verdict} ${seconds} s  ${result.path}  ${result.passed}${skipped}`);
  if (result.faults.length === 0) return;
  console.log(`${result.output.trimEnd()}\n`);
  for (const fault of result.faults) console.log(`     ${result.path}: ${fault}`);
}

function summarise(
  results: readonly FileResult[],
  leftBehind: string | null,
  elapsedMs: number,
): number {
  const passed = sum(results.map((result) => result.passed));
  const failed = sum(results.map((result) => result.failed)) + (leftBehind === null ? 0 : 1);
  const skips = results.flatMap((result) => result.skips.map((skip) => `${result.path}: ${skip}`));
  const slowest = [...results].sort((a, b) => b.elapsedMs - a.elapsedMs).slice(0, SLOWEST_SHOWN);
  console.log(`\n${results.length} files in ${(elapsedMs / 1000).toFixed(1)} s; slowest:`);
  for (const { path, elapsedMs: ms } of slowest) {
    console.log(`  ${(ms / 1000).toFixed(1).padStart(6)} s  ${path}`);
  }
  for (const skip of skips) console.log(`skipped ${skip}`);
  const broken = results.filter((result) => result.faults.length > 0);
  for (const result of broken) console.log(`FAILED ${result.path}: ${result.faults.join('; ')}`);
  if (leftBehind !== null) console.log(`FAILED ${leftBehind}`);
  if (skips.length > 0) console.log(`${skips.length} skipped`);
  console.log(`${passed} passed, ${failed} failed`);
  return failed === 0 ? 0 : 1;
}

function sum(numbers: readonly number[]): number {
  return numbers.reduce((total, n) => total + n, 0);
}

process.exitCode = await main(process.argv.slice(2));
