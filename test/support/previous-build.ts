/**
 * The previous release, built from this clone's history into a folder of its own: what a cluster
 * runs before it is upgraded. Its packages are this checkout's, and so is its addon where the C++
 * is the same; else that is compiled once and kept in `build`.
 */
import { spawnSync } from 'node:child_process';
import { cpSync, existsSync, renameSync, rmSync, symlinkSync } from 'node:fs';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { build } from 'esbuild';
import { mustRun } from './command.js';
import { tempDir } from './temp-dir.js';

/** The newest build that users may run. Moves on with each release. */
const COMMIT = 'd6bfa7a1c9a28858a95a327137349240ed2594a1';
/** The highest feature level that this commit supports. */
export const PREVIOUS_FEATURE_LEVEL: number = 2;

const ROOT = fileURLToPath(new URL('../../../', import.meta.url));
const SOURCES = ['src', 'native', 'binding.gyp', 'package.json', 'cluster.yml', 'tsconfig.json'];
/** Output → source, as `.ci/bundle.mjs` has them. */
const ENTRIES = {
  main: 'src/cli/main.ts',
  'shard-worker': 'src/broker/shard-worker.ts',
  'recode-worker': 'src/pool/recode-worker.ts',
  'decompress-worker': 'src/pool/decompress-worker.ts',
};
const COMPILE_MS = 180_000;

/** Why there is no previous release here; null when there is one. */
export function missingPreviousBuild(): string | null {
  const found = spawnSync('git', ['-C', ROOT, 'cat-file', '-e', `${COMMIT}^{commit}`]);
  if (found.status === 0) return null;
  return `commit ${COMMIT.slice(0, 7)} is not in this clone's history (git fetch --unshallow)`;
}

/** The main file of the previous release, ready to run. */
export async function buildPrevious(): Promise<string> {
  const folder = tempDir('previous');
  const archive = join(folder, 'sources.tar');
  await mustRun('git', ['-C', ROOT, 'archive', '-o', archive, COMMIT, ...SOURCES]);
  await mustRun('tar', ['-xf', archive, '-C', folder]);
  symlinkSync(join(ROOT, 'node_modules'), join(folder, 'node_modules'));
  await build({
    absWorkingDir: folder,
    entryPoints: ENTRIES,
    outdir: 'dist/bundle',
    ...{ bundle: true, splitting: true, packages: 'external', format: 'esm' },
    ...{ platform: 'node', target: 'node20', logLevel: 'warning' },
  });
  await buildAddon(folder);
  return join(folder, 'dist/bundle/main.js');
}

/** The build script of that release knows whether an addon is the one that it would make. */
async function buildAddon(folder: string): Promise<void> {
  const kept = join(ROOT, 'build', `previous-${COMMIT.slice(0, 7)}`);
  const release = join(folder, 'build/Release');
  const from = existsSync(kept) ? kept : join(ROOT, 'build/Release');
  cpSync(from, release, { recursive: true, filter: (path) => !path.includes('obj.target') });
  const built = await mustRun(process.execPath, [join(folder, 'native/build.mjs')], {
    timeoutMs: COMPILE_MS,
    // For a few minutes of use, and a third of the time.
    env: { ...process.env, CXXFLAGS: '-O0' },
  });
  if (!built.stderr.includes('building')) return;
  rmSync(join(release, 'obj.target'), { recursive: true, force: true });
  cpSync(release, `${kept}.new`, { recursive: true });
  // One that another Node needed before.
  rmSync(kept, { recursive: true, force: true });
  renameSync(`${kept}.new`, kept);
}
