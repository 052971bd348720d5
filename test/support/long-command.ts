/**
 * The commands that run for minutes, in one form: `--help` lists what there is, and what cannot be
 * is said in a line that names it, with exit code 2, before anything is begun. Each exits with 1
 * if lograft contained an exception meanwhile.
 */
import type { Command } from 'commander';
import { exitWithError, newCommand } from '#src/cli/command-line.js';
import { usage } from '#src/cli/options.js';
import { failOnContainedErrors } from './contained-error-gate.js';

/** `npm run <script>`; options are added to it, then {@link optionsOf} reads them. */
export function longCommand(script: string, description: string): Command {
  failOnContainedErrors();
  return newCommand(`npm run ${script} --`, description).allowExcessArguments(false);
}

/** What was asked for; each value is as its option's parser has it. Ends the process on misuse. */
export function optionsOf<Options extends object>(command: Command, args = process.argv): Options {
  try {
    return command.parse(args).opts<Options>();
  } catch (error) {
    exitWithError(error, 'text', '--help lists what there is');
  }
}

/** Names of a list with commas; each must be known. */
export function namesOf(option: string, known: readonly string[]) {
  return (text: string): string[] => {
    const names = text.split(',');
    for (const name of names) {
      if (!known.includes(name)) {
        throw usage(`${option} ${name}: expected one of ${known.join(', ')}`);
      }
    }
    return names;
  };
}
