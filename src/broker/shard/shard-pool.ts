/**
 * Starts one worker thread per shard, linked to the main thread and to every other shard. If a
 * shard dies the process exits, because its partitions would otherwise stop responding. Main
 * thread.
 */
import { MessageChannel, type MessagePort, Worker } from 'node:worker_threads';
import { LograftError } from '../../base/errors.js';
import { ShardCounters } from '../../observability/shard-counters.js';
import { ThreadLink } from '../../partition/routing/thread-link.js';
import type { ShardInit } from '../runtime/thread-messages.js';
import type { ThreadTls } from '../../security/tls/thread-tls.js';

export type ShardPool = {
  readonly links: readonly ThreadLink[];
  readonly counters: readonly ShardCounters[];
  readonly workers: readonly Worker[];
  /** Sends the same notice to every shard. */
  notifyAll(method: string, payload: unknown): void;
  /** Calls every shard; rejects if any call fails. */
  requestAll(method: string, payload: unknown): Promise<unknown[]>;
  /** Closes the links and terminates the workers. */
  close(): Promise<void>;
};

/** V8 young generation size. Most request objects die within one event loop iteration. */
const YOUNG_GENERATION_MB = 16;

type Common = Omit<ShardInit, 'index' | 'main' | 'shards' | 'counters'>;

/** `mainTls` is for shards that run on the calling thread. A worker creates its own. */
export type StartShards = (
  count: number,
  common: Common,
  onDeath: (error: Error) => void,
  mainTls?: ThreadTls,
) => ShardPool;

export function startShards(
  count: number,
  common: Common,
  onDeath: (error: Error) => void,
): ShardPool {
  const ports = meshPorts(count, () => new MessageChannel());
  const workers: Worker[] = [];
  const links: ThreadLink[] = [];
  const topicsMax = common.config.cluster.settings['metrics.topics.max'];
  const counters = Array.from({ length: count }, () => new ShardCounters(topicsMax));
  let isClosing = false;
  for (let index = 0; index < count; index++) {
    const { port1, port2 } = new MessageChannel();
    const shards = ports[index] as (MessagePort | null)[];
    const { memory } = counters[index] as ShardCounters;
    const init: ShardInit = { ...common, index, main: port2, shards, counters: memory };
    const worker = new Worker(new URL('./shard-worker.js', import.meta.url), {
      name: `shard-${index}`,
      workerData: init,
      transferList: [port2, ...shards.filter((port) => port !== null)],
      resourceLimits: { maxYoungGenerationSizeMb: YOUNG_GENERATION_MB },
    });
    worker.on('error', (error) => onDeath(error instanceof Error ? error : new Error(`${error}`)));
    worker.on('exit', (code) => {
      if (isClosing) return;
      onDeath(new LograftError('CLOSED', `shard ${index} ended with code ${code}`));
    });
    workers.push(worker);
    links.push(new ThreadLink(port1));
  }
  return {
    links,
    counters,
    workers,
    notifyAll: (method, payload) => {
      for (const link of links) link.notify(method, payload);
    },
    requestAll: (method, payload) =>
      Promise.all(links.map((link) => link.request(method, payload))),
    close: async () => {
      isClosing = true;
      for (const link of links) link.close();
      await Promise.all(workers.map((worker) => worker.terminate()));
    },
  };
}

/** ports[i][j] is shard i's end of its link to shard j. */
export function meshPorts<Port>(
  count: number,
  newChannel: () => { port1: Port; port2: Port },
): (Port | null)[][] {
  const ports = Array.from({ length: count }, () => new Array<Port | null>(count).fill(null));
  for (let i = 0; i < count; i++) {
    for (let j = i + 1; j < count; j++) {
      const { port1, port2 } = newChannel();
      (ports[i] as (Port | null)[])[j] = port1;
      (ports[j] as (Port | null)[])[i] = port2;
    }
  }
  return ports;
}
