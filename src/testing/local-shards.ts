/**
 * Runs a broker's shards on the calling thread. Messages behave as between real threads: they are
 * cloned and delivered in order, in a later event loop iteration.
 */
import { closeSync } from 'node:fs';
import type { TransferListItem } from 'node:worker_threads';
import type { Machine } from '../broker/runtime/machine.js';
import { meshPorts, type ShardPool, type StartShards } from '../broker/shard/shard-pool.js';
import { ShardThread } from '../broker/shard/shard-thread.js';
import { ShardCounters } from '../observability/shard-counters.js';
import { ThreadLink, type ThreadPort } from '../partition/routing/thread-link.js';

/** Registers what releases the descriptors that the OS would close with a killed process. */
type OnKill = (release: () => void) => void;

export function localShards(machine: Machine, onKill: OnKill = () => undefined): StartShards {
  return (count, common, _onDeath, tls): ShardPool => {
    const newChannel = () => localChannel(machine.clock.soon, onKill);
    const topicsMax = common.config.cluster.settings['metrics.topics.max'];
    const counters = Array.from({ length: count }, () => new ShardCounters(topicsMax));
    const links = meshPorts(count, newChannel).map((shards, index) => {
      const { port1, port2 } = newChannel();
      const { memory } = counters[index] as ShardCounters;
      const init = { ...common, index, main: port2, shards, counters: memory };
      const thread = new ShardThread(init, machine, tls);
      onKill(() => thread.dropWaitingClients());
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

function localChannel(soon: Soon, onKill: OnKill): { port1: ThreadPort; port2: ThreadPort } {
  const [port1, port2] = [new LocalPort(soon), new LocalPort(soon)];
  port1.other = port2;
  port2.other = port1;
  for (const port of [port1, port2]) onKill(() => port.dropClients());
  return { port1, port2 };
}

/** A same-thread substitute for MessagePort. */
class LocalPort implements ThreadPort {
  other: LocalPort | null = null;
  readonly #soon: Soon;
  /** The descriptors of the client connections in undelivered messages. */
  readonly #clients = new Set<number>();
  #isKilled = false;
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
    const fd = clientIn(copy);
    if (fd !== null) this.#clients.add(fd);
    if (this.#isKilled) this.dropClients();
    this.#soon(() => {
      // Dropped if the port has closed.
      if (this.other === null) return;
      if (fd !== null) this.#clients.delete(fd);
      this.other.#onMessage(copy);
    });
  }

  /** The node's clock has stopped, so no message will be delivered. */
  dropClients(): void {
    this.#isKilled = true;
    for (const fd of this.#clients) closeSync(fd);
    this.#clients.clear();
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

/** The descriptor that a `client` notice passes to another thread, or null for other messages. */
function clientIn(message: unknown): number | null {
  const { method, payload } = message as { method?: string; payload: { fd: number } };
  return method === 'client' ? payload.fd : null;
}
