/**
 * The names that one connection holds in the cluster: its temporary destinations and its client id.
 * Each is an exclusive queue, which the controller removes when it fences the node. The queue
 * records its holder's key, so that the same client can take it over after a failover.
 */
import { printable } from '../../base/printable.js';
import type { NodeId, TopicId } from '../../base/units.js';
import { findQueue } from '../../control/image/topology/lookup.js';
import { DEFAULT_VHOST, type Queue } from '../../control/image/topology/topology-types.js';
import { digestOf } from '../digest.js';
import { ExclusiveQueues } from '../topology/exclusive-queues.js';
import { submitChange } from '../topology/submit-change.js';
import { TopologyError } from '../topology/topology-error.js';
import type { ClientSession } from './client-session.js';
import { type Destination, describe, invalid } from './destination.js';
import { DestinationError } from './destination-error.js';
import { TEMPORARIES_MAX } from './limits.js';
import { PRIORITY_MAX } from './message.js';
import { awaitMetadata, watchMetadata } from './metadata-watch.js';
import { resourceOf } from './queue-catalog.js';
import { queueNameOf, queueOf } from './temporaries.js';

const CLIENT_ID_PREFIX = 'ActiveMQ.ClientId.';
const HOLDER_ARGUMENT = 'x-activemq-holder';
/** The holder may be a connection whose close has not committed yet. */
const CLOSING_MS_MAX = 500;
/** Longer than the controller takes to fence a dead node, even if it has to be elected first. */
const FENCING_MS_MAX = 15_000;

/** Waits briefly for the holder of something to leave, and longer if its node has died. */
export function awaitRelease(
  { backend }: ClientSession,
  holder: () => { readonly nodeId: NodeId } | null | undefined,
): Promise<void> {
  const waitMs = () => (backend.isLost(holder()?.nodeId ?? -1) ? FENCING_MS_MAX : CLOSING_MS_MAX);
  return awaitMetadata(backend, () => !holder(), waitMs);
}

export class OwnedNames {
  /** The same for each connection of a client that fails over. */
  readonly holder: string;
  readonly #session: ClientSession;
  readonly #queues: ExclusiveQueues;
  readonly #onEvicted: (error: DestinationError) => void;
  readonly #owned = new Set<TopicId>();
  #stopWatching: (() => void) | null = null;

  constructor(
    session: ClientSession,
    connectionKey: string | undefined,
    onEvicted: (error: DestinationError) => void,
  ) {
    this.#session = session;
    this.#queues = new ExclusiveQueues({ service: session.node });
    this.#onEvicted = onEvicted;
    const { principal } = session.service.session;
    this.holder = digestOf(principal, connectionKey ?? this.#queues.connectionId);
  }

  get connectionId(): string {
    return this.#queues.connectionId;
  }

  async claimClientId(id: string): Promise<void> {
    if (await this.#claim(CLIENT_ID_PREFIX + digestOf(id))) return;
    const message = `the client id '${printable(id.slice(0, 255))}' is already connected`;
    throw new DestinationError('invalid-client-id', message);
  }

  async createTemporary(destination: Destination): Promise<void> {
    const { backend, service } = this.#session;
    service.access.require('CREATE', 'TOPIC', resourceOf(backend.image(), destination));
    if (this.#owned.size >= TEMPORARIES_MAX) {
      const message = `a connection may have at most ${TEMPORARIES_MAX} temporary destinations`;
      throw new DestinationError('resource-allocation', message);
    }
    if (await this.#claim(queueNameOf(destination))) return;
    throw invalid(destination, 'it belongs to another connection');
  }

  async deleteTemporary(destination: Destination): Promise<void> {
    const queue = queueOf(this.#session.backend.image(), destination);
    if (queue === undefined) return;
    this.requireOwner(destination, queue);
    this.#owned.delete(queue.topicId);
    await this.#delete(queue, { ifUnused: true }).catch((error: unknown) => {
      if (!(error instanceof TopologyError)) throw error;
      this.#owned.add(queue.topicId);
      throw new DestinationError('illegal-state', `${describe(destination)} has a consumer`);
    });
  }

  requireOwner(destination: Destination, { owner }: Queue): void {
    if (owner === null || owner.connectionId === this.connectionId) return;
    throw invalid(destination, 'it belongs to another connection');
  }

  close(): Promise<void> {
    this.#stopWatching?.();
    return this.#queues.close();
  }

  /** False if another client holds the name. */
  async #claim(name: string): Promise<boolean> {
    const { backend, node } = this.#session;
    const current = () => findQueue(backend.image(), DEFAULT_VHOST, name);
    const held = current();
    if (held?.owner?.connectionId === this.connectionId) return true;
    if (held?.owner && held.arguments[HOLDER_ARGUMENT] === this.holder) await this.#delete(held);
    await awaitRelease(this.#session, () => current()?.owner);
    try {
      const { queue } = await node.topology.declareQueue({
        vhost: DEFAULT_VHOST,
        name,
        isDurable: false,
        isAutoDelete: false,
        arguments: { 'x-max-priority': PRIORITY_MAX, [HOLDER_ARGUMENT]: this.holder },
        connectionId: this.connectionId,
        owner: this.#queues.newOwner(),
      });
      this.#owned.add(queue.topicId);
      this.#stopWatching ??= watchMetadata(backend, () => this.#checkOwned());
      return true;
    } catch (error) {
      if (error instanceof TopologyError && error.reason === 'RESOURCE_LOCKED') return false;
      throw error;
    }
  }

  #delete({ topicId, name, owner }: Queue, { ifUnused = false } = {}): Promise<unknown> {
    const ref = { vhost: DEFAULT_VHOST, name, connectionId: owner?.connectionId ?? null };
    const change = { type: 'deleteQueue', ...ref, topicId, ifUnused } as const;
    return submitChange(this.#session.backend, change);
  }

  #checkOwned(): void {
    const { queuesByTopicId } = this.#session.backend.image().topology;
    if ([...this.#owned].every((topicId) => queuesByTopicId.has(topicId))) return;
    this.#owned.clear();
    const message =
      'the connection has lost its client id or a temporary destination, because its node was ' +
      'cut off from the cluster or the client has connected again';
    this.#onEvicted(new DestinationError('unavailable', message));
  }
}
