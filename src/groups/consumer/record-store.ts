/** The last written record of every consumer and share group key, for loading and snapshots. */
import { LongKeyMap } from '../../base/map-key.js';
import { RECORD_FRAME_BYTES } from '../../coordinator/coordinator-log.js';
import type { ConsumerKey } from '../group-records.js';

export type ConsumerRecord = ConsumerKey & { readonly value: Buffer | null };

/** A record of a consumer group, or the single record of a classic group. */
export type GroupChange =
  | ConsumerRecord
  | { readonly kind: 'group'; readonly groupId: string; readonly value: Buffer | null };

/** Identifies a key within its group. */
export function keyName({ type, memberId }: Pick<ConsumerKey, 'type' | 'memberId'>): string {
  return `${type}:${memberId ?? ''}`;
}

export class ConsumerRecordStore {
  liveCount = 0;
  liveBytes = 0;
  readonly #groups = new LongKeyMap<Map<string, ConsumerRecord>>();

  groupIds(): Iterable<string> {
    return this.#groups.keys();
  }

  /** A live view by {@link keyName}, without tombstones. */
  of(groupId: string): ReadonlyMap<string, ConsumerRecord> {
    return this.#groups.get(groupId) ?? new Map();
  }

  tombstones(groupId: string): ConsumerRecord[] {
    return Array.from(this.of(groupId).values(), (record) => ({ ...record, value: null }));
  }

  set(record: ConsumerRecord): void {
    const records = this.#groups.get(record.groupId) ?? new Map<string, ConsumerRecord>();
    const name = keyName(record);
    this.#count(records.get(name), -1);
    this.#count(record, 1);
    if (record.value === null) records.delete(name);
    else records.set(name, record);
    if (records.size === 0) this.#groups.delete(record.groupId);
    else this.#groups.set(record.groupId, records);
  }

  #count(record: ConsumerRecord | undefined, sign: 1 | -1): void {
    if (record === undefined || record.value === null) return;
    const keyBytes = record.groupId.length + (record.memberId?.length ?? 0);
    this.liveCount += sign;
    this.liveBytes += sign * (RECORD_FRAME_BYTES + keyBytes + record.value.length);
  }
}
