/**
 * Fails a run in which lograft contained an unexpected exception, in any process or worker thread
 * that descends from it. NODE_OPTIONS preloads a hook that appends each one to a report file.
 *
 * A test that causes such an exception on purpose puts "injected by a test" into its message.
 */
import { chmodSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { createRequire } from 'node:module';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import type { ContainedError } from '#src/observability/contained-errors.js';

export const REPORT_VARIABLE = 'TEST_CONTAINED_ERRORS';
/** Found from the package's root, because a mutant bundles this module into another folder. */
export const HOOK_FILE = fileURLToPath(
  new URL('test/support/contained-error-hook.cjs', import.meta.resolve('lograft/package.json')),
);
const PRELOAD = `--require ${JSON.stringify(HOOK_FILE)}`;

/** Creates an empty report file. Returns the variables that make a process report to it. */
export function createGate(file: string): Record<string, string> {
  writeFileSync(file, '');
  // Some tests run brokers as another user.
  chmodSync(file, 0o666);
  const options = process.env['NODE_OPTIONS'] ?? '';
  return {
    NODE_OPTIONS: options.includes(PRELOAD) ? options : `${options} ${PRELOAD}`.trim(),
    [REPORT_VARIABLE]: file,
  };
}

/** This run's variables, for a process that does not inherit the environment. */
export function gateEnvironment(): Record<string, string> {
  const file = process.env[REPORT_VARIABLE];
  return file === undefined ? {} : { NODE_OPTIONS: PRELOAD, [REPORT_VARIABLE]: file };
}

/** The distinct exceptions reported so far, each as a one-line summary followed by its stack. */
export function containedErrors(file = process.env[REPORT_VARIABLE]): string[] {
  if (file === undefined) return [];
  const lines = new Set(readFileSync(file, 'utf8').split('\n').slice(0, -1));
  return [...lines].map((line) => {
    const { domain, stack } = JSON.parse(line) as ContainedError;
    return `contained an exception (${domain}): ${stack}`;
  });
}

/** For a thread that began without the preload. */
export function reportFromThisThread(): void {
  createRequire(import.meta.url)(HOOK_FILE);
}

/** The gate for a command outside the test runner. Nested commands share the outer report. */
export function failOnContainedErrors(): void {
  const isNested = process.env[REPORT_VARIABLE] !== undefined;
  const folder = isNested ? null : mkdtempSync(join(tmpdir(), 'lograft-gate-'));
  if (folder !== null) Object.assign(process.env, createGate(join(folder, 'report')));
  reportFromThisThread();
  process.once('exit', () => {
    for (const error of containedErrors()) {
      process.stderr.write(`FAILED ${error}\n`);
      process.exitCode ||= 1;
    }
    if (folder !== null) rmSync(folder, { recursive: true, force: true });
  });
}
