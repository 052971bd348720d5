/**
 * Earlier releases, built from this clone's history and cached in `build/releases`. They use this
 * checkout's packages, and its addon if their C++ is the same.
 */
import { spawnSync } from 'node:child_process';
import { cpSync, existsSync, mkdirSync, mkdtempSync, renameSync, rmSync } from 'node:fs';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { build } from 'esbuild';
import { mustRun } from './command.js';

export type Release = {
  readonly commit: string;
  /** The highest that it supports. */
  readonly featureLevel: number;
  /** Output → source, as its `.ci/bundle.mjs` has them. */
  readonly entries: Readonly<Record<string, string>>;
};

export const RELEASES = {
  '0.1.0': {
    commit: 'd6bfa7a1c9a28858a95a327137349240ed2594a1',
    featureLevel: 2,
    entries: {
      main: 'src/cli/main.ts',
      'shard-worker': 'src/broker/shard-worker.ts',
      'recode-worker': 'src/pool/recode-worker.ts',
      'decompress-worker': 'src/pool/decompress-worker.ts',
    },
  },
  '0.2.0': {
    commit: 'd4f6ea27ad7c0f5a1447cd2ba54f723c9c7fd80b',
    featureLevel: 3,
    entries: {
      main: 'src/cli/main.ts',
      'shard-worker': 'src/broker/shard/shard-worker.ts',
      'codec-worker': 'src/pool/codec-worker.ts',
      'cleaner-worker': 'src/broker/cleaner/cleaner-worker.ts',
    },
  },
} satisfies Record<string, Release>;

const ROOT = fileURLToPath(new URL('../../../', import.meta.url));
const CACHE = join(ROOT, 'build/releases');
const SOURCES = ['src', 'native', 'binding.gyp', 'package.json', 'cluster.yml'];
const COMPILE_MS = 480_000;

/** Why the release cannot be built here, or null if it can. */
export function missingRelease({ commit }: Release): string | null {
  const found = spawnSync('git', ['-C', ROOT, 'cat-file', '-e', `${commit}^{commit}`]);
  if (found.status === 0) return null;
  return `commit ${commit.slice(0, 7)} is not in this clone's history (git fetch --unshallow)`;
}

/** Returns the release's main file, ready to run. */
export async function buildRelease(release: Release): Promise<string> {
  const folder = join(CACHE, `${release.commit.slice(0, 8)}-node-${process.version}`);
  const main = join(folder, 'dist/bundle/main.js');
  if (existsSync(main)) return main;
  mkdirSync(CACHE, { recursive: true });
  const unfinished = mkdtempSync(`${folder}.`);
  try {
    await buildInto(unfinished, release);
    renameSync(unfinished, folder);
  } catch (error) {
    rmSync(unfinished, { recursive: true, force: true });
    // Another test file may have finished the same build first.
    if (!existsSync(main)) throw error;
  }
  return main;
}

async function buildInto(folder: string, { commit, entries }: Release): Promise<void> {
  const archive = join(folder, 'sources.tar');
  await mustRun('git', ['-C', ROOT, 'archive', '-o', archive, commit, ...SOURCES]);
  await mustRun('tar', ['-xf', archive, '-C', folder]);
  await build({
    absWorkingDir: folder,
    entryPoints: entries,
    outdir: 'dist/bundle',
    ...{ bundle: true, splitting: true, packages: 'external', format: 'esm' },
    ...{ platform: 'node', target: 'node20', logLevel: 'warning' },
  });
  // A node serves no HTTP without console files, and no test opens an old console.
  const consoleFiles = 'dist/bundle/console';
  cpSync(join(ROOT, consoleFiles), join(folder, consoleFiles), { recursive: true });
  const filter = (path: string) => !path.includes('obj.target');
  cpSync(join(ROOT, 'build/Release'), join(folder, 'build/Release'), { recursive: true, filter });
  // The release's script compiles only if the copied addon has other sources than its own.
  await mustRun(process.execPath, [join(folder, 'native/build.mjs')], {
    timeoutMs: COMPILE_MS,
    // Compiles in a third of the time.
    env: { ...process.env, CXXFLAGS: '-O0' },
  });
  for (const name of ['sources.tar', 'src', 'build/Release/obj.target']) {
    rmSync(join(folder, name), { recursive: true, force: true });
  }
}
