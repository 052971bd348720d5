/** One nsqd that queues on disk. NSQ does not replicate, so more nodes would add nothing. */
import { type ChildProcess, spawn } from 'node:child_process';
import { once } from 'node:events';
import { join } from 'node:path';
import { CACHE, fetchPeer } from './cache.js';
import { freeBasePort } from './free-ports.js';
import { retry } from './kafka-calls.js';
import { type Cluster, type Peer, pauseProcess, track } from './system.js';

const HOST = '127.0.0.1';

export const nsqdPeer: Peer = {
  name: 'nsqd',
  label: 'nsqd 1.3.0, one node',
  install: () => fetchPeer('nsq'),
  topicConfigs: () => ({}),
  describe: () => 'unreplicated, in the page cache (synced every 2,500 messages or 2 seconds)',
  launch,
};

async function launch(directory: string): Promise<Cluster> {
  const port = await freeBasePort([0, 1]);
  const addresses = [`--tcp-address=${HOST}:${port}`, `--http-address=${HOST}:${port + 1}`];
  const flags = ['--mem-queue-size=0', '--log-level=fatal', `--data-path=${directory}`];
  let node: ChildProcess;
  let exited: Promise<unknown>;
  const start = async (): Promise<void> => {
    node = spawn(join(CACHE, 'nsq/nsqd'), [...addresses, ...flags], { stdio: ['ignore', 2, 2] });
    exited = once(node, 'exit');
    await retry('nsqd', () => fetch(`http://${HOST}:${port + 1}/ping`));
  };
  const kill = (): void => void node.kill('SIGKILL');
  return track(directory, {
    directory,
    bootstrap: [{ host: HOST, port }],
    commandMs: performance.now(),
    ready: start(),
    pids: () => [node.pid as number],
    elections: () => Promise.resolve(null),
    kill,
    pause: () => pauseProcess(node.pid as number),
    restart: start,
    stop: async () => {
      kill();
      await exited;
    },
    abandon: kill,
  });
}
