/** A connection's ownership of exclusive queues, which are deleted when it closes. Shard thread. */
import { LograftError } from '../../base/errors.js';
import { pinnedId } from '../../base/pinned-id.js';
import type { TopicId } from '../../base/units.js';
import { randomUuid } from '../../base/uuid.js';
import type { BrokerImage } from '../../control/image/image.js';
import type { QueueDeclaration } from '../../control/image/topology/changes.js';
import type { ErrorBoundary } from '../../observability/error-boundary.js';
import type { ShardBackend } from '../backend.js';
import type { Topology } from './topology.js';

const RETRY_MS = 1_000;

export type ExclusiveService = Pick<
  ShardBackend,
  'nodeId' | 'clock' | 'image' | 'isOnThisShard'
> & {
  readonly boundary: ErrorBoundary;
  readonly topology: Topology;
};

type Connection = { readonly service: ExclusiveService };

export class ExclusiveQueues {
  readonly connectionId = randomUuid();
  readonly #connection: Connection;
  /** Set before a declaration is sent, because one that times out may still take effect. */
  #mayOwnQueues = false;
  readonly #owned = new Set<TopicId>();
  /** This node's entry at the last check. Fencing and unfencing each replace it. */
  #broker: BrokerImage | undefined;

  constructor(connection: Connection) {
    this.#connection = connection;
  }

  newOwner(): QueueDeclaration['owner'] {
    const { service } = this.#connection;
    const { nodeId } = service;
    this.#mayOwnQueues = true;
    return {
      nodeId,
      incarnation: service.image().brokers.get(nodeId)?.incarnation ?? '',
      connectionId: this.connectionId,
      topicId: pinnedId(nodeId, (key) => service.isOnThisShard(key)),
    };
  }

  add(topicId: TopicId): void {
    const { service } = this.#connection;
    this.#broker ??= service.image().brokers.get(service.nodeId);
    this.#owned.add(topicId);
  }

  /**
   * Call periodically. True if the controller has deleted a queue because it fenced this node.
   * Clients declare their exclusive queues again only after they reconnect.
   */
  hasLostQueues(): boolean {
    if (this.#broker === undefined) return false;
    const { service } = this.#connection;
    const { brokers, topology } = service.image();
    const broker = brokers.get(service.nodeId);
    const wasFenced = broker !== this.#broker || broker.isFenced;
    this.#broker = broker;
    const { size } = this.#owned;
    for (const id of this.#owned) if (!topology.queuesByTopicId.has(id)) this.#owned.delete(id);
    return wasFenced && this.#owned.size < size;
  }

  /** Keeps trying in the background while the controller is unavailable. */
  async close(): Promise<void> {
    if (!this.#mayOwnQueues) return;
    const { topology, clock } = this.#connection.service;
    try {
      await topology.deleteExclusiveQueues(this.connectionId);
    } catch (error) {
      if (!(error instanceof LograftError)) throw error;
      if (error.code !== 'INVALID_REQUEST')
        clock.after(RETRY_MS, () => this.#connection.service.boundary.watch(this.close()));
    }
  }
}
