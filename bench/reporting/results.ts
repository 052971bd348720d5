/** Stores one result per workload in bench/results and regenerates the tables in the manual. */
import { readFileSync, readdirSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { type Result, formatResults } from './document.js';

const ROOT = fileURLToPath(new URL('../../../', import.meta.url));
const RESULTS = 'bench/results';
const DOCUMENT = 'docs/benchmarks.md';
const MARKER = '<!-- The rest of this page is generated from bench/results. -->';

/** Replaces the stored result, unless a system has no majority of valid runs. */
export function publish(name: string, result: Result, root = ROOT): void {
  if (!hasEnoughValidRuns(result)) {
    console.error(`${name} is not published: too few valid runs`);
    return;
  }
  writeFileSync(join(root, RESULTS, `${name}.json`), `${JSON.stringify(result, null, 2)}\n`);
  writeDocument(root);
}

export function writeDocument(root = ROOT): void {
  writeFileSync(join(root, DOCUMENT), makeDocument(root));
}

/** The current page with its tables regenerated. */
export function makeDocument(root = ROOT): string {
  const results = readdirSync(join(root, RESULTS))
    .filter((name) => name.endsWith('.json'))
    .sort()
    .map((name) => JSON.parse(readFileSync(join(root, RESULTS, name), 'utf8')) as Result);
  const [prose] = readFileSync(join(root, DOCUMENT), 'utf8').split(MARKER);
  return `${prose}${MARKER}\n\n${formatResults(results)}\n`;
}

function hasEnoughValidRuns(result: Result): boolean {
  return ('scenarios' in result ? result.scenarios : result.workloads).every(({ runs }) => {
    const margins = new Map<string, number>();
    for (const run of runs) {
      const system = 'side' in run ? run.side : run.system;
      margins.set(system, (margins.get(system) ?? 0) + (run.faults.length === 0 ? 1 : -1));
    }
    return [...margins.values()].every((margin) => margin > 0);
  });
}
