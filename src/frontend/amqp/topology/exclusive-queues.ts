/** A connection's ownership of exclusive queues, which are deleted when it closes. Shard thread. */
import { LograftError } from '../../../base/errors.js';
import { pinnedId } from '../../../base/pinned-id.js';
import { randomUuid } from '../../../base/uuid.js';
import type { QueueDeclaration } from '../../../control/image/topology/changes.js';
import type { Connection } from '../handler.js';

const RETRY_MS = 1_000;

export class ExclusiveQueues {
  readonly connectionId = randomUuid();
  readonly #connection: Connection;
  /** Set before a declaration is sent, because one that times out may still take effect. */
  #mayOwnQueues = false;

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

  /** Keeps trying in the background while the controller is unavailable. */
  async close(): Promise<void> {
    if (!this.#mayOwnQueues) return;
    const { topology, clock } = this.#connection.service;
    try {
      await topology.deleteExclusiveQueues(this.connectionId);
    } catch (error) {
      if (!(error instanceof LograftError)) throw error;
      if (error.code !== 'INVALID_REQUEST') clock.after(RETRY_MS, () => void this.close());
    }
  }
}
