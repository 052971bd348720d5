/**
 * The persisted state of a group coordinator: the last record of every key. Offsets are held
 * decoded, and group metadata as record bytes.
 */
import { asBuffer } from '../base/as-buffer.js';
import { LongKeyMap } from '../base/map-key.js';
import { type CoordinatorRecord, RECORD_FRAME_BYTES } from '../coordinator/coordinator-log.js';
import type { BatchDone, StateMachineContext } from '../coordinator/state-machine.js';
import { GroupWriter } from './consumer/group-writer.js';
import { ConsumerRecordStore, type GroupChange } from './consumer/record-store.js';
import {
  encodeConsumerKey,
  type CommittedOffset,
  decodeKey,
  decodeOffsetValue,
  encodeGroupKey,
  encodeOffsetKey,
  encodeOffsetCopy,
  encodeOffsetValue,
  isOffsetCopy,
} from './group-records.js';
import { type OffsetKey, OffsetStore } from './offsets/offset-store.js';
import { type PendingOffset, PendingOffsets } from './offsets/pending-offsets.js';

/** One record to write; a null value removes the key. */
export type Change =
  | {
      readonly kind: 'offset';
      readonly key: OffsetKey;
      readonly value: CommittedOffset | null;
      /** Repeats the current value, and so leaves pending offsets in place. */
      readonly isCopy?: boolean;
    }
  | GroupChange;

export class Ledger {
  readonly offsets = new OffsetStore();
  readonly pending = new PendingOffsets();
  readonly consumers = new ConsumerRecordStore();
  readonly groupWriter: GroupWriter;
  /** Writes through the runtime, which calls {@link apply} for each batch. */
  readonly write: StateMachineContext<Change>['write'];
  /** The last appended metadata record of each group. */
  readonly #groups = new LongKeyMap<Buffer>();
  #groupBytes = 0;

  constructor(write: StateMachineContext<Change>['write']) {
    this.write = write;
    this.groupWriter = new GroupWriter(write);
  }

  get liveRecords(): number {
    return this.#groups.size + this.offsets.liveCount + this.consumers.liveCount;
  }

  get liveBytes(): number {
    return this.#groupBytes + this.offsets.liveBytes + this.consumers.liveBytes;
  }

  groupValue(groupId: string): Buffer | null {
    return this.#groups.get(groupId) ?? null;
  }

  /** Every group with a record or an offset. */
  groupIds(): string[] {
    const ids = new LongKeyMap<null>();
    const { consumers, offsets, pending } = this;
    const lists = [this.#groups.keys(), consumers.groupIds(), offsets.groupIds()];
    for (const list of [...lists, pending.liveGroupIds()]) for (const id of list) ids.set(id, null);
    return [...ids.keys()];
  }

  /** Ignores unknown record types. Throws CORRUPT if a known type does not parse. */
  load(keyBytes: Uint8Array | null, valueBytes: Uint8Array | null): void {
    if (keyBytes === null) return;
    const key = decodeKey(asBuffer(keyBytes));
    if (key.kind === 'group') {
      this.#setGroup(key.groupId, valueBytes === null ? null : Buffer.from(valueBytes));
    } else if (key.kind === 'consumer') {
      this.consumers.set({ ...key, value: valueBytes === null ? null : Buffer.from(valueBytes) });
    } else if (key.kind === 'offset') {
      const value = valueBytes && decodeOffsetValue(asBuffer(valueBytes));
      this.offsets.load(key, value);
      if (!(valueBytes && value && isOffsetCopy(valueBytes, value))) this.pending.supersede(key);
    }
  }

  /** Nothing repeats this write, so the previous record counts again if the log refuses it. */
  writeGroupOnce(groupId: string, value: Buffer, done: (error: string | null) => void): void {
    const previous = this.groupValue(groupId);
    this.write([{ kind: 'group', groupId, value }], (error) => {
      if (error !== null && this.groupValue(groupId) === value) this.#setGroup(groupId, previous);
      done(error);
    });
  }

  /** Records a batch as in flight. Its offsets become visible to readers when it commits. */
  apply(changes: readonly Change[]): BatchDone {
    const removed: [groupId: string, value: Buffer][] = [];
    const superseded: PendingOffset[] = [];
    for (const change of changes) {
      if (change.kind === 'offset') {
        this.offsets.appended(change.key, change.value);
        if (change.isCopy === true) continue;
        for (const offset of this.pending.supersede(change.key)) superseded.push(offset);
        continue;
      }
      if (change.kind === 'consumer') {
        // Never rolled back: the group writer repeats it until it commits.
        this.consumers.set(change);
        continue;
      }
      const old = this.groupValue(change.groupId);
      if (change.value === null && old !== null) removed.push([change.groupId, old]);
      this.#setGroup(change.groupId, change.value);
    }
    return (isCommitted) => {
      for (const change of changes) {
        if (change.kind === 'offset') this.offsets.settled(change.key, change.value, isCommitted);
      }
      if (isCommitted) return;
      for (const offset of superseded) offset.isLive = true;
      // A group whose tombstone failed stays, so that its removal is retried.
      for (const [groupId, value] of removed) {
        if (!this.#groups.has(groupId)) this.#setGroup(groupId, value);
      }
    };
  }

  /** The last appended value of every key, read lazily. */
  *entries(): Generator<Change> {
    for (const groupId of this.groupIds()) {
      const value = this.groupValue(groupId);
      if (value !== null) yield { kind: 'group', groupId, value };
      yield* this.consumers.of(groupId).values();
      for (const key of this.offsets.keysOf(groupId)) {
        const offset = this.offsets.newest(key);
        if (offset === null) continue;
        yield { kind: 'offset', key, value: offset, isCopy: this.pending.has(key) };
      }
    }
  }

  #setGroup(groupId: string, value: Buffer | null): void {
    const old = this.#groups.get(groupId);
    if (old !== undefined) this.#groupBytes -= RECORD_FRAME_BYTES + groupId.length + old.length;
    if (value === null) {
      this.#groups.delete(groupId);
      return;
    }
    this.#groups.set(groupId, value);
    this.#groupBytes += RECORD_FRAME_BYTES + groupId.length + value.length;
  }
}

export function encodeChange(change: Change): CoordinatorRecord {
  if (change.kind === 'group') return { key: encodeGroupKey(change.groupId), value: change.value };
  if (change.kind === 'consumer') return { key: encodeConsumerKey(change), value: change.value };
  const { key, value, isCopy } = change;
  const encodeValue = isCopy === true ? encodeOffsetCopy : encodeOffsetValue;
  return {
    key: encodeOffsetKey(key.groupId, key.topic, key.partition),
    value: value === null ? null : encodeValue(value),
  };
}
