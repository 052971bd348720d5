/**
 * Small identity files, stored twice with a checksum as the last line. A corrupt file is repaired
 * from its copy. A file without a checksum was written by an older version or by hand, and is
 * returned unchecked.
 *
 *     name            <text># checksum 16 hex digits
 *     .name.copy      the same bytes, written first
 */
import { createHash } from 'node:crypto';
import { LograftError } from './errors.js';
import { readWhole, type SmallFileDisk, writeAtomically } from './small-file.js';

export type ChecksummedText = {
  readonly text: string;
  /** The file was corrupt and has been restored from its copy. */
  readonly isRepaired: boolean;
};

const LAST_LINE = /^# checksum ([0-9a-f]{16})\n$/m;

/** Durable when it returns. `text` ends with a line feed. */
export function writeChecksummedText<F>(
  disk: SmallFileDisk<F>,
  directory: string,
  name: string,
  text: string,
): void {
  const bytes = Buffer.from(`${text}# checksum ${checksumOf(text)}\n`);
  writeAtomically(disk, directory, copyOf(name), bytes);
  writeAtomically(disk, directory, name, bytes);
}

/** The file must exist. Throws CORRUPT if both it and its copy are corrupt. */
export function readChecksummedText<F>(
  disk: SmallFileDisk<F>,
  directory: string,
  name: string,
): ChecksummedText {
  const path = `${directory}/${name}`;
  const bytes = readWhole(disk, path);
  const own = checkedText(bytes);
  if (own !== null) return { text: own, isRepaired: false };
  const copy = `${directory}/${copyOf(name)}`;
  const kept = disk.fileSize(copy) > 0 ? readWhole(disk, copy) : null;
  const text = kept === null ? null : checkedText(kept);
  // The same length as the copy indicates a corrupt checksum line, not a manual edit.
  const hasLastLine = LAST_LINE.test(bytes.toString()) || bytes.length === kept?.length;
  if (!hasLastLine) return { text: bytes.toString(), isRepaired: false };
  if (kept === null || text === null) {
    throw new LograftError(
      'CORRUPT',
      `${path} is corrupt: its checksum does not match`,
      'restore it from a copy; if you changed it by hand, remove its last line',
    );
  }
  writeAtomically(disk, directory, name, kept);
  return { text, isRepaired: true };
}

/** The text before a valid checksum line; otherwise null. */
function checkedText(bytes: Buffer): string | null {
  const whole = bytes.toString();
  const match = LAST_LINE.exec(whole);
  const text = whole.slice(0, match?.index);
  return match !== null && checksumOf(text) === match[1] ? text : null;
}

function checksumOf(text: string): string {
  return createHash('sha256').update(text).digest('hex').slice(0, 16);
}

function copyOf(name: string): string {
  return `.${name}.copy`;
}
