/**
 * Search-and-replace patches on the sources, applied in memory. Matching ignores whitespace,
 * comments and trailing commas, so reformatting does not break a patch.
 */
import { blankComments, listFiles, readText } from '../../tidy/source-tree.js';

export type Patch = {
  /** The folder to search. `find` must occur in it exactly once. */
  readonly in: string;
  readonly find: string;
  /** `$&` inserts the matched text. */
  readonly replace: string;
};

/** File contents by repository-relative path. */
export type Sources = ReadonlyMap<string, string>;

/** Reads the product and the simulator, without comments. */
export function readPatchableSources(): Sources {
  const paths = listFiles().filter((path) => /^(src|test\/sim)\/(?!mutants).*\.ts$/.test(path));
  return new Map(paths.map((path) => [path, blankComments(readText(path))]));
}

/** Returns the changed files. Throws unless every patch matches exactly once. */
export function applyPatches(sources: Sources, patches: readonly Patch[]): Sources {
  const changed = new Map<string, string>();
  for (const patch of patches) {
    const pattern = patternOf(patch.find);
    let matches = 0;
    for (const [path, original] of sources) {
      if (!path.startsWith(`${patch.in}/`)) continue;
      const text = changed.get(path) ?? original;
      const count = text.match(pattern)?.length ?? 0;
      if (count > 0) changed.set(path, text.replace(pattern, patch.replace));
      matches += count;
    }
    if (matches !== 1) {
      throw new Error(`expected 1 match in ${patch.in}, found ${matches}: ${patch.find}`);
    }
  }
  return changed;
}

function patternOf(code: string): RegExp {
  const tokens = (code.match(/\w+|\S/g) ?? []).map((token) => {
    if (/\w/.test(token)) return `\\b${token}\\b`;
    return ')]}'.includes(token) ? `(?:,\\s*)?\\${token}` : `\\${token}`;
  });
  return new RegExp(tokens.join('\\s*'), 'g');
}
