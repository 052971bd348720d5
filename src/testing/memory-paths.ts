/** Cached path parsing and errno errors for the in-memory disk. */
import { FILE_NAME_BYTES_MAX } from '../log/checkpoint/folder-name.js';

export class PathNames {
  readonly #known = new Map<string, readonly string[]>();

  /** The components of the path. */
  namesOf(path: string): readonly string[] {
    let names = this.#known.get(path);
    if (names === undefined) {
      names = path.split('/').filter((name) => name !== '' && name !== '.');
      this.#known.set(path, names);
    }
    return names;
  }
}

export function nameOf(path: string): string {
  return path.slice(path.lastIndexOf('/') + 1);
}

/** The name of a new directory entry. Throws ENAMETOOLONG as a real file system does. */
export function newNameOf(path: string): string {
  const name = nameOf(path);
  if (Buffer.byteLength(name) > FILE_NAME_BYTES_MAX) throw errnoError('ENAMETOOLONG', path);
  return name;
}

export function errnoError(code: string, path: string): NodeJS.ErrnoException {
  const error: NodeJS.ErrnoException = new Error(`${code}: ${path}`);
  error.code = code;
  return error;
}
