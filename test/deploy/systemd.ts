/** Runs the command and the environment of the systemd unit on three hosts. */
import { chmodSync, chownSync, cpSync } from 'node:fs';
import { join } from 'node:path';
import { NODE_IDS } from '../packages/deployment.js';
import { hostName } from '../packages/named-hosts.js';
import { deployText } from './files.js';
import { initCluster } from './operator.js';
import { newVolume, type Sandbox, SYSTEM_PATH } from './sandbox.js';
import { SandboxCluster } from './sandbox-cluster.js';

/** Stands for the user and the group `lograft`. */
const UID = 990;

/** `image` supplies only the installation in /opt/lograft. */
export function runUnits(
  image: Sandbox,
  verifyMore?: (cluster: SandboxCluster, cli: Sandbox, caFile: string) => Promise<void>,
): Promise<void> {
  return SandboxCluster.run(hostName, async (cluster) => {
    const { dir, cli } = await initCluster(cluster, image, NODE_IDS.map(hostName));
    await cluster.verify((id) => {
      const state = newVolume();
      chownSync(state, UID, UID);
      chmodSync(state, option('StateDirectoryMode'));
      const sandbox = {
        user: `${UID}:${UID}`,
        env: [`PATH=${SYSTEM_PATH}`, ...option('Environment').split(' ')],
        command: option('ExecStart').replaceAll('%i', String(id)).split(' '),
        mounts: [
          ...image.mounts,
          { source: copyNodeFiles(dir, id), target: '/etc/lograft' },
          { source: state, target: `/var/lib/${option('StateDirectory')}`, isWritable: true },
        ],
      };
      const probe = () => cluster.httpGet(id, 'https', 9293, '/readyz');
      return { sandbox, probe, stopSeconds: Number(option('TimeoutStopSec')) };
    }, cli);
    await verifyMore?.(cluster, cli, join(dir, 'certs/ca.crt'));
  });
}

function option(name: string): string {
  const values = deployText('systemd/lograft@.service').match(new RegExp(`(?<=^${name}=).*`, 'gm'));
  if (values === null) throw new Error(`the unit has no ${name}`);
  return values.join(' ');
}

function copyNodeFiles(dir: string, id: number): string {
  const etc = newVolume();
  const own = [`certs/node-${id}.crt`, `certs/node-${id}.key`];
  for (const name of ['cluster.yml', 'admin.credentials', 'certs/ca.crt', ...own]) {
    cpSync(join(dir, name), join(etc, name));
    chownSync(join(etc, name), 0, UID);
    chmodSync(join(etc, name), 0o640);
  }
  return etc;
}
