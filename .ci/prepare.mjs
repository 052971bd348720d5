/**
 * npm's `prepare` script: builds the package before it is packed or installed from a git URL.
 *
 * It also works around https://github.com/npm/cli/issues/4148. npm prepares a git dependency by
 * running a second `npm install` in a temporary clone. Under `npm install --global` that one is
 * global too: it moves the destination folder aside and links the clone in its place. The clone is
 * then deleted, and the install ends successfully with a dangling link.
 */
import {
  cpSync,
  existsSync,
  mkdirSync,
  readdirSync,
  readFileSync,
  realpathSync,
  renameSync,
  rmSync,
  unlinkSync,
} from 'node:fs';
import { dirname, join } from 'node:path';
import { fileURLToPath } from 'node:url';

const ROOT = dirname(dirname(fileURLToPath(import.meta.url)));

const destination = globalLinkToClone();
if (destination !== null) restoreFolder(destination);
await import('./setup.mjs');
if (destination !== null) copyDependencies(destination);

/** Null unless npm linked its temporary clone. A link made by `npm link` is left alone. */
function globalLinkToClone() {
  const { _PACOTE_NO_PREPARE_: gitUrl, npm_config_global_prefix: prefix } = process.env;
  if (gitUrl === undefined || prefix === undefined) return null;
  const path = join(prefix, 'lib/node_modules/lograft');
  return existsSync(path) && realpathSync(path) === ROOT ? path : null;
}

/** Runs before the build, because the first npm may still be unpacking dependencies there. */
function restoreFolder(path) {
  unlinkSync(path);
  const movedAside = readdirSync(dirname(path)).find((name) => /^\.lograft-\w{8}$/.test(name));
  if (movedAside === undefined) mkdirSync(path);
  else renameSync(join(dirname(path), movedAside), path);
}

/** Files that npm unpacked while the link existed are lost, so replace them all. */
function copyDependencies(path) {
  const installed = readFileSync(join(ROOT, 'node_modules/.package-lock.json'), 'utf8');
  for (const [folder, { dev }] of Object.entries(JSON.parse(installed).packages)) {
    if (dev === true) continue;
    rmSync(join(path, folder), { recursive: true, force: true });
    cpSync(join(ROOT, folder), join(path, folder), { recursive: true, verbatimSymlinks: true });
  }
}
