/**
 * `npm run mutants`: runs every mutant and prints what killed it. Exits with 1 if one survives or
 * cannot be built. To trace one afterwards: `node dist/mutants/NAME.mjs --seed N --runs 1 --trace`.
 */
import { Option } from 'commander';
import { wholeNumber } from '#src/cli/options.js';
import { longCommand, namesOf, optionsOf } from '../../support/long-command.js';
import { tuneV8 } from '../v8-tuning.js';
import { MUTANTS } from './catalog.js';
import { type Kill, killMutant, type Search } from './kill.js';

type Options = Search & { readonly only?: readonly string[]; readonly format: 'text' | 'json' };
type Result = { readonly name: string; readonly kill: Kill | null; readonly error?: string };

const NAMES = MUTANTS.map(({ name }) => name);
const NAME_WIDTH = Math.max(...NAMES.map(({ length }) => length));

const options: Options = optionsOf(
  longCommand('mutants', 'Patches in one bug at a time and checks that the tests detect it.')
    .option('--seed <s>', 'first seed (default: the recorded one)', wholeNumber('--seed', 0))
    .option('--seeds <n>', 'seed limit per mutant', wholeNumber('--seeds', 1), 20_000)
    .option('--seconds <n>', 'time limit per mutant', wholeNumber('--seconds', 1), 600)
    .option('--only <names>', 'comma-separated mutants to run', namesOf('--only', NAMES))
    .addOption(new Option('--format <format>').choices(['text', 'json']).default('text')),
);

tuneV8();
const results: Result[] = [];
for (const mutant of MUTANTS) {
  const { name } = mutant;
  if (options.only?.includes(name) === false) continue;
  const result = await killMutant(mutant, options).then(
    (kill) => ({ name, kill }),
    (error: Error) => ({ name, kill: null, error: error.message }),
  );
  results.push(result);
  if (options.format === 'text') console.log(`${name.padEnd(NAME_WIDTH)}  ${describe(result)}`);
}

const survivors = results.filter(({ kill }) => kill === null).length;
if (options.format === 'json') console.log(JSON.stringify({ survivors, mutants: results }));
else console.log(`${results.length - survivors} of ${results.length} killed`);
if (survivors > 0) process.exitCode = 1;

function describe({ kill, error }: Result): string {
  if (kill === null) return error === undefined ? 'SURVIVED' : `ERROR ${error}`;
  return `${kill.seed === null ? 'test' : `seed ${kill.seed}`}: ${kill.message}`;
}
