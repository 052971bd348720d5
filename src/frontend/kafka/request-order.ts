/**
 * Which requests of one connection may be worked on at once. Promise: they take effect in the order
 * in which they were sent, as in Kafka, which looks at the next one when the last is answered: who
 * deletes records and asks for the first offset without waiting is told the new one. Requests of
 * one API go together; what they change has an order of its own. Shard thread.
 */
import { assert } from '../../base/assert.js';
import { fetchApi } from '../../protocol/kafka/messages/fetch.js';
import { heartbeatApi } from '../../protocol/kafka/messages/heartbeat.js';
import { joinGroupApi } from '../../protocol/kafka/messages/join-group.js';
import { leaveGroupApi } from '../../protocol/kafka/messages/leave-group.js';
import { syncGroupApi } from '../../protocol/kafka/messages/sync-group.js';

/** These may wait for what others do, this client among them, so nothing waits for them. */
const PATIENT: ReadonlySet<number> = new Set(
  [fetchApi, joinGroupApi, syncGroupApi, heartbeatApi, leaveGroupApi].map(({ key }) => key),
);

export class RequestOrder {
  /** Requests that are worked on, without the patient ones; all of them are of one API. */
  #count = 0;
  #apiKey = -1;

  mayBegin(apiKey: number): boolean {
    return this.#count === 0 || apiKey === this.#apiKey || PATIENT.has(apiKey);
  }

  begin(apiKey: number): void {
    assert(this.mayBegin(apiKey), 'requests begin in their order', { apiKey });
    if (PATIENT.has(apiKey)) return;
    this.#apiKey = apiKey;
    this.#count++;
  }

  end(apiKey: number): void {
    if (!PATIENT.has(apiKey)) this.#count--;
  }
}
