/** Java programs in the conformance tests, run with the benchmarks' tools. */
import { randomInt } from 'node:crypto';
import * as assert from 'uvu/assert';
import type { TestCluster } from '../support/cluster.js';
import { mustRun } from '../support/command.js';
import { testWith } from '../support/requires.js';
import { sleep } from '../support/wait-for.js';

export type JavaProcess = { call(command: string): Promise<string>; stop(): Promise<void> };
/** The lines that a scenario noted on a broker. */
export type Observations = (broker: string, scenario: string) => string[];
type Report = { readonly counts: Record<string, number>; readonly violations: readonly string[] };

// The bench is a TypeScript project of its own, which the tests do not compile against.
const java = (await import(new URL('../../bench/peers/java.js', import.meta.url).href)) as {
  missingJavaTools(): string | null;
  JavaProcess: new (args: readonly string[]) => JavaProcess;
};

export const JavaProcess = java.JavaProcess;
export const LIGHT_JVM = ['-Xmx512M', '-XX:+UseSerialGC', '-XX:TieredStopAtLevel=1'];
export const missingTools = java.missingJavaTools();
export const javaTest = testWith(missingTools);

/** Those of `all` that an environment variable lists, or all if it is not set. */
export function selectedBy(variable: string, all: readonly string[]): string[] {
  const wanted = process.env[variable]?.split(',') ?? all;
  return all.filter((name) => wanted.includes(name));
}

/** Runs a program that prints `BROKER TAB SCENARIO TAB observation` lines. */
export async function observe(args: readonly string[]): Promise<Observations> {
  const { stdout, stderr } = await mustRun('java', args, { timeoutMs: 400_000 });
  process.stderr.write(stderr);
  const rows = stdout.split('\n').map((line) => line.split('\t'));
  return (broker, scenario) =>
    rows.filter((row) => row[0] === broker && row[1] === scenario).map((row) => row[2] as string);
}

/** Kills random nodes under a program that answers `progress` and `finish`, then stops both. */
export async function killUnderLoad(cluster: TestCluster, args: string[], kills: number) {
  const load = new JavaProcess(args);
  try {
    await load.call('progress');
    for (let kill = 1; kill <= kills; kill++) {
      // Otherwise every kill would come right after a delivery.
      await sleep(randomInt(500));
      const nodeId = 1 + randomInt(cluster.nodeIds.length);
      await cluster.kill([nodeId]);
      // Every other time, the clients must fail over before the node returns.
      if (kill % 2 === 0) await load.call('progress');
      await cluster.startNode(nodeId);
      console.log(`kill ${kill} of node ${nodeId}: ${await load.call('progress')}`);
    }
    const { counts, violations } = JSON.parse(await load.call('finish')) as Report;
    console.log(JSON.stringify(counts));
    assert.equal(violations, []);
    for (const [name, count] of Object.entries(counts)) assert.ok(count > 0, name);
  } finally {
    await load.stop();
    await cluster.down();
  }
}
