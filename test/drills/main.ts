/**
 * `npm run drill -- NAME`: what an operator does to a cluster under load, at full size. stdout gets
 * one JSON document, stderr the story; exit code 0 only when every goal of the drill was met.
 */
import { wholeNumber } from '#src/cli/options.js';
import { containedErrors } from '../support/contained-error-gate.js';
import { longCommand, optionsOf } from '../support/long-command.js';
import { missingCommand } from '../support/requires.js';
import type { DrillResult, Log } from './drill.js';
import { missingLoad } from './load.js';
import { replaceNode } from './replace.js';
import { missingForRestarts, restartAll } from './restarts.js';
import { soak } from './soak.js';

type Chosen = { readonly missing: string | null; run(log: Log): Promise<DrillResult> };

let chosen: Chosen | null = null;
const command = longCommand(
  'drill',
  'What operators do to a cluster, under load and at full size.',
);
command
  .command('replace')
  .description('a node loses its disk and is let in again')
  .option('--gigabytes <n>', 'that it held', wholeNumber('--gigabytes', 1), 10)
  .action(({ gigabytes }: { gigabytes: number }) => {
    chosen = { missing: missingLoad(), run: (log) => replaceNode(gigabytes, log) };
  });
command
  .command('restarts')
  .description('all nodes are restarted, one by one, under three kinds of clients')
  .option('--times <n>', 'how often', wholeNumber('--times', 1), 20)
  .action(({ times }: { times: number }) => {
    chosen = { missing: missingForRestarts(), run: (log) => restartAll(times, log) };
  });
command
  .command('soak')
  .description('hours of load, every minute a node is killed')
  .option('--minutes <n>', 'how long', wholeNumber('--minutes', 1), 120)
  .action(({ minutes }: { minutes: number }) => {
    const missing = missingLoad() ?? missingCommand('kcat', 'apt-get install kcat');
    chosen = { missing, run: (log) => soak(minutes, log) };
  });

optionsOf(command);
const { missing, run } = chosen as unknown as Chosen;
if (missing !== null) {
  process.stderr.write(`can not run here: ${missing}\n`);
  process.exit(1);
}
const startMs = performance.now();
const { failures, seen } = await run((line) => {
  const seconds = Math.round((performance.now() - startMs) / 1_000);
  process.stderr.write(`${seconds} s  ${line}\n`);
});
for (const failure of failures) process.stderr.write(`FAILED ${failure}\n`);
const all = [...failures, ...containedErrors()];
const result = { ...seen, failures: all, ok: all.length === 0 };
process.stdout.write(`${JSON.stringify(result)}\n`);
process.exitCode = result.ok ? 0 : 1;
