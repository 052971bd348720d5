/**
 * Decides which requests of one connection may run concurrently. Requests take effect in the order
 * sent, as in Kafka, which processes one at a time: a ListOffsets pipelined behind DeleteRecords
 * sees the new start offset. Requests of the same API may overlap, because their target orders
 * them. Shard thread.
 */
import { assert } from '../../base/assert.js';
import { fetchApi } from '../../protocol/kafka/messages/fetch.js';
import { heartbeatApi } from '../../protocol/kafka/messages/heartbeat.js';
import { joinGroupApi } from '../../protocol/kafka/messages/join-group.js';
import { leaveGroupApi } from '../../protocol/kafka/messages/leave-group.js';
import { shareFetchApi } from '../../protocol/kafka/messages/share-fetch.js';
import { syncGroupApi } from '../../protocol/kafka/messages/sync-group.js';

/** These may wait for other requests, even of the same client, so they never block one. */
const UNORDERED_APIS: ReadonlySet<number> = new Set(
  [fetchApi, shareFetchApi, joinGroupApi, syncGroupApi, heartbeatApi, leaveGroupApi].map(
    ({ key }) => key,
  ),
);

export class RequestOrder {
  /** Ordered requests in progress. All have the same API key. */
  #count = 0;
  #apiKey = -1;

  mayBegin(apiKey: number): boolean {
    return this.#count === 0 || apiKey === this.#apiKey || UNORDERED_APIS.has(apiKey);
  }

  begin(apiKey: number): void {
    assert(this.mayBegin(apiKey), 'requests begin in their order', { apiKey });
    if (UNORDERED_APIS.has(apiKey)) return;
    this.#apiKey = apiKey;
    this.#count++;
  }

  end(apiKey: number): void {
    if (!UNORDERED_APIS.has(apiKey)) this.#count--;
  }
}
