/** Commander setup and error handling shared by the command-line programs of this repository. */
import { Command, CommanderError } from 'commander';
import { usage } from './options.js';
import { EXIT, errorText, exitCodeOf, type Format } from './output.js';

/** Creates a command that throws usage errors, for {@link exitWithError} to print. */
export function newCommand(name: string, description: string): Command {
  return new Command(name)
    .description(description)
    .configureOutput({ writeErr: () => undefined })
    .exitOverride();
}

/** Prints the error and exits with its exit code. `hint` is added to usage errors. */
export function exitWithError(error: unknown, format: Format, hint: string): never {
  if (error instanceof CommanderError && error.exitCode === 0) process.exit(EXIT.done);
  const shown = error instanceof CommanderError ? usageOf(error, hint) : error;
  process.stderr.write(`${errorText(shown, format)}\n`);
  process.exit(exitCodeOf(shown));
}

function usageOf(error: CommanderError, hint: string): Error {
  const message = error.message.replace(/^error: /, '').replace('(outputHelp)', 'missing command');
  return usage(message, hint);
}
