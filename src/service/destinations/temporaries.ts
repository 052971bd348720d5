/**
 * Finds and announces the cluster's temporary destinations. Each is an exclusive queue with a
 * reserved name, so it ends with its connection or node. That of a temporary topic stays empty.
 */
import type { ClusterImage } from '../../control/image/image.js';
import { findQueue } from '../../control/image/topology/lookup.js';
import { DEFAULT_VHOST, type Queue } from '../../control/image/topology/topology-types.js';
import type { Backend } from '../backend.js';
import { perThread } from '../per-thread.js';
import type { Destination } from './destination.js';
import { watchMetadata } from './metadata-watch.js';

const PREFIXES = { 'temp-queue': 'ActiveMQ.Temp.Queue.', 'temp-topic': 'ActiveMQ.Temp.Topic.' };

export type TemporaryListener = (change: 'added' | 'removed', destination: Destination) => void;

export const temporaryFeedOf = perThread((backend: Backend) => new TemporaryFeed(backend));

/** The name of the queue behind any destination but a topic. */
export function queueNameOf({ kind, name }: Destination): string {
  return kind === 'queue' || kind === 'topic' ? name : PREFIXES[kind] + name;
}

export function queueOf(image: ClusterImage, destination: Destination): Queue | undefined {
  const queue = findQueue(image, DEFAULT_VHOST, queueNameOf(destination));
  return destination.kind === 'queue' || queue?.owner ? queue : undefined;
}

export class TemporaryFeed {
  readonly #backend: Backend;
  readonly #listeners = new Set<TemporaryListener>();
  /** By queue name. */
  #known = new Map<string, Destination>();
  #scanned: ClusterImage['topology']['queues'] | null = null;
  #stopWatching = (): void => {};

  constructor(backend: Backend) {
    this.#backend = backend;
  }

  /** Announces the existing ones first. Returns the function that cancels it. */
  listen(listener: TemporaryListener): () => void {
    this.#scan();
    if (this.#listeners.size === 0) this.#stopWatching = watchMetadata(this.#backend, this.update);
    this.#listeners.add(listener);
    for (const destination of this.#known.values()) listener('added', destination);
    return () => {
      if (this.#listeners.delete(listener) && this.#listeners.size === 0) this.#stopWatching();
    };
  }

  /** A creation responds once every thread's image has it, so call this before each delivery. */
  readonly update = (): void => {
    if (this.#listeners.size > 0) this.#scan();
  };

  #scan(): void {
    const { queues } = this.#backend.image().topology;
    if (queues === this.#scanned) return;
    const before = this.#known;
    const after = new Map<string, Destination>();
    for (const queue of queues.values()) {
      const destination = queue.owner && (before.get(queue.name) ?? temporaryOf(queue));
      if (destination && queue.vhost === DEFAULT_VHOST) after.set(queue.name, destination);
    }
    this.#scanned = queues;
    this.#known = after;
    for (const [name, each] of before) if (!after.has(name)) this.#announce('removed', each);
    for (const [name, each] of after) if (!before.has(name)) this.#announce('added', each);
  }

  #announce(...change: Parameters<TemporaryListener>): void {
    for (const listener of this.#listeners) listener(...change);
  }
}

function temporaryOf({ name }: Queue): Destination | null {
  for (const kind of ['temp-queue', 'temp-topic'] as const) {
    if (name.startsWith(PREFIXES[kind])) return { kind, name: name.slice(PREFIXES[kind].length) };
  }
  return null;
}
