/** Java programs in the conformance tests, run with the benchmarks' tools. */
import { mustRun } from '../support/command.js';
import { testWith } from '../support/requires.js';

export type JavaProcess = { call(command: string): Promise<string>; stop(): Promise<void> };
/** The lines that a scenario noted on a broker. */
export type Observations = (broker: string, scenario: string) => string[];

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
