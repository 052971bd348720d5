/**
 * Builds a mutant: a bundle of the simulator, or of one test file, with a bug patched in. The
 * sources on disk and the product's bundle never contain the bug.
 */
import { join } from 'node:path';
import { build, type Plugin } from 'esbuild';
import { REPOSITORY, resolveImport } from '../../tidy/source-tree.js';
import type { AnyProfile } from '../scenario.js';
import { applyPatches, type Patch, readPatchableSources } from './patch.js';

/** A seed known to expose the bug. If the plans change, the search continues from it. */
export type KillingSeed = { readonly seed: number; readonly profile?: AnyProfile };

export type Mutant = {
  readonly name: string;
  /** A test file kills the bugs that random plans rarely reach. */
  readonly killedBy: KillingSeed | { readonly test: string };
  /** Part of `npm run integration`. Only for bugs that many seeds expose. */
  readonly isQuick?: boolean;
  readonly patches: readonly Patch[];
};

export const SOURCES = readPatchableSources();

/** Returns the path of the program. A mutated simulator takes the options of `npm run sim`. */
export async function buildMutant({ name, killedBy, patches }: Mutant): Promise<string> {
  // Two levels below the root, because the addon is located relative to the importing module.
  const outfile = join(REPOSITORY, 'dist/mutants', `${name}.mjs`);
  await build({
    absWorkingDir: REPOSITORY,
    entryPoints: [`./${'test' in killedBy ? killedBy.test : 'test/sim/main.ts'}`],
    outfile,
    bundle: true,
    packages: 'external',
    platform: 'node',
    format: 'esm',
    logLevel: 'silent',
    plugins: [patchPlugin(patches)],
  });
  return outfile;
}

function patchPlugin(patches: readonly Patch[]): Plugin {
  const patched = applyPatches(SOURCES, patches);
  return {
    name: 'patch',
    setup(bundler) {
      // package.json maps these imports to compiled files.
      bundler.onResolve({ filter: /^#src\// }, ({ importer, path }) => ({
        path: join(REPOSITORY, resolveImport(importer, path) as string),
      }));
      // It locates its hook relative to itself.
      bundler.onResolve({ filter: /\/contained-error-gate\.js$/ }, () => ({
        path: join(REPOSITORY, 'dist/test/support/contained-error-gate.js'),
        external: true,
      }));
      for (const [path, contents] of patched) {
        bundler.onLoad({ filter: new RegExp(`/${path}$`) }, () => ({ contents, loader: 'ts' }));
      }
    },
  };
}
