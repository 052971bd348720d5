/**
 * A map keyed by partition. Every peer message does a lookup, so it avoids building key strings.
 */
import type { PartitionKey } from './partition-key.js';
import type { TopicId } from './units.js';

export class PartitionMap<T> {
  readonly #topics = new Map<TopicId, Map<number, T>>();
  #size = 0;

  get size(): number {
    return this.#size;
  }

  get({ topicId, partition }: PartitionKey): T | undefined {
    return this.#topics.get(topicId)?.get(partition);
  }

  has(group: PartitionKey): boolean {
    return this.#topics.get(group.topicId)?.has(group.partition) ?? false;
  }

  set({ topicId, partition }: PartitionKey, value: T): void {
    let partitions = this.#topics.get(topicId);
    if (partitions === undefined) {
      partitions = new Map();
      this.#topics.set(topicId, partitions);
    }
    if (!partitions.has(partition)) this.#size++;
    partitions.set(partition, value);
  }

  delete({ topicId, partition }: PartitionKey): boolean {
    const partitions = this.#topics.get(topicId);
    if (partitions?.delete(partition) !== true) return false;
    this.#size--;
    if (partitions.size === 0) this.#topics.delete(topicId);
    return true;
  }

  clear(): void {
    this.#topics.clear();
    this.#size = 0;
  }

  /** Iterates topic by topic. */
  *values(): Generator<T> {
    for (const partitions of this.#topics.values()) yield* partitions.values();
  }
}
