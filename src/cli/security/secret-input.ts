/** Reads a password or token from a file, standard input or the terminal. */
import { openSync } from 'node:fs';
import { createInterface } from 'node:readline';
import { isatty, ReadStream } from 'node:tty';
import { printable } from '../../base/printable.js';
import { readSecretFile, STDIN_PATH } from '../../config/secret-file.js';
import { resolveUserPath } from '../../config/user-path.js';
import { usage } from '../options.js';
import type { SecurityOptions } from './security-options.js';

/** The only line of the file that `option` names. Throws LograftError. */
export function readSecret(file: string, option: string, warn?: (text: string) => void): string {
  const isStdin = file === STDIN_PATH;
  if (isStdin && isatty(0)) {
    throw usage(
      `${option} -: the terminal would show the secret`,
      'pipe it in, or omit the option',
    );
  }
  const text = readSecretFile(isStdin ? file : resolveUserPath(process.cwd(), file), option, warn);
  if (text.includes('\n')) throw usage(`${option} ${file}: expected a single line`);
  return text;
}

/**
 * Asks without echo. It reads the terminal itself, because standard input may carry records.
 * @throws LograftError USAGE with `hint` if there is no terminal or nothing is entered
 */
export async function promptSecret(subject: string, hint: string): Promise<string> {
  const input = openTerminal();
  if (input === null) throw usage(`the ${subject} is missing`, hint);
  // Without an output stream, readline edits the line but shows nothing.
  const reader = createInterface({ input, terminal: true, historySize: 0 });
  process.stderr.write(`Enter the ${printable(subject)}: `);
  const secret = await new Promise<string>((resolve) => {
    reader.once('line', resolve);
    reader.once('close', () => resolve(''));
  });
  reader.close();
  input.destroy();
  process.stderr.write('\n');
  if (secret === '') throw usage(`no ${subject} was entered`, hint);
  return secret;
}

function openTerminal(): ReadStream | null {
  try {
    return process.stderr.isTTY ? new ReadStream(openSync('/dev/tty', 'r')) : null;
  } catch {
    // The process has no controlling terminal.
    return null;
  }
}

/** For commands that read their data from standard input. */
export function checkStdinIsFree(options: SecurityOptions): void {
  if ([options.saslPasswordFile, options.saslTokenFile].includes(STDIN_PATH)) {
    throw usage('standard input carries the records', 'pass the secret in a file or variable');
  }
}
