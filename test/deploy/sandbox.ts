/**
 * Runs a command much as a container engine would: as a given user without capabilities, in a
 * read-only root that has only this machine's programs and the given mounts.
 */
import { chmodSync, existsSync, mkdirSync, statSync, writeFileSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { HOOK_FILE, REPORT_VARIABLE } from '../support/contained-error-gate.js';
import { tempDir } from '../support/temp-dir.js';

export type Mount = {
  readonly source: string;
  readonly target: string;
  readonly isWritable?: boolean;
};

export type Sandbox = {
  /** `uid:gid` */
  readonly user: string;
  /** The whole environment, as `NAME=value`. */
  readonly env: readonly string[];
  readonly mounts: readonly Mount[];
  readonly command: readonly string[];
};

export const SYSTEM_PATH = '/node:/usr/bin:/bin';

const SYSTEM_FILES = ['/usr', '/bin', '/lib', '/lib64', '/etc/hosts', '/etc/nsswitch.conf'];
const SYSTEM_MOUNTS: readonly Mount[] = [
  ...SYSTEM_FILES.filter(existsSync).map((path) => ({ source: path, target: path })),
  { source: process.execPath, target: '/node/node' },
  { source: '/dev/null', target: '/dev/null', isWritable: true },
  { source: '/proc', target: '/proc' },
];

/** An empty directory that belongs to root. */
export function newVolume(): string {
  const path = tempDir('volume');
  chmodSync(path, 0o755);
  return path;
}

export function withArguments(sandbox: Sandbox, ...args: string[]): Sandbox {
  return { ...sandbox, command: [...sandbox.command, ...args] };
}

/** The mounts exist only in the command's own namespace. It keeps the spawned process's pid. */
export function sandboxed({ user, env, mounts, command }: Sandbox): string[] {
  const root = newVolume();
  const gate = gateInSandbox();
  const script = [{ source: root, target: '/' }, ...SYSTEM_MOUNTS, ...gate.mounts, ...mounts].map(
    ({ source, target, isWritable }: Mount) => {
      const path = join(root, target);
      const isDirectory = statSync(source).isDirectory();
      mkdirSync(isDirectory ? path : dirname(path), { recursive: true });
      if (!isDirectory) writeFileSync(path, '');
      return `mount --rbind -o ${isWritable ? 'rw' : 'ro'} ${quote(source)} ${quote(path)}`;
    },
  );
  const [uid, gid] = user.split(':');
  return [
    ...['unshare', '--mount', 'sh', '-ec', `${script.join('\n')}\nexec chroot "$0" "$@"`, root],
    ...['setpriv', `--reuid=${uid}`, `--regid=${gid}`, '--clear-groups', '--no-new-privs'],
    ...['--bounding-set=-all', '--inh-caps=-all', 'env', '-i', ...gate.env, ...env, ...command],
  ];
}

/** Lets the command report contained exceptions to this test run. */
function gateInSandbox(): Pick<Sandbox, 'env' | 'mounts'> {
  const report = process.env[REPORT_VARIABLE];
  if (report === undefined) return { env: [], mounts: [] };
  return {
    env: ['NODE_OPTIONS=--require=/gate/hook.cjs', `${REPORT_VARIABLE}=/gate/report`],
    mounts: [
      { source: HOOK_FILE, target: '/gate/hook.cjs' },
      { source: report, target: '/gate/report', isWritable: true },
    ],
  };
}

function quote(path: string): string {
  return `'${path.replaceAll("'", `'\\''`)}'`;
}
