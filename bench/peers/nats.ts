/**
 * NATS JetStream as a peer: three servers on loopback, their file storage in one folder. The server
 * is a Go module, built once by `.ci/fetch-nats` (which needs Go) into the cache of the tests.
 */
import { type ChildProcess, spawn } from 'node:child_process';
import { closeSync, existsSync, mkdirSync, openSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { CACHE, fetchPeer } from './cache.js';
import { freeBasePort } from './free-ports.js';
import { retry } from './kafka-calls.js';
import { type Cluster, type Peer, killQuietly, pauseProcess, track } from './system.js';
import { ask } from './nats-calls.js';

const SERVER = join(CACHE, 'nats/nats-server');

const NODE_IDS = [1, 2, 3];
/** Offset of the route ports from the client ports. */
const ROUTE_OFFSET = 10;
const PORT_OFFSETS = NODE_IDS.flatMap((id) => [id - 1, ROUTE_OFFSET + id - 1]);
const READY_POLL_MS = 20;
/** A server without a known leader does not respond at all. */
const UNHEARD_MS = 500;

export const natsPeer: Peer = {
  name: 'nats',
  label: 'NATS JetStream 2.11.4',
  install: () => fetchPeer('nats'),
  topicConfigs: () => ({}),
  describe: () => 'in the page cache of a majority (sync_interval is two minutes)',
  launch,
};

/** Name of a server, and its place in the addresses of clients. */
export function nodeNamed(name: string): number {
  return Number(name.slice(1)) - 1;
}

export function isNatsBuilt(): boolean {
  return existsSync(SERVER);
}

async function launch(directory: string): Promise<Cluster> {
  const basePort = await freeBasePort(PORT_OFFSETS);
  const bootstrap = NODE_IDS.map((id) => ({ host: '127.0.0.1', port: basePort + id - 1 }));
  const nodes = new Map<number, ChildProcess>();
  const pids = (): number[] => [...nodes.values()].map(({ pid }) => pid as number);
  const start = async (id: number): Promise<void> => {
    const node = startNode(directory, id, basePort);
    nodes.set(id, node);
    await retry(
      `NATS' node ${id}`,
      () => {
        if (node.exitCode !== null) throw new Error(`it ended with exit ${node.exitCode}`);
        return ask(bootstrap[id - 1] as (typeof bootstrap)[number], 'INFO', {}, UNHEARD_MS);
      },
      READY_POLL_MS,
    );
  };
  const stop = (id: number): void => {
    killQuietly(nodes.get(id)?.pid as number);
    nodes.delete(id);
  };
  const commandMs = performance.now();
  return track(directory, {
    directory,
    bootstrap,
    commandMs,
    ready: Promise.all(NODE_IDS.map(start)).then(() => undefined),
    pids,
    elections: () => Promise.resolve(null),
    kill: stop,
    pause: (id) => pauseProcess(nodes.get(id)?.pid as number),
    restart: start,
    stop: async () => {
      const ends = [...nodes.values()].map((node) => new Promise((end) => node.once('exit', end)));
      NODE_IDS.filter((id) => nodes.has(id)).forEach(stop);
      await Promise.all(ends);
    },
    abandon: () => {
      for (const pid of pids()) killQuietly(pid);
    },
  });
}

function startNode(directory: string, id: number, basePort: number): ChildProcess {
  mkdirSync(directory, { recursive: true });
  const file = join(directory, `n${id}.conf`);
  writeFileSync(file, configText(directory, id, basePort));
  const log = openSync(join(directory, `n${id}.out`), 'a');
  const node = spawn(SERVER, ['-c', file], { stdio: ['ignore', log, log] });
  closeSync(log);
  return node;
}

function configText(directory: string, id: number, basePort: number): string {
  const routePort = (node: number): number => basePort + ROUTE_OFFSET + node - 1;
  const routes = NODE_IDS.map((node) => `nats://127.0.0.1:${routePort(node)}`);
  return [
    `server_name: n${id}`,
    `listen: 127.0.0.1:${basePort + id - 1}`,
    `jetstream { store_dir: ${JSON.stringify(join(directory, String(id)))} }`,
    `cluster { name: bench, listen: 127.0.0.1:${routePort(id)}, routes: [${routes.join()}] }`,
    '',
  ].join('\n');
}
