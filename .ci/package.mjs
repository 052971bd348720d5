/**
 * Makes what a registry would get, in build/packages: the package itself without an addon, and for
 * each platform of `napi` in package.json one with nothing but the addon, which npm installs where
 * os, cpu and libc fit.
 *
 *     npm run package [-- --into DIR] [PLATFORM …]      (linux-x64-gnu; default: all of them)
 *
 * Another processor's addon needs Debian's compiler for it; without it that platform is left out.
 * `npm pack` alone makes one tarball that holds this machine's addon, for machines like it.
 */
import { spawnSync } from 'node:child_process';
import {
  copyFileSync,
  cpSync,
  mkdirSync,
  mkdtempSync,
  readFileSync,
  readdirSync,
  rmSync,
  writeFileSync,
} from 'node:fs';
import { tmpdir } from 'node:os';
import { dirname, join, resolve } from 'node:path';
import { fileURLToPath } from 'node:url';
import { parseArgs } from 'node:util';
import { NapiCli } from '@napi-rs/cli';
import { platformName } from '../native/platform-name.cjs';

const ROOT = dirname(dirname(fileURLToPath(import.meta.url)));
/** The oldest glibc that Node's own binaries run with: nobody who has Node shall lack the addon. */
const GLIBC_OLDEST = 28;
const CPUS = { x86_64: 'x64', aarch64: 'arm64' };

const { values: options, positionals: wanted } = parseArgs({
  options: { into: { type: 'string', default: join(ROOT, 'build/packages') } },
  allowPositionals: true,
});
const stage = mkdtempSync(join(tmpdir(), 'lograft-package-'));
try {
  await makePackages(resolve(options.into));
} catch (error) {
  console.error(`package: ${error.message}`);
  process.exitCode = 1;
} finally {
  rmSync(stage, { recursive: true, force: true });
}

async function makePackages(into) {
  const manifest = JSON.parse(readFileSync(join(ROOT, 'package.json'), 'utf8'));
  const targets = manifest.napi.targets.filter((target) => {
    const platform = platformOf(target);
    if (wanted.length > 0 && !wanted.includes(platform)) return false;
    return addAddon(target, platform, join(stage, 'artifacts'));
  });
  if (targets.length === 0) throw new Error(`no addon was made for ${wanted.join(', ')}`);
  copyMain(manifest.files);
  // Of no use to who installs it.
  const { scripts, devDependencies, ...kept } = manifest;
  const shipped = { ...kept, napi: { ...manifest.napi, targets } };
  writeFileSync(join(stage, 'package.json'), `${JSON.stringify(shipped, null, 2)}\n`);
  const napi = new NapiCli();
  await napi.createNpmDirs({ cwd: stage });
  await napi.artifacts({ cwd: stage });
  // Publishes nothing: it names the platform packages in optionalDependencies, by their version.
  await napi.prePublish({ cwd: stage, skipOptionalPublish: true, ghRelease: false });
  mkdirSync(into, { recursive: true });
  for (const name of readdirSync(into)) {
    if (/^lograft-.*\.tgz$/.test(name)) rmSync(join(into, name));
  }
  const folders = readdirSync(join(stage, 'npm')).map((name) => `./npm/${name}`);
  for (const folder of folders) copyFileSync(join(ROOT, 'LICENSE'), join(stage, folder, 'LICENSE'));
  const args = ['pack', '--ignore-scripts', '--json', `--pack-destination=${into}`];
  for (const { filename, size } of JSON.parse(run('npm', [...args, '.', ...folders], stage))) {
    console.log(`${join(into, filename)}  ${Math.ceil(size / 1024)} KiB`);
  }
}

/** Whatever `files` names something of, but for the addon; npm chooses from it when it packs. */
function copyMain(files) {
  const names = new Set(['README.md', 'LICENSE', ...files.map((path) => path.split('/')[0])]);
  names.delete('build');
  // The rest of dist is thousands of files that are not shipped.
  names.delete('dist');
  names.add('dist/bundle');
  for (const name of names) cpSync(join(ROOT, name), join(stage, name), { recursive: true });
}

/** aarch64-unknown-linux-gnu is linux-arm64-gnu to Node and npm. */
function platformOf(target) {
  const [cpu, , system, abi] = target.split('-');
  return `${system}-${CPUS[cpu]}-${abi}`;
}

/** False where the compiler for that processor is missing. */
function addAddon(target, platform, folder) {
  const isHere = platform === platformName();
  const system = target.replace('-unknown', '');
  const tools = isHere ? '' : `${system}-`;
  if (!isHere && spawnSync(`${tools}g++`, ['--version']).status !== 0) {
    console.error(`package: without ${platform}: sudo apt-get install -y g++-${system}`);
    return false;
  }
  const file = `lograft.${platform}.node`;
  const from = isHere ? ROOT : compileFor(platform, tools);
  mkdirSync(folder, { recursive: true });
  copyFileSync(join(from, 'build/Release', file), join(folder, file));
  run(`${tools}strip`, ['--strip-unneeded', file], folder);
  checkNeeds(join(folder, file));
  return true;
}

/** Beside the addon of this machine, whose objects stay as they are. */
function compileFor(platform, tools) {
  const folder = join(ROOT, 'build/cross', platform);
  mkdirSync(folder, { recursive: true });
  copyFileSync(join(ROOT, 'binding.gyp'), join(folder, 'binding.gyp'));
  rmSync(join(folder, 'native'), { recursive: true, force: true });
  cpSync(join(ROOT, 'native'), join(folder, 'native'), {
    recursive: true,
    preserveTimestamps: true,
  });
  run(process.execPath, [join(folder, 'native/build.mjs')], folder, {
    CC: `${tools}gcc`,
    CXX: `${tools}g++`,
    AR: `${tools}ar`,
    LOGRAFT_BUILD_ARCH: platform.split('-')[1],
  });
  return folder;
}

/** The names of the versions that an addon asks for stand in its table of strings. */
function checkNeeds(path) {
  const needs = readFileSync(path, 'latin1');
  const versions = [...needs.matchAll(/\0GLIBC_2\.(\d+)/g)].map((match) => Number(match[1]));
  if (Math.max(...versions) > GLIBC_OLDEST) {
    throw new Error(`${path} needs glibc 2.${Math.max(...versions)}, not 2.${GLIBC_OLDEST}`);
  }
  if (needs.includes('\0GLIBCXX_')) throw new Error(`${path} needs a libstdc++ of the system`);
}

/** Standard output; what a tool says on the other one is only of interest when it fails. */
function run(command, args, cwd, env = {}) {
  const options = { cwd, env: { ...process.env, ...env }, encoding: 'utf8' };
  const { status, stdout, stderr, error } = spawnSync(command, args, options);
  if (status === 0) return stdout;
  throw new Error(`${command} ${args.join(' ')}: ${error?.message ?? `${stdout}${stderr}`}`);
}
