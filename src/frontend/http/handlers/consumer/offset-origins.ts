/**
 * Remembers which topic a client's offsets in each partition came from. A commit names its topic
 * without an id, and the name may have passed to a new topic since the client read the records.
 */
import { HTTP_CONSUMER_PARTITIONS_MAX } from '../../../../base/limits.js';
import type { TopicIdentity } from '../../../../groups/offsets/topic-identity.js';
import { type Owned, ownedKey, type TopicPartition } from './owned.js';

export class OffsetOrigins {
  /** In order of last use. Entries outlive the assignment, which a deleted topic drops out of. */
  readonly #topics = new Map<string, TopicIdentity>();

  /** Call when the client receives records from the partition, or seeks in it. */
  record(owned: Owned): void {
    const key = ownedKey(owned);
    this.#topics.delete(key);
    this.#topics.set(key, owned.identity);
    if (this.#topics.size <= HTTP_CONSUMER_PARTITIONS_MAX) return;
    const [oldest = key] = this.#topics.keys();
    this.#topics.delete(oldest);
  }

  get(partition: TopicPartition): TopicIdentity | undefined {
    return this.#topics.get(ownedKey(partition));
  }
}
