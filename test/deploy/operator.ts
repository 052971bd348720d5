/** What an operator does before installing the systemd unit or the Helm chart. */
import { chownSync } from 'node:fs';
import { newVolume, type Sandbox } from './sandbox.js';
import type { SandboxCluster } from './sandbox-cluster.js';

const UID = 20_000;

/** Runs `lograft init`. Returns its directory, and a CLI that authenticates as the admin. */
export async function initCluster(cluster: SandboxCluster, image: Sandbox, hosts: string[]) {
  const dir = newVolume();
  chownSync(dir, UID, UID);
  const mounts = [...image.mounts, { source: dir, target: '/cluster', isWritable: true }];
  const operator = { ...image, user: `${UID}:${UID}`, mounts };
  await cluster.client(operator, ['init', '--dir', '/cluster', '--hosts', hosts.join(',')]);
  const env = [...image.env, 'LOGRAFT_CLIENT_CONFIG=/cluster/client.properties'];
  return { dir, cli: { ...operator, env } };
}
