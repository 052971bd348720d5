/** Creates a set of files: all of them or none, and never in place of an existing one. */
import {
  closeSync,
  fsyncSync,
  lstatSync,
  mkdirSync,
  openSync,
  rmSync,
  writeFileSync,
} from 'node:fs';
import { dirname } from 'node:path';
import { LograftError } from '../../base/errors.js';

export type NewFile = { readonly path: string; readonly text: string; readonly isSecret: boolean };

/** Throws CONFIG_INVALID if a file exists, and STORAGE_FAILED if one cannot be written. */
export function createFiles(files: readonly NewFile[]): void {
  const existing = files.find(({ path }) => lstatSync(path, { throwIfNoEntry: false }));
  if (existing !== undefined) {
    const message = `${existing.path} already exists, so nothing was written`;
    throw new LograftError('CONFIG_INVALID', message, 'choose another directory with --dir');
  }
  const created: string[] = [];
  for (const { path, text, isSecret } of files) {
    let fd = -1;
    try {
      mkdirSync(dirname(path), { recursive: true });
      fd = openSync(path, 'wx', isSecret ? 0o600 : 0o644);
      created.push(path);
      writeFileSync(fd, text);
      fsyncSync(fd);
    } catch (cause) {
      for (const each of created) rmSync(each);
      const message = `cannot create ${path}: ${(cause as NodeJS.ErrnoException).code}`;
      throw new LograftError('STORAGE_FAILED', message, 'no file was changed', { cause });
    } finally {
      if (fd >= 0) closeSync(fd);
    }
  }
}
