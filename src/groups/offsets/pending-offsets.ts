/**
 * The offsets of transactions whose marker is not committed yet (KIP-447). As in Kafka, the order
 * of the offset records decides which value a key ends up with, and not the order of the markers.
 * Pure.
 */
import { LongKeyMap } from '../../base/map-key.js';
import type { Offset } from '../../base/units.js';
import type { CommittedOffset } from '../group-records.js';
import type { OffsetKey } from './offset-store.js';

export type PendingOffset = {
  readonly key: OffsetKey;
  readonly value: CommittedOffset;
  /** False once its marker is appended, or a later record of the key has taken effect. */
  isLive: boolean;
};

type Transaction = { readonly firstOffset: Offset; readonly offsets: Set<PendingOffset> };

const NONE: readonly PendingOffset[] = [];

export class PendingOffsets {
  /** Transactions without a marker by producer id, in the order of their first record. */
  readonly #open = new Map<number, Transaction>();
  /** By group and partition, in log order. */
  readonly #groups = new LongKeyMap<Map<string, readonly PendingOffset[]>>();
  #size = 0;

  get size(): number {
    return this.#size;
  }

  /** Log offset of the oldest record that has no marker, or Infinity. */
  get firstOpenOffset(): Offset {
    return this.#open.values().next().value?.firstOffset ?? Infinity;
  }

  of(key: OffsetKey): readonly PendingOffset[] {
    return this.#groups.get(key.groupId)?.get(partitionName(key)) ?? NONE;
  }

  has(key: OffsetKey): boolean {
    return this.of(key).length > 0;
  }

  /** The keys of a group that a commit marker would still change. */
  liveKeysOf(groupId: string): OffsetKey[] {
    const lists = [...(this.#groups.get(groupId)?.values() ?? [])];
    return lists.flatMap((list) => list.find(({ isLive }) => isLive)?.key ?? []);
  }

  liveGroupIds(): string[] {
    return [...this.#groups.keys()].filter((groupId) => this.liveKeysOf(groupId).length > 0);
  }

  add(producerId: number, logOffset: Offset, key: OffsetKey, value: CommittedOffset): void {
    const transaction = this.#open.get(producerId) ?? {
      firstOffset: logOffset,
      offsets: new Set(),
    };
    this.#open.set(producerId, transaction);
    const earlier = this.of(key).find((offset) => transaction.offsets.has(offset));
    if (earlier !== undefined) {
      transaction.offsets.delete(earlier);
      this.remove(earlier);
    }
    const offset = { key, value, isLive: true };
    transaction.offsets.add(offset);
    this.#set(key, [...this.of(key), offset]);
  }

  /** Call for a record outside a transaction. Returns the offsets that it supersedes. */
  supersede(key: OffsetKey): readonly PendingOffset[] {
    if (this.#size === 0) return NONE;
    const live = this.of(key).filter(({ isLive }) => isLive);
    for (const offset of live) offset.isLive = false;
    return live;
  }

  /**
   * Call when a marker is appended. Returns the transaction's offsets, which the caller removes
   * once the marker is committed, and those among them that take effect.
   */
  end(producerId: number, isCommit: boolean) {
    const all = [...(this.#open.get(producerId)?.offsets ?? NONE)];
    this.#open.delete(producerId);
    const effective = all.filter(({ isLive }) => isCommit && isLive);
    for (const offset of effective) {
      const list = this.of(offset.key);
      for (const earlier of list.slice(0, list.indexOf(offset))) earlier.isLive = false;
    }
    for (const offset of all) offset.isLive = false;
    return { all, effective };
  }

  remove(offset: PendingOffset): void {
    const others = this.of(offset.key).filter((other) => other !== offset);
    this.#set(offset.key, others);
  }

  #set(key: OffsetKey, list: readonly PendingOffset[]): void {
    this.#size += list.length - this.of(key).length;
    const lists = this.#groups.get(key.groupId) ?? new Map<string, readonly PendingOffset[]>();
    if (list.length > 0) lists.set(partitionName(key), list);
    else lists.delete(partitionName(key));
    if (lists.size > 0) this.#groups.set(key.groupId, lists);
    else this.#groups.delete(key.groupId);
  }
}

function partitionName({ topic, partition }: OffsetKey): string {
  return `${topic}/${partition}`;
}
