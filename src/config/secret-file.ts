/**
 * Reads passwords, keys and certificates as editors and shells write them: in UTF-8 or UTF-16, with
 * or without a byte order mark, and with any line ending. Errors never quote the content.
 */
import { closeSync, fstatSync, openSync, readSync } from 'node:fs';
import { LograftError } from '../base/errors.js';
import { detectEncoding } from '../base/text-encoding.js';

/** Enough for a bundle of all public certificate authorities. */
const FILE_BYTES_MAX = 1024 * 1024;
const READABLE_BY_OTHERS = 0o004;
/** Paths from cluster.yml are absolute, so only a command-line option can name this. */
export const STDIN_PATH = '-';

/**
 * Returns the text with LF line endings and no trailing newline or blank lines. `what` names the
 * key or flag in messages. `warn` reports a world-readable file, and spaces around a secret.
 * @throws LograftError CONFIG_INVALID if the file is unreadable, empty, too large or not text
 */
export function readSecretFile(
  path: string,
  what: string,
  warn?: (message: string) => void,
): string {
  const invalid = (problem: string, hint: string) =>
    new LograftError('CONFIG_INVALID', `${what}: ${path} ${problem}`, hint);
  let file: ReturnType<typeof readBounded>;
  try {
    file = readBounded(path);
  } catch (error) {
    const { code } = error as NodeJS.ErrnoException;
    throw invalid(`cannot be read (${code})`, 'check the path, and that this user may read it');
  }
  if (file.bytes.length > FILE_BYTES_MAX) throw invalid('is larger than 1 MiB', 'check the path');
  const text = decode(file.bytes);
  if (text === null) {
    throw invalid('is not UTF-8 or UTF-16 text', 'save it as UTF-8; binary data needs base64');
  }
  if (text.trim() === '') throw invalid('is empty', 'check the command that wrote it');
  if (file.isPublic) warn?.(`${what}: every user can read ${path}; restrict it with chmod 600`);
  const lines = text.split(/\r\n?|\n/);
  while (lines.at(-1)?.trim() === '') lines.pop();
  // On Windows, `echo secret > file` writes the space too.
  if (lines.length === 1 && lines[0] !== text.trim()) {
    warn?.(`${what}: ${path} starts or ends with a space, which is part of the secret`);
  }
  return lines.join('\n');
}

/** Does not rely on the size, which pipes and devices lack. */
function readBounded(path: string): { bytes: Buffer; isPublic: boolean } {
  const fd = path === STDIN_PATH ? 0 : openSync(path, 'r');
  try {
    const stats = fstatSync(fd);
    const bytes = Buffer.alloc(FILE_BYTES_MAX + 1);
    let length = 0;
    for (let count = -1; count !== 0 && length < bytes.length; length += count) {
      count = readSync(fd, bytes, length, bytes.length - length, null);
    }
    const isPublic = stats.isFile() && (stats.mode & READABLE_BY_OTHERS) !== 0;
    return { bytes: bytes.subarray(0, length), isPublic };
  } finally {
    if (path !== STDIN_PATH) closeSync(fd);
  }
}

/** Strict, because replacement characters would make different secrets equal. */
function decode(bytes: Buffer): string | null {
  try {
    const text = new TextDecoder(detectEncoding(bytes)?.encoding, { fatal: true }).decode(bytes);
    return text.includes('\0') ? null : text;
  } catch {
    return null;
  }
}
