/**
 * Numeric aliases for partitions on one connection. The first message about a partition assigns the
 * next number, and later messages carry only that number. An alias cannot be reassigned and ends
 * with the connection. Pure.
 */
import type { PartitionKey } from '../../base/partition-key.js';
import { PartitionMap } from '../../base/partition-map.js';

/** Further partitions are named in full in every message. */
const NUMBERS_MAX = 65_536;

export class SentAliases {
  readonly #numbers = new PartitionMap<number>();

  /** The alias already sent to the peer, or null. */
  find(group: PartitionKey): number | null {
    return this.#numbers.get(group) ?? null;
  }

  /** Assigns the next alias, or returns null at the limit. */
  assign(group: PartitionKey): number | null {
    const number = this.#numbers.size;
    if (number >= NUMBERS_MAX) return null;
    this.#numbers.set(group, number);
    return number;
  }

  clear(): void {
    this.#numbers.clear();
  }
}

export class ReceivedAliases {
  #groups: PartitionKey[] = [];

  find(number: number): PartitionKey | null {
    return this.#groups[number] ?? null;
  }

  /** Returns false unless `number` is the next in sequence. */
  add(number: unknown, group: PartitionKey): boolean {
    if (number !== this.#groups.length || number >= NUMBERS_MAX) return false;
    this.#groups.push(group);
    return true;
  }

  clear(): void {
    this.#groups = [];
  }
}
