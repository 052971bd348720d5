/**
 * Virtual hosts, exchanges, queues, bindings and policies for one session, on any thread. A change
 * resolves once every live node has applied it. Failures are TopologyError, AccessDenied or
 * LograftError TIMED_OUT, after which a change may still take effect.
 */
import { LograftError } from '../../base/errors.js';
import { randomUuid } from '../../base/uuid.js';
import type {
  NewExchange,
  QueueDeclaration,
  QueueRef,
  TopologyChange,
} from '../../control/image/topology/changes.js';
import {
  findExchange,
  findQueue,
  hasVhost,
  queueSubscription,
} from '../../control/image/topology/lookup.js';
import {
  failed,
  forbidden,
  notFound,
  noVhost,
  refuseLocked,
  subject,
  type TopologyRefusal,
} from '../../control/image/topology/refusals.js';
import {
  exchangeResource,
  queueResource,
  vhostResource,
} from '../../control/image/topology/resources.js';
import { keyOf, packTopology } from '../../control/image/topology/topology-image.js';
import {
  type Binding,
  DEFAULT_VHOST,
  type Exchange,
  type Named,
  type Policy,
  type Queue,
  type QueueType,
} from '../../control/image/topology/topology-types.js';
import { sortedEntries } from '../../control/image/persistent-map.js';
import type { Subscription } from '../../delivery/subscription.js';
import type { Access } from '../access/access.js';
import { requireAll } from '../access/control-rules.js';
import { changePermissions, queuePermissions } from '../access/topology-rules.js';
import type { Backend } from '../backend.js';
import { type QueueActivity, queueActivity } from './queue-activity.js';
import { askPartitions, countQueue, NO_COUNTS, type QueueCounts } from './queue-counts.js';
import { submitChange } from './submit-change.js';
import { TopologyError } from './topology-error.js';

export class Topology {
  readonly #backend: Backend;
  readonly #access: Access;

  constructor(backend: Backend, access: Access) {
    this.#backend = backend;
    this.#access = access;
  }

