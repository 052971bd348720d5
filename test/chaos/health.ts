/**
 * What the nodes report about themselves once a fault is over: `doctor`, contained errors, and
 * coordinators that cannot load. The logs also cover processes that were killed since.
 */
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import type { Diagnosis } from '#src/cli/cluster/diagnosis.js';
import type { TestCluster } from '../support/cluster.js';
import { Exposition } from '../support/exposition.js';
import { sleep } from '../support/wait-for.js';
import { httpUrls } from './workloads/queues/http-calls.js';

/** Replicas may need this long to catch up. */
const RECOVERY_MS_MAX = 60_000;
const DOCTOR_EVERY_MS = 1_000;
const FAILURE = /"msg":"(unexpected error was contained|[^"]* cannot load")/;

export async function healthProblems(cluster: TestCluster): Promise<string[]> {
  const problems = await doctorProblems(cluster);
  for (const [index, url] of httpUrls(cluster).entries()) {
    const node = index + 1;
    const log = readFileSync(join(cluster.dataDir, `node-${node}/lograft.log`), 'utf8');
    const metrics = await (await fetch(`${url}/metrics`)).text();
    problems.push(...nodeProblems(log, metrics).map((problem) => `node ${node}: ${problem}`));
  }
  return problems;
}

export function nodeProblems(log: string, metrics: string): string[] {
  const count = new Exposition(metrics).sum('lograft_contained_errors_total');
  const lines = log.split('\n').filter((line) => FAILURE.test(line));
  // A failure that repeats differs only in its time.
  const distinct = new Set(lines.map((line) => line.replace(/"time":"[^"]*",/, '')));
  return [...distinct, ...(count > 0 ? [`${count} contained errors`] : [])];
}

async function doctorProblems(cluster: TestCluster): Promise<string[]> {
  const endMs = performance.now() + RECOVERY_MS_MAX;
  for (; ; await sleep(DOCTOR_EVERY_MS)) {
    const { status, stdout } = await cluster.run(['doctor', '--no-backlogs', '--format', 'json']);
    if (status === 0) return [];
    if (performance.now() < endMs) continue;
    const { problems = [] } = JSON.parse(stdout || '{}') as Partial<Diagnosis>;
    const texts = problems.map(({ node, what }) => `node ${node ?? '-'}: ${what}`);
    return [`doctor exits with ${status}: ${texts.join('; ')}`];
  }
}
