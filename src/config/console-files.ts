/** Reads the built files of the web console, which ship in the package. */
import { readdirSync, readFileSync } from 'node:fs';

/** By file name. */
export function readConsoleFiles(): Map<string, Buffer> {
  const folder = new URL('../../dist/bundle/console/', import.meta.url);
  return new Map(readdirSync(folder).map((name) => [name, readFileSync(new URL(name, folder))]));
}
