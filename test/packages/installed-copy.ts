/**
 * lograft as a user has it: the packages of .ci/package.mjs, installed by npm into an empty folder,
 * with an empty home and neither compiler nor python on the PATH.
 *
 * npm stays off the network and asks no registry: the packages that lograft depends on are there
 * already, as copies from this checkout. Whether they are the ones that the tarball names is npm's
 * to judge; it removes what nobody asks for and fails when one is missing.
 */
import { cpSync, mkdirSync, readFileSync, readdirSync, realpathSync, symlinkSync } from 'node:fs';
import { createRequire } from 'node:module';
import { delimiter, join } from 'node:path';
import { fileURLToPath } from 'node:url';
import {
  type CommandOptions,
  type CommandResult,
  mustRun,
  runCommand,
} from '../support/command.js';
import { gateEnvironment } from '../support/contained-error-gate.js';
import { tempDir } from '../support/temp-dir.js';

export const CHECKOUT = fileURLToPath(new URL('../../../', import.meta.url));
/** As the packages call it. */
export const PLATFORM = (
  createRequire(import.meta.url)(`${CHECKOUT}native/platform-name.cjs`) as {
    platformName: () => string;
  }
).platformName();
/** All that a user's machine has: npm runs what it installed through a shell. */
const TOOLS = ['npm', 'npx', 'sh'];

/** Half of this is computing, which others may want to do at the same time. */
const STEP_MS_MAX = 100_000;

type Locked = { readonly packages: Readonly<Record<string, { readonly dev?: boolean }>> };

export class InstalledCopy {
  readonly folder: string;
  readonly #environment: NodeJS.ProcessEnv;

  private constructor(root: string) {
    this.folder = join(root, 'app');
    for (const name of ['app', 'home', 'tmp']) mkdirSync(join(root, name));
    this.#environment = {
      PATH: pathWithoutCompiler(),
      HOME: join(root, 'home'),
      TMPDIR: join(root, 'tmp'),
      TEST_FILE_MARK: process.env['TEST_FILE_MARK'],
      ...gateEnvironment(),
    };
  }

  /** Makes the packages for this machine and installs them. */
  static async make(): Promise<InstalledCopy> {
    const root = tempDir('installed');
    const copy = new InstalledCopy(root);
    const packages = join(root, 'packages');
    const script = join(CHECKOUT, '.ci/package.mjs');
    const options = { timeoutMs: STEP_MS_MAX };
    await mustRun(process.execPath, [script, '--into', packages, PLATFORM], options);
    copyDependencies(copy.folder);
    const tarballs = readdirSync(packages).map((name) => join(packages, name));
    const args = ['install', '--offline', '--no-audit', '--no-fund', ...tarballs];
    const { status, stdout, stderr } = await copy.run('npm', args, options);
    if (status !== 0) throw new Error(`npm ${args.join(' ')}\n${stdout}${stderr}`);
    return copy;
  }

  /** A command of the PATH there is, started in the folder. `env` is laid over the bare one. */
  run(command: string, args: readonly string[], options: CommandOptions = {}) {
    return this.#run(join(this.#environment['PATH'] as string, command), args, options);
  }

  /** Through npx for `up`, as a user begins; that costs a second, so the others go without. */
  lograft(
    args: readonly string[],
    options?: CommandOptions,
    node?: string,
  ): Promise<CommandResult> {
    if (node === undefined && args[0] === 'up') {
      return this.run('npx', ['--offline', 'lograft', ...args], options);
    }
    const command = join(this.folder, 'node_modules/.bin/lograft');
    return this.#run(node ?? process.execPath, [command, ...args], options);
  }

  /** This Node with the folder as its own; returns what it printed. */
  async mustRunNode(args: readonly string[]): Promise<string> {
    const { status, stdout, stderr } = await this.#run(process.execPath, args);
    if (status !== 0) throw new Error(`node ${args.join(' ')}\n${stdout}${stderr}`);
    return stdout;
  }

  #run(path: string, args: readonly string[], options: CommandOptions = {}) {
    const env = { ...this.#environment, ...options.env };
    return runCommand(path, args, { ...options, cwd: this.folder, env });
  }
}

/** A folder for the PATH with Node, npm and a shell only. */
export function pathWithoutCompiler(): string {
  const folder = tempDir('bin');
  symlinkSync(process.execPath, join(folder, 'node'));
  for (const name of TOOLS) symlinkSync(findCommand(name), join(folder, name));
  return folder;
}

function findCommand(name: string): string {
  for (const folder of (process.env['PATH'] ?? '').split(delimiter)) {
    try {
      return realpathSync(join(folder, name));
    } catch (error) {
      if (!['ENOENT', 'ENOTDIR'].includes((error as NodeJS.ErrnoException).code ?? '')) throw error;
    }
  }
  throw new Error(`${name} is not on the PATH`);
}

function copyDependencies(folder: string): void {
  const lock = readFileSync(join(CHECKOUT, 'node_modules/.package-lock.json'), 'utf8');
  const paths = Object.entries((JSON.parse(lock) as Locked).packages)
    .filter(([path, { dev }]) => dev !== true && path.lastIndexOf('node_modules/') === 0)
    .map(([path]) => path);
  // npm fetches a package again when the links to its commands are missing.
  for (const path of ['node_modules/.bin', ...paths]) {
    const options = { recursive: true, verbatimSymlinks: true };
    cpSync(join(CHECKOUT, path), join(folder, path), options);
  }
}