  requireVhost(vhost: string): void {
    if (vhost === DEFAULT_VHOST) return;
    this.#access.require('DESCRIBE', 'TOPIC', vhostResource(vhost));
    if (!hasVhost(this.#backend.image(), vhost)) throw this.#missing(noVhost(vhost));
  }

  /** The default exchange needs no permission: a publisher needs WRITE on the queues instead. */
  exchange(ref: Named, operation: 'WRITE' | 'DESCRIBE'): Exchange {
    if (ref.name !== '' && !this.#access.isUnrestricted) {
      this.#access.require(operation, 'TOPIC', exchangeResource(ref));
    }
    const exchange = findExchange(this.#backend.image(), ref.vhost, ref.name);
    if (exchange === undefined) throw this.#missing(notFound('exchange', ref));
    if (operation === 'DESCRIBE' || !exchange.isInternal) return exchange;
    throw new TopologyError(forbidden(`cannot publish to internal ${subject('exchange', ref)}`));
  }

  queue(ref: QueueRef, operation: 'READ' | 'DESCRIBE'): Queue {
    requireAll(this.#access, queuePermissions(this.#backend.image(), operation, ref));
    return this.#lookUp(ref);
  }

  /** Subscribes to a topic that has not been declared as a queue. */
  async subscription(queue: Queue): Promise<Subscription> {
    const { vhost, name } = queue;
    if (queue.isAdopted && queueSubscription(this.#backend.image(), queue) === undefined) {
      await this.#change({ type: 'adoptTopic', vhost, name });
    }
    const subscription = queueSubscription(this.#backend.image(), queue);
    if (subscription === undefined) throw this.#missing(notFound('queue', queue));
    return subscription;
  }

  /** `queue` is the result of an authorized call. */
  counts(queue: Queue): Promise<QueueCounts> {
    return countQueue(this.#backend, queue);
  }

  /** Like {@link counts}, with totals. Null if the queue is unavailable. */
  activity(queue: Queue): Promise<QueueActivity | null> {
    return queueActivity(this.#backend, queue);
  }

  async declareExchange(exchange: NewExchange): Promise<void> {
    await this.#change({ type: 'declareExchange', exchange });
  }

  async deleteExchange({ vhost, name }: Named, { ifUnused = false } = {}): Promise<void> {
    await this.#change({ type: 'deleteExchange', vhost, name, ifUnused });
  }

  /** The server chooses the name if it is empty. */
  async declareQueue(wanted: QueueDeclaration): Promise<{ queue: Queue; isCreated: boolean }> {
    const isServerNamed = wanted.name === '';
    const name = isServerNamed ? `amq.gen-${randomUuid()}` : wanted.name;
    const change = { ...wanted, type: 'declareQueue', name, isServerNamed } as const;
    const isCreated = await this.#change(change);
    const queue = this.#lookUp(change);
    const subscription = queueSubscription(this.#backend.image(), queue);
    if (isCreated && subscription !== undefined && queue.owner === null) {
      // Starts the dispatcher, so that TTLs and length limits apply before a consumer arrives.
      await askPartitions(this.#backend, subscription, 'open');
    }
    return { queue, isCreated };
  }

  /** Resolves with the number of ready messages. A missing queue has none. */
  async deleteQueue(ref: QueueRef, { ifUnused = false, ifEmpty = false } = {}): Promise<number> {
    const { vhost, name, connectionId } = ref;
    const image = this.#backend.image();
    const topicId = findQueue(image, vhost, name)?.topicId ?? null;
    const change = { type: 'deleteQueue', vhost, name, connectionId, topicId, ifUnused } as const;
    requireAll(this.#access, changePermissions(image, change));
    if (topicId === null && this.#backend.isCurrent()) return 0;
    const { messageCount } = await this.counts(this.#lookUp(ref)).catch((error) => {
      // A queue that is unavailable can still be deleted, unless it has to be empty.
      if (!(error instanceof LograftError) || (ifEmpty && error.code !== 'NOT_FOUND')) throw error;
      return NO_COUNTS;
    });
    if (ifEmpty && messageCount > 0) {
      throw new TopologyError(failed(`${subject('queue', ref)} not empty`));
    }
    await submitChange(this.#backend, change);
    return messageCount;
  }

  /** For the end of a connection, which needs no permission. */
  async deleteExclusiveQueues(connectionId: string): Promise<void> {
    await submitChange(this.#backend, { type: 'deleteExclusiveQueues', connectionId });
  }

  /** Removes the messages that no consumer holds, and resolves with their number. */
  async purge(ref: QueueRef): Promise<number> {
    const queue = this.queue(ref, 'READ');
    if (queue.type === 'stream') {
      throw new TopologyError(failed(`${subject('queue', ref)} is a stream, and cannot be purged`));
    }
    const purged = await askPartitions(this.#backend, await this.subscription(queue), 'purge');
    return purged.reduce((sum, { count }) => sum + count, 0);
  }

  async bind(binding: Binding, connectionId: string | null): Promise<void> {
    await this.#change({ type: 'bind', binding, connectionId });
  }

  async unbind(binding: Binding, connectionId: string | null): Promise<void> {
    await this.#change({ type: 'unbind', binding, connectionId });
  }

  /** Without a type, an existing virtual host keeps its default queue type. */
  async putVhost(name: string, queueType?: QueueType): Promise<void> {
    const current = this.#backend.image().topology.vhosts.get(name);
    const defaultQueueType = queueType ?? current?.defaultQueueType ?? 'classic';
    await this.#change({ type: 'putVhost', name, defaultQueueType });
  }

  /** Deletes everything in it too. */
  async deleteVhost(name: string): Promise<void> {
    await this.#change({ type: 'deleteVhost', name });
  }

  async putPolicy(policy: Policy): Promise<void> {
    await this.#change({ type: 'putPolicy', policy });
  }

  async deletePolicy({ vhost, name }: Named): Promise<void> {
    await this.#change({ type: 'deletePolicy', vhost, name });
  }

  /** What the session may describe, sorted by virtual host and name. */
  list() {
    this.#access.requireLoaded();
    const all = packTopology(this.#backend.image().topology);
    return {
      vhosts: this.vhosts(),
      exchanges: all.exchanges.filter((exchange) => this.#isVisible(exchangeResource(exchange))),
      queues: all.queues.filter(({ topic }) => this.#isVisible(topic)),
      bindings: all.bindings.filter((binding) => this.#isBindingVisible(binding)),
      policies: this.#access.allows('DESCRIBE', 'CLUSTER') ? all.policies : [],
    };
  }

  /** Like {@link list}, for the names of the virtual hosts. */
  vhosts(): string[] {
    return sortedEntries(this.#backend.image().topology.vhosts)
      .map(([name]) => name)
      .filter((name) => name === DEFAULT_VHOST || this.#isVisible(vhostResource(name)));
  }

  /** Like {@link list}, for the exchanges of one virtual host. */
  exchanges(vhost: string): Exchange[] {
    return [...this.#backend.image().topology.exchanges.values()]
      .filter((it) => it.vhost === vhost && this.#isVisible(exchangeResource(it)))
      .sort(byName);
  }

  /** The visible bindings from or to an exchange. Those of the default exchange are implicit. */
  bindings({ vhost, name }: Named, direction: 'from' | 'to' = 'from'): Binding[] {
    const { queues, bindingsFrom, bindingsTo } = this.#backend.image().topology;
    if (name === '' && direction === 'from') {
      return [...queues.values()]
        .filter((queue) => queue.vhost === vhost && this.#isVisible(queue.topic))
        .sort(byName)
        .map(implicitBinding);
    }
    const key = keyOf(vhost, name);
    const all = direction === 'from' ? bindingsFrom.get(key) : bindingsTo.get(`exchange${key}`);
    return (all ?? []).filter((binding) => this.#isBindingVisible(binding));
  }

  /** The topic is null for an exchange, and for an exclusive queue, which has none. */
  destination({ vhost, destinationType, destination }: Binding) {
    const image = this.#backend.image();
    const queue = destinationType === 'queue' ? findQueue(image, vhost, destination) : undefined;
    return {
      topic: queue?.owner === null ? queue.topic : null,
      isStream: queue?.type === 'stream',
    };
  }

  #isVisible(resource: string): boolean {
    return this.#access.allows('DESCRIBE', 'TOPIC', resource);
  }

  #isBindingVisible({ vhost, source, destinationType, destination }: Binding): boolean {
    if (this.#access.isUnrestricted) return true;
    const image = this.#backend.image();
    const to = { vhost, name: destination };
    const target = destinationType === 'queue' ? queueResource(image, to) : exchangeResource(to);
    return this.#isVisible(target) && this.#isVisible(exchangeResource({ vhost, name: source }));
  }

  #change(change: TopologyChange): Promise<boolean> {
    requireAll(this.#access, changePermissions(this.#backend.image(), change));
    return submitChange(this.#backend, change);
  }

  #lookUp(ref: QueueRef): Queue {
    const queue = findQueue(this.#backend.image(), ref.vhost, ref.name);
    if (queue === undefined) throw this.#missing(notFound('queue', ref));
    const lock = refuseLocked(queue, ref.connectionId);
    if (lock !== null) throw new TopologyError(lock);
    return queue;
  }

  /** What a starting node does not know may still exist. */
  #missing(refusal: TopologyRefusal): LograftError {
    if (this.#backend.isCurrent()) return new TopologyError(refusal);
    return new LograftError('TIMED_OUT', 'this node is still loading the metadata');
  }
}

/** Every queue is bound to the default exchange by its name. */
export function implicitBinding({ vhost, name }: Named): Binding {
  const destination = { destinationType: 'queue', destination: name } as const;
  return { vhost, source: '', ...destination, routingKey: name, arguments: {} };
}

function byName(a: Named, b: Named): number {
  return a.name < b.name ? -1 : 1;
}
