/**
 * Runs a broker's shard on the calling thread. Messages behave as between real threads: they are
 * cloned and delivered in order, in a later event loop iteration.
 */
import type { TransferListItem } from 'node:worker_threads';
import { assert } from '../base/assert.js';
import type { Machine } from '../broker/runtime/machine.js';
import type { ShardPool, StartShards } from '../broker/shard/shard-pool.js';
import { ShardThread } from '../broker/shard/shard-thread.js';
import { ShardCounters } from '../observability/shard-counters.js';
import { ThreadLink, type ThreadPort } from '../partition/routing/thread-link.js';

export function localShards(machine: Machine): StartShards {
  return (count, common, _onDeath, tls): ShardPool => {
    assert(count === 1, 'an in-process node has exactly one shard', { count });
    const counters = new ShardCounters(common.config.cluster.settings['metrics.topics.max']);
    const [here, there] = portPair(machine.clock.soon);
    const link = new ThreadLink(here);
    const init = { ...common, index: 0, main: there, shards: [null], counters: counters.memory };
    new ShardThread(init, machine, tls);
    return {
      links: [link],
      counters: [counters],
      workers: [],
      notifyAll: (method, payload) => link.notify(method, payload),
      requestAll: async (method, payload) => [await link.request(method, payload)],
      close: async () => link.close(),
    };
  };
}

type Soon = (run: () => void) => void;

function portPair(soon: Soon): [ThreadPort, ThreadPort] {
  const [one, other] = [new LocalPort(soon), new LocalPort(soon)];
  one.other = other;
  other.other = one;
  return [one, other];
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
