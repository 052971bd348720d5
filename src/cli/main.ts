#!/usr/bin/env node
/** Entry point of the CLI: runs one command and turns its errors into exit codes. */
import { exitWithError } from './command-line.js';
import { program } from './command-tree.js';
import { EXIT, type Format, Output } from './output.js';

await main(process.argv.slice(2));

async function main(args: readonly string[]): Promise<void> {
  // Exit silently when the reader closes the pipe, as `| head` does.
  process.stdout.on('error', (error: NodeJS.ErrnoException) => {
    if (error.code === 'EPIPE') process.exit(EXIT.done);
    new Output(format).error(error);
    process.exit(EXIT.failed);
  });
  // Errors from option parsing must honour the format too.
  const format: Format = /(^| )--format[ =]json( |$)/i.test(args.join(' ')) ? 'json' : 'text';
  try {
    await program.parseAsync(args as string[], { from: 'user' });
    // Flush first: writes to a pipe or socket may still be pending.
    process.stdout.write('', () => process.exit());
  } catch (error) {
    exitWithError(error, format, 'see `lograft --help` or `lograft COMMAND --help`');
  }
}
