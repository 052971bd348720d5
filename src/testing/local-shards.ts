/**
 * Runs a broker's shards on the calling thread. Messages behave as between real threads: they are
 * cloned and delivered in order, in a later event loop iteration.
 */
import type { TransferListItem } from 'node:worker_threads';
import type { Machine } from '../broker/runtime/machine.js';
import { meshPorts, type ShardPool, type StartShards } from '../broker/shard/shard-pool.js';
import { ShardThread } from '../broker/shard/shard-thread.js';
import { ShardCounters } from '../observability/shard-counters.js';
import { ThreadLink, type ThreadPort } from '../partition/routing/thread-link.js';

export function localShards(machine: Machine): StartShards {
  return (count, common, _onDeath, tls): ShardPool => {
    const newChannel = () => localChannel(machine.clock.soon);
    const topicsMax = common.config.cluster.settings['metrics.topics.max'];
    const counters = Array.from({ length: count }, () => new ShardCounters(topicsMax));
    const links = meshPorts(count, newChannel).map((shards, index) => {
      const { port1, port2 } = newChannel();
      const { memory } = counters[index] as ShardCounters;
      new ShardThread({ ...common, index, main: port2, shards, counters: memory }, machine, tls);
      return new ThreadLink(port1);
    });
    return {
      links,
      counters,
      workers: [],
      notifyAll: (method, payload) => {
        for (const link of links) link.notify(method, payload);
      },
      requestAll: (method, payload) =>
        Promise.all(links.map((link) => link.request(method, payload))),
      close: async () => {
        for (const link of links) link.close();
      },
    };
  };
}

type Soon = (run: () => void) => void;

function localChannel(soon: Soon): { port1: ThreadPort; port2: ThreadPort } {
  const [port1, port2] = [new LocalPort(soon), new LocalPort(soon)];
  port1.other = port2;
  port2.other = port1;
  return { port1, port2 };
}

/** A same-thread substitute for MessagePort. */
class LocalPort implements ThreadPort {
  other: LocalPort | null = null;
  readonly #soon: Soon;
  #onMessage: (message: unknown) => void = () => undefined;
  #onClose: () => void = () => undefined;

  constructor(soon: Soon) {
    this.#soon = soon;
  }

  on(event: 'message' | 'close', listener: (message: unknown) => void): void {
    if (event === 'message') this.#onMessage = listener;
    else this.#onClose = listener as () => void;
  }

  postMessage(message: unknown, transfer: readonly TransferListItem[] = []): void {
    const copy = structuredClone(message, { transfer: transfer as ArrayBuffer[] });
    this.#soon(() => {
      // Dropped if the port has closed.
      if (this.other !== null) this.other.#onMessage(copy);
    });
  }

  close(): void {
    const { other } = this;
    this.other = null;
    if (other === null) return;
    other.other = null;
    this.#soon(() => {
      this.#onClose();
      other.#onClose();
    });
  }
}
