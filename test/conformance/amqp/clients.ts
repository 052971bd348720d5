/** The AMQP clients of other platforms, which are installed into the cache on first use. */
import { join } from 'node:path';
import { AMQP_CLIENTS } from '../../support/clients.js';
import { mustRun } from '../../support/command.js';
import { missingCommand, testWith } from '../../support/requires.js';
import { REPOSITORY } from '../../tidy/source-tree.js';

export const APPS = join(REPOSITORY, 'test/conformance/amqp/apps');

const INSTALLERS = { go: 'go', python: 'pip3', nestjs: 'npm', spring: 'mvn' };

/** A test that gets the folder of the platform's clients, or is skipped without their installer. */
export function clientTest(
  platform: keyof typeof INSTALLERS,
  name: string,
  handler: (home: string) => Promise<void>,
): void {
  const test = testWith(missingCommand(INSTALLERS[platform], 'it fetches the client'), 'tool');
  test(name, async () => {
    const script = join(REPOSITORY, '.ci/fetch-amqp-client');
    await mustRun(script, [platform, AMQP_CLIENTS], { timeoutMs: 400_000 });
    await handler(join(AMQP_CLIENTS, platform));
  });
}

/** Runs a program of `apps/`, which prints what it observed as JSON on its last line. */
export async function runApp(command: string, args: string[], variables = {}): Promise<unknown> {
  const env = { ...process.env, PYTHONDONTWRITEBYTECODE: '1', ...variables };
  const { stdout } = await mustRun(command, args, { env, cwd: APPS, timeoutMs: 240_000 });
  return JSON.parse(stdout.trim().split('\n').at(-1) ?? '');
}
