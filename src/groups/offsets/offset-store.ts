/**
 * The offsets of a coordinator's groups. Each key has two values: `committed`, which readers see,
 * and `newest`, the last one appended. A snapshot copies `newest`, so that it does not undo a write
 * in flight. Invariant: the two are equal while no append is in flight. Pure.
 */
import { assert } from '../../base/assert.js';
import { LongKeyMap } from '../../base/map-key.js';
import { type CommittedOffset, offsetValueBytes } from '../group-records.js';

/** Key bytes besides the names: version, two lengths, partition; and a record's own framing. */
const RECORD_OVERHEAD_BYTES = 10 + 12;

type Slot = {
  /** Null: no offset, or removed. */
  committed: CommittedOffset | null;
  newest: CommittedOffset | null;
  /** The values of the appends that have not completed, in order. Null if there are none. */
  inFlight: (CommittedOffset | null)[] | null;
};

type Topics = Map<string, Map<number, Slot>>;

export type OffsetKey = {
  readonly groupId: string;
  readonly topic: string;
  readonly partition: number;
};

export class OffsetStore {
  readonly #groups = new LongKeyMap<Topics>();
  #liveCount = 0;
  #liveBytes = 0;
  #inFlight = 0;

  /** Number of offsets that a snapshot would copy. */
  get liveCount(): number {
    return this.#liveCount;
  }

  /** Their approximate size in the log. */
  get liveBytes(): number {
    return this.#liveBytes;
  }

  get inFlight(): number {
    return this.#inFlight;
  }

  groupIds(): IterableIterator<string> {
    return this.#groups.keys();
  }

  hasGroup(groupId: string): boolean {
    return this.#groups.has(groupId);
  }

  committed(key: OffsetKey): CommittedOffset | null {
    return this.#slot(key)?.committed ?? null;
  }

  newest(key: OffsetKey): CommittedOffset | null {
    return this.#slot(key)?.newest ?? null;
  }

  /** The committed value, unless another may follow it in the log. */
  certain(key: OffsetKey): CommittedOffset | null {
    const slot = this.#slot(key);
    return slot?.inFlight === null ? slot.committed : null;
  }

  /** Topics and partitions with a committed offset, in the order of their first commit. */
  *committedOf(groupId: string): Generator<[string, Array<[number, CommittedOffset]>]> {
    for (const [topic, partitions] of this.#groups.get(groupId) ?? []) {
      const offsets: Array<[number, CommittedOffset]> = [];
      for (const [partition, { committed }] of partitions) {
        if (committed !== null) offsets.push([partition, committed]);
      }
      if (offsets.length > 0) yield [topic, offsets];
    }
  }

  /** All keys of a group, also those whose newest value is a removal in flight. */
  *keysOf(groupId: string): Generator<OffsetKey> {
    for (const [topic, partitions] of this.#groups.get(groupId) ?? []) {
      for (const partition of partitions.keys()) yield { groupId, topic, partition };
    }
  }

  /** Read from the log: committed by definition. Null removes. */
  load(key: OffsetKey, value: CommittedOffset | null): void {
    const slot = this.#makeSlot(key);
    slot.committed = value;
    this.#setNewest(key, slot, value);
    this.#dropIfUnused(key, slot);
  }

  /** Records an append in flight. Exactly one call of `settled` must follow. */
  appended(key: OffsetKey, value: CommittedOffset | null): void {
    const slot = this.#makeSlot(key);
    slot.inFlight ??= [];
    slot.inFlight.push(value);
    this.#inFlight += 1;
    this.#setNewest(key, slot, value);
  }

  /** Completes an append. It has committed, in order, or the log has refused it. */
  settled(key: OffsetKey, value: CommittedOffset | null, isCommitted: boolean): void {
    const slot = this.#slot(key);
    assert(slot !== undefined && slot.inFlight !== null, 'an offset commit completed twice');
    if (isCommitted) slot.committed = value;
    const { inFlight } = slot;
    inFlight.splice(isCommitted ? inFlight.indexOf(value) : inFlight.lastIndexOf(value), 1);
    this.#inFlight -= 1;
    if (inFlight.length > 0) return this.#setNewest(key, slot, inFlight.at(-1) ?? null);
    slot.inFlight = null;
    this.#setNewest(key, slot, slot.committed);
    this.#dropIfUnused(key, slot);
  }

  clear(): void {
    this.#groups.clear();
    this.#liveCount = 0;
    this.#liveBytes = 0;
    this.#inFlight = 0;
  }

  #slot({ groupId, topic, partition }: OffsetKey): Slot | undefined {
    return this.#groups.get(groupId)?.get(topic)?.get(partition);
  }

  #makeSlot({ groupId, topic, partition }: OffsetKey): Slot {
    let topics = this.#groups.get(groupId);
    if (topics === undefined) this.#groups.set(groupId, (topics = new Map()));
    let partitions = topics.get(topic);
    if (partitions === undefined) topics.set(topic, (partitions = new Map()));
    let slot = partitions.get(partition);
    if (slot === undefined) {
      slot = { committed: null, newest: null, inFlight: null };
      partitions.set(partition, slot);
    }
    return slot;
  }

  #setNewest(key: OffsetKey, slot: Slot, value: CommittedOffset | null): void {
    if (slot.newest !== null) {
      this.#liveCount -= 1;
      this.#liveBytes -= recordBytes(key, slot.newest);
    }
    slot.newest = value;
    if (value === null) return;
    this.#liveCount += 1;
    this.#liveBytes += recordBytes(key, value);
  }

  #dropIfUnused({ groupId, topic, partition }: OffsetKey, slot: Slot): void {
    if (slot.committed !== null || slot.newest !== null || slot.inFlight !== null) return;
    const topics = this.#groups.get(groupId);
    const partitions = topics?.get(topic);
    if (topics === undefined || partitions === undefined) return;
    partitions.delete(partition);
    if (partitions.size === 0) topics.delete(topic);
    if (topics.size === 0) this.#groups.delete(groupId);
  }
}

function recordBytes({ groupId, topic }: OffsetKey, value: CommittedOffset): number {
  return RECORD_OVERHEAD_BYTES + groupId.length + topic.length + offsetValueBytes(value);
}
