/** Starts lograft nodes through a checkout's CLI, ignoring LOGRAFT_* environment variables. */
import { execFile } from 'node:child_process';
import { existsSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { promisify } from 'node:util';
import { stringify } from 'yaml';
import type { Address } from '#src/client/address.js';
import type { ClientSecurity } from '#src/client/security.js';
import { usage } from '#src/cli/options.js';
import { readResolvedConfig, resolvedConfigFile } from '#src/config/node-config.js';
import { freeBasePort } from './free-ports.js';
import { writeSecrets } from './secrets.js';
import {
  type Cluster,
  type Durability,
  type Peer,
  type Protection,
  type Settings,
  killQuietly,
  pauseProcess,
  track,
} from './system.js';

const run = promisify(execFile);

const ROOT = fileURLToPath(new URL('../../..', import.meta.url));
const MAIN = 'dist/bundle/main.js';
const NODE_IDS = [1, 2, 3];
const PEER_PORT_OFFSET = 100;
const HTTP_PORT_OFFSET = 200;
const PORT_OFFSETS = NODE_IDS.flatMap((id) => [
  id - 1,
  PEER_PORT_OFFSET + id,
  HTTP_PORT_OFFSET + id,
]);
const ELECTIONS = /^lograft_elections_total\{.*\} (\d+)$/gm;
/** Makes retention and preferred leader election prompt. */
const SETTINGS = [
  'log.retention.check.interval.ms=500',
  'leader.imbalance.check.interval.seconds=1',
  'auto.create.topics.enable=false',
];

const { version } = JSON.parse(readFileSync(join(ROOT, 'package.json'), 'utf8')) as {
  version: string;
};

export const lograftPeer: Peer = {
  name: 'lograft',
  label: `lograft ${version}`,
  install: () => Promise.resolve(),
  topicConfigs: (durability: Durability) => ({ durability }),
  describe: (durability: Durability) =>
    durability === 'synced'
      ? 'synced: on the disk of a majority'
      : 'cached: in the page cache of a majority',
  launch: (...args) => launch(ROOT, ...args),
};

/** Another built checkout, which is only read. Throws LograftError USAGE. */
export function baselinePeer(checkout: string): Peer {
  if (!existsSync(join(checkout, MAIN))) {
    throw usage(`--against ${checkout}: ${MAIN} is missing`, 'run `npm run build` there');
  }
  return {
    ...lograftPeer,
    name: 'baseline',
    label: `lograft in ${checkout}`,
    launch: (...args) => launch(checkout, ...args),
  };
}

async function launch(
  checkout: string,
  directory: string,
  extra: Settings = {},
  protection?: Protection,
  nodeCount = NODE_IDS.length,
): Promise<Cluster> {
  const nodeIds = NODE_IDS.slice(0, nodeCount);
  const basePort = await freeBasePort(PORT_OFFSETS);
  const lograft = async (...args: readonly string[]): Promise<void> => {
    await run(process.execPath, [join(checkout, MAIN), ...args, '--data', directory], {
      env: cleanEnvironment(),
    });
  };
  const all = [...SETTINGS, ...Object.entries(extra).map((pair) => pair.join('='))];
  const settings = all.flatMap((setting) => ['--set', setting]);
  const { file, security } = await configure(join(checkout, 'cluster.yml'), directory, protection);
  const base = ['--config', file, '--base-port', String(basePort), '--nodes', String(nodeCount)];
  return track(directory, {
    directory,
    bootstrap: nodeIds.map((id) => ({ host: '127.0.0.1', port: basePort + id - 1, security })),
    commandMs: performance.now(),
    ready: lograft('up', '--detach', ...base, ...settings),
    pids: () => [...readPids(directory).values()],
    elections: () => countElections(basePort, nodeIds),
    kill: (nodeId) => killQuietly(readPids(directory).get(nodeId) as number),
    pause: (nodeId) => pauseProcess(readPids(directory).get(nodeId) as number),
    restart: (nodeId) => lograft('start', String(nodeId)),
    stop: () => lograft('down'),
    abandon: () => {
      for (const pid of readPids(directory).values()) killQuietly(pid);
    },
  });
}

/** Extends the packaged cluster.yml. HTTP stays open, for the election counters. */
async function configure(
  packaged: string,
  directory: string,
  protection: Protection | undefined,
): Promise<{ file: string; security?: ClientSecurity }> {
  if (protection === undefined) return { file: packaged };
  const file = join(directory, 'cluster.yml');
  const extend = (sections: object) =>
    writeFileSync(file, readFileSync(packaged, 'utf8') + stringify(sections));
  if (protection === 'acls') {
    extend({ authorization: { enabled: true, allowIfNoAcl: true } });
    return { file };
  }
  const { caFile, nodeFile, passwordFile, client } = await writeSecrets(directory);
  extend({
    listeners: [{ name: 'kafka', tls: true, sasl: [client.sasl.mechanism] }, { name: 'http' }],
    tls: { cert: nodeFile, key: nodeFile, ca: caFile },
    peers: { security: 'tls' },
    initialUsers: [{ name: client.sasl.username, passwordFile }],
  });
  return { file, security: client };
}

/** The address of a listener on every node. */
export function listenerAddresses({ directory }: Cluster, listener: string): Address[] {
  return readResolvedConfig(resolvedConfigFile(directory))
    .nodes.flatMap((node) => node.listeners)
    .filter(({ name }) => name === listener)
    .map(({ address }) => address);
}

/** In the order of the node ids. */
export function httpUrlsOf({ bootstrap }: Cluster): string[] {
  return bootstrap.map(({ host, port }) => `http://${host}:${port + 1 + HTTP_PORT_OFFSET}`);
}

/** Includes leadership transfers, which also pause acknowledgements. */
async function countElections(basePort: number, nodeIds: readonly number[]): Promise<number> {
  const counts = nodeIds.map(async (id) => {
    const url = `http://127.0.0.1:${basePort + HTTP_PORT_OFFSET + id}/metrics`;
    const samples = [...(await (await fetch(url)).text()).matchAll(ELECTIONS)];
    if (samples.length === 0) throw new Error(`${url} has no election counter`);
    return samples.reduce((total, [, count]) => total + Number(count), 0);
  });
  return (await Promise.all(counts)).reduce((total, count) => total + count, 0);
}

/** Empty until the CLI has written cluster.json. */
function readPids(directory: string): Map<number, number> {
  const path = join(directory, 'cluster.json');
  if (!existsSync(path)) return new Map();
  const { nodes } = JSON.parse(readFileSync(path, 'utf8')) as {
    nodes: readonly { readonly id: number; readonly pid: number | null }[];
  };
  return new Map(nodes.flatMap(({ id, pid }) => (pid === null ? [] : [[id, pid] as const])));
}

function cleanEnvironment(): NodeJS.ProcessEnv {
  const kept = Object.entries(process.env).filter(([name]) => !name.startsWith('LOGRAFT_'));
  return Object.fromEntries(kept);
}
