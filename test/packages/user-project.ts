/**
 * Installs this working tree the ways a user would, into temporary folders. Unlike
 * installed-copy.ts, npm fetches the dependencies from its configured registry.
 */
import { cpSync, existsSync, readdirSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { mustRun, registryEnvironment } from '../support/command.js';
import { tempDir } from '../support/temp-dir.js';
import { CHECKOUT, PLATFORM, pathWithoutCompiler } from './installed-copy.js';

const INSTALL_MS_MAX = 900_000;

export function npm(cwd: string, args: readonly string[], env: NodeJS.ProcessEnv = {}) {
  const options = { cwd, env: { ...registryEnvironment(), ...env }, timeoutMs: INSTALL_MS_MAX };
  return mustRun('npm', [...args, '--prefer-offline', '--no-audit', '--no-fund'], options);
}

export function emptyProject(): string {
  const folder = tempDir('project');
  writeFileSync(join(folder, 'package.json'), '{ "private": true }\n');
  return folder;
}

/** A project after `npm install TARBALL` and `npm ci`, both without a compiler on the PATH. */
export async function projectFromTarball(): Promise<string> {
  const packed = tempDir('tarball');
  await npm(CHECKOUT, ['pack', `--pack-destination=${packed}`]);
  const project = emptyProject();
  const env = { PATH: pathWithoutCompiler() };
  await npm(project, ['install', ...readdirSync(packed).map((name) => join(packed, name))], env);
  await npm(project, ['ci'], env);
  return project;
}

/** Commits the working tree to a new repository. `hasAddon` saves the install a C++ build. */
export async function gitUrl({ hasAddon }: { hasAddon: boolean }): Promise<string> {
  const list = ['ls-files', '-z', '--cached', '--others', '--exclude-standard'];
  const paths = (await mustRun('git', list, { cwd: CHECKOUT })).stdout.split('\0').slice(0, -1);
  if (hasAddon) paths.push(`build/Release/lograft.${PLATFORM}.node`, 'build/Release/lograft.stamp');
  const cwd = tempDir('repository');
  for (const path of paths) {
    if (existsSync(join(CHECKOUT, path))) cpSync(join(CHECKOUT, path), join(cwd, path));
  }
  const author = ['-c', 'user.name=test', '-c', 'user.email=test@example.test'];
  await mustRun('git', ['init'], { cwd });
  await mustRun('git', ['add', '--force', '.'], { cwd });
  await mustRun('git', [...author, 'commit', '--message', 'test: copy the working tree'], { cwd });
  return `git+file://${cwd}`;
}
