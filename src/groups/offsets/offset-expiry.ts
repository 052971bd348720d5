/**
 * Expires offsets unused for `offsets.retention.minutes` and empty groups without offsets
 * (KIP-211), and deletes groups on request. Each pass checks all groups, a bounded number per tick.
 * A group is restored if its tombstones fail to commit. Pure.
 */
import type { WallMs } from '../../base/units.js';
import type { GroupChange } from '../consumer/record-store.js';
import type { Group, OffsetGroup } from '../group.js';
import type { CommittedOffset } from '../group-records.js';
import type { AppendDone } from '../../coordinator/coordinator-log.js';
import type { Change, Ledger } from '../ledger.js';
import { EXPIRY_INTERVAL_MS, EXPIRY_STEP_GROUPS } from '../limits.js';

type Groups = Map<string, Group>;

/** Shared across leader epochs, so that frequent elections cannot postpone expiry forever. */
export class ExpiryTimes {
  /** In coordinator time, which starts at 0 and stops while another broker leads. */
  nextPassAt = EXPIRY_INTERVAL_MS;
}

export class OffsetExpiry {
  readonly #ledger: Ledger;
  readonly #times: ExpiryTimes;
  readonly #restoreGroup: (groupId: string) => void;
  #pass: IterableIterator<Group> | null = null;

  /** The callback restores a group whose removal failed. */
  constructor(ledger: Ledger, times: ExpiryTimes, restoreGroup: (groupId: string) => void) {
    this.#ledger = ledger;
    this.#times = times;
    this.#restoreGroup = restoreGroup;
  }

  /** One bounded step. `now` is coordinator time; `wallMs` is compared with record timestamps. */
  step(now: number, wallMs: WallMs, retentionMs: number, groups: Groups): void {
    if (this.#pass === null) {
      if (now < this.#times.nextPassAt) return;
      this.#times.nextPassAt = now + EXPIRY_INTERVAL_MS;
      // Iterate over a copy, so that a restored group waits for the next pass.
      this.#pass = [...groups.values()].values();
    }
    const changes: Change[] = [];
    const removed: string[] = [];
    for (let i = 0; i < EXPIRY_STEP_GROUPS; i++) {
      const { value: group, done } = this.#pass.next();
      if (done === true) {
        this.#pass = null;
        break;
      }
      if (groups.get(group.groupId) !== group || group.type === 'share') continue;
      const { offsets, isInUse } = this.#expired(group, wallMs, retentionMs);
      const isOver = !isInUse && group.isUnused;
      for (const change of isOver ? this.#end(group, groups) : offsets) changes.push(change);
      if (isOver) removed.push(group.groupId);
    }
    if (changes.length > 0) this.#write(changes, removed, null);
  }

  /** Removes an empty group and its offsets. */
  remove(group: Group, groups: Groups, done: AppendDone): void {
    this.#write(this.#end(group, groups), [group.groupId], done);
  }

  #write(changes: readonly Change[], removed: readonly string[], done: AppendDone | null): void {
    this.#ledger.write(changes, (error, baseOffset) => {
      if (error !== null) for (const groupId of removed) this.#restoreGroup(groupId);
      done?.(error, baseOffset);
    });
  }

  /** Removes the group from memory and returns the tombstones for its records. */
  #end(group: Group, groups: Groups): Change[] {
    const { groupId } = group;
    groups.delete(groupId);
    group.kill('COORDINATOR_NOT_AVAILABLE');
    const changes: Change[] = [];
    for (const key of this.#ledger.offsets.keysOf(groupId)) {
      if (this.#ledger.offsets.newest(key) === null) continue;
      changes.push({ kind: 'offset', key, value: null });
    }
    for (const key of this.#ledger.pending.liveKeysOf(groupId)) {
      if (this.#ledger.offsets.newest(key) !== null) continue;
      changes.push({ kind: 'offset', key, value: null });
    }
    const { consumers, groupWriter } = this.#ledger;
    const records: GroupChange[] = consumers.tombstones(groupId);
    const needsWriter = records.length > 0 || groupWriter.hasBacklog(groupId);
    if (this.#ledger.groupValue(groupId) !== null) {
      records.push({ kind: 'group', groupId, value: null });
    }
    // The writer must see the tombstones too, or its next retry would bring the group back.
    if (needsWriter) groupWriter.write(groupId, records, null);
    return [...changes, ...records];
  }

  #expired(group: OffsetGroup, wallMs: WallMs, retentionMs: number) {
    const { offsets: store, pending } = this.#ledger;
    const offsets: Change[] = [];
    let isInUse = pending.liveKeysOf(group.groupId).length > 0;
    for (const key of store.keysOf(group.groupId)) {
      const newest = store.newest(key);
      // A commit that is in flight counts as use; a removal in flight needs no second one.
      if (newest === null) continue;
      if (
        newest !== store.committed(key) ||
        pending.has(key) ||
        !isExpired(group, key.topic, newest, wallMs, retentionMs)
      ) {
        isInUse = true;
      } else {
        offsets.push({ kind: 'offset', key, value: null });
      }
    }
    return { offsets, isInUse };
  }
}

function isExpired(
  group: OffsetGroup,
  topic: string,
  { commitTimestamp, expireTimestamp }: CommittedOffset,
  wallMs: WallMs,
  retentionMs: number,
): boolean {
  const since = group.unusedSince(topic, commitTimestamp);
  if (since === null) return false;
  return expireTimestamp === -1 ? wallMs - since >= retentionMs : wallMs >= expireTimestamp;
}
