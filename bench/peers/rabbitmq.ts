/** RabbitMQ as a peer: clustered nodes that listen on loopback only, with their own port mapper. */
import { type ChildProcess, spawn } from 'node:child_process';
import { randomUUID } from 'node:crypto';
import { once } from 'node:events';
import { closeSync, openSync, readFileSync, writeFileSync } from 'node:fs';
import { connect } from 'node:net';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { CACHE, fetchPeer } from './cache.js';
import { freeBasePort } from './free-ports.js';
import { type Cluster, type Peer, pauseProcess, track } from './system.js';

const HOME = join(CACHE, 'rabbitmq/current');
const HOST = '127.0.0.1';
/** Offsets from the first AMQP port. Erlang's distribution uses the ports above its mapper's. */
const MANAGEMENT_OFFSET = 10;
const MAPPER_OFFSET = 20;
const PORT_COUNT = 50;
const START_TIMEOUT_MS = 300_000;
const POLL_MS = 100;

type Layout = { readonly directory: string; readonly port: number; readonly nodeIds: number[] };
type Server = { readonly child: ChildProcess; readonly exited: Promise<unknown>; log: string };

export const rabbitmqPeer: Peer = {
  name: 'rabbitmq',
  label: 'RabbitMQ 4.2.5',
  install: () => fetchPeer('rabbitmq'),
  topicConfigs: () => ({}),
  describe: () => 'synced to the disks of a majority (quorum queues)',
  launch: async (directory) => {
    const port = await freeBasePort(Array.from({ length: PORT_COUNT }, (_, i) => i));
    return launchRabbitmq({ directory, port, nodeIds: [1, 2, 3] });
  },
};

export function launchRabbitmq(layout: Layout): Cluster {
  const { directory, port, nodeIds } = layout;
  writeFileSync(join(directory, '.erlang.cookie'), randomUUID(), { mode: 0o400 });
  writeFileSync(join(directory, 'plugins'), '[rabbitmq_management].\n');
  const mapper = startServer('bin/epmd', [], erlangEnv(layout), join(directory, 'epmd.out'));
  const nodes = new Map<number, Server>();
  const start = async (id: number): Promise<void> => {
    await waitForListener(mapper, port + MAPPER_OFFSET);
    const node = startNode(layout, id);
    nodes.set(id, node);
    // A node opens its AMQP listener after it has joined the cluster.
    await waitForListener(node, port + id - 1);
  };
  const killAll = (): void => {
    for (const { child } of [mapper, ...nodes.values()]) child.kill('SIGKILL');
  };
  return track(directory, {
    directory,
    bootstrap: nodeIds.map((id) => ({ host: HOST, port: port + id - 1 })),
    commandMs: performance.now(),
    ready: Promise.all(nodeIds.map(start)).then(() => undefined),
    pids: () => Array.from(nodes.values(), ({ child }) => child.pid as number),
    elections: () => Promise.resolve(null),
    kill: (id) => {
      nodes.get(id)?.child.kill('SIGKILL');
      nodes.delete(id);
    },
    pause: (id) => pauseProcess(nodes.get(id)?.child.pid as number),
    restart: start,
    stop: async () => {
      killAll();
      await Promise.all([mapper, ...nodes.values()].map(({ exited }) => exited));
    },
    abandon: killAll,
  });
}

function startNode(layout: Layout, id: number): Server {
  const { directory, port, nodeIds } = layout;
  const nameOf = (nodeId: number) => `rabbit${nodeId}@localhost`;
  const base = join(directory, String(id));
  const config = [
    `listeners.tcp.1=${HOST}:${port + id - 1}`,
    `management.tcp.ip=${HOST}`,
    `management.tcp.port=${port + MANAGEMENT_OFFSET + id - 1}`,
    `distribution.listener.interface=${HOST}`,
    'cluster_formation.peer_discovery_backend=classic_config',
    ...nodeIds.map((other) => `cluster_formation.classic_config.nodes.${other}=${nameOf(other)}`),
  ];
  writeFileSync(`${base}.conf`, `${config.join('\n')}\n`);
  const env = {
    ...erlangEnv(layout),
    // Makes the start script exec the Erlang VM, so that the child is the node itself.
    RUNNING_UNDER_SYSTEMD: 'true',
    RABBITMQ_NODENAME: nameOf(id),
    RABBITMQ_CONFIG_FILE: `${base}.conf`,
    RABBITMQ_MNESIA_BASE: base,
    RABBITMQ_LOG_BASE: join(directory, 'log'),
    RABBITMQ_ENABLED_PLUGINS_FILE: join(directory, 'plugins'),
  };
  // With -sname, RabbitMQ skips its trial bind of the distribution port on every interface.
  const args = ['-sname', nameOf(id)];
  return startServer('lib/rabbitmq/sbin/rabbitmq-server', args, env, `${base}.out`);
}

function erlangEnv({ directory, port }: Layout): NodeJS.ProcessEnv {
  return {
    PATH: `${join(HOME, 'bin')}:${process.env['PATH']}`,
    HOME: directory,
    LC_ALL: 'C.UTF-8',
    ERL_CRASH_DUMP: join(directory, 'erl_crash.dump'),
    ERL_EPMD_ADDRESS: HOST,
    ERL_EPMD_PORT: String(port + MAPPER_OFFSET),
    // Also reaches the short-lived Erlang nodes of peer discovery.
    ERL_AFLAGS: [
      '-start_epmd false -kernel inet_dist_use_interface {127,0,0,1}',
      `inet_dist_listen_min ${port + MAPPER_OFFSET + 1}`,
      `inet_dist_listen_max ${port + PORT_COUNT - 1}`,
    ].join(' '),
  };
}

function startServer(program: string, args: string[], env: NodeJS.ProcessEnv, log: string): Server {
  const output = openSync(log, 'a');
  const child = spawn(join(HOME, program), args, { env, stdio: ['ignore', output, output] });
  closeSync(output);
  return { child, exited: once(child, 'exit'), log };
}

async function waitForListener({ child, log }: Server, port: number): Promise<void> {
  const endMs = performance.now() + START_TIMEOUT_MS;
  while (child.exitCode === null && child.signalCode === null && performance.now() < endMs) {
    const socket = connect(port, HOST);
    const [attempt] = await Promise.allSettled([once(socket, 'connect')]);
    socket.destroy();
    if (attempt.status === 'fulfilled') return;
    await sleep(POLL_MS);
  }
  throw new Error(`RabbitMQ did not listen on port ${port}:\n${readFileSync(log, 'utf8')}`);
}
