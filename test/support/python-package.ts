/** Python clients, which are installed into the cache on first use. */
import { existsSync, renameSync, rmSync } from 'node:fs';
import { join } from 'node:path';
import { PYTHON_PACKAGES } from './clients.js';
import { mustRun } from './command.js';

const PIP = ['-m', 'pip', 'install', '-q', '--no-compile', '--disable-pip-version-check'];

/** Takes `name==version`, and returns the PYTHONPATH. */
export async function pythonPackage(requirement: string): Promise<string> {
  const home = join(PYTHON_PACKAGES, requirement);
  if (existsSync(home)) return home;
  const partial = `${home}.partial`;
  rmSync(partial, { recursive: true, force: true });
  await mustRun('python3', [...PIP, '--target', partial, requirement], { timeoutMs: 400_000 });
  renameSync(partial, home);
  return home;
}
