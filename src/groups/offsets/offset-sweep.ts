/**
 * Reconciles stored offsets with the cluster's topics, after every load and every topic deletion.
 * It removes the offsets of deleted topics, and binds offsets that an older release stored without
 * a topic id to the topic that has their name. A pass runs in bounded steps and repeats if a write
 * fails; until it is done, readers use `isStale`. Pure; one instance per leader epoch.
 */
import type { CommittedOffset } from '../group-records.js';
import type { Change, Ledger } from '../ledger.js';
import { SWEEP_STEP_OFFSETS } from '../limits.js';
import type { OffsetKey } from './offset-store.js';
import type { PendingOffset } from './pending-offsets.js';
import { identityOf, isTopicDeleted, type TopicCatalog } from './topic-identity.js';

export class OffsetSweep {
  readonly #ledger: Ledger;
  /** Deleted since the last complete pass. Only needed for offsets without a topic id. */
  readonly #deletedNames = new Set<string>();
  #pass: Iterator<OffsetKey> | null = null;
  #needsPass = true;
  #isWriting = false;

  constructor(ledger: Ledger) {
    this.#ledger = ledger;
  }

  topicsDeleted(names: ReadonlySet<string>): void {
    for (const name of names) this.#deletedNames.add(name);
    this.#needsPass = true;
  }

  /** A transaction can outlast its topic, and the pass that followed the deletion. */
  transactionEnded(catalog: TopicCatalog | null, offsets: readonly PendingOffset[]): void {
    this.#needsPass ||=
      catalog === null || offsets.some(({ key, value }) => this.isStale(catalog, key.topic, value));
  }

  /** Whether the offset belongs to a deleted topic. */
  isStale(catalog: TopicCatalog, name: string, { identity }: CommittedOffset): boolean {
    if (identity === undefined) return this.#deletedNames.has(name);
    return isTopicDeleted(catalog, name, identity);
  }

  step(catalog: TopicCatalog): void {
    if (this.#isWriting) return;
    if (this.#pass === null && !this.#needsPass) {
      this.#deletedNames.clear();
      return;
    }
    if (this.#pass === null) {
      this.#pass = this.#keys();
      this.#needsPass = false;
    }
    const changes: Change[] = [];
    for (let i = 0; i < SWEEP_STEP_OFFSETS; i++) {
      const { value: key, done } = this.#pass.next();
      if (done === true) {
        this.#pass = null;
        break;
      }
      const change = this.#changeFor(catalog, key);
      if (change === null) continue;
      // The change would supersede a pending offset, which may belong to a newer topic.
      if (this.#ledger.pending.has(key)) this.#needsPass = true;
      else changes.push(change);
    }
    this.#isWriting = true;
    this.#ledger.write(changes, (error) => {
      this.#isWriting = false;
      if (error !== null) this.#needsPass = true;
    });
  }

  *#keys(): Generator<OffsetKey> {
    const { offsets } = this.#ledger;
    for (const groupId of offsets.groupIds()) yield* offsets.keysOf(groupId);
  }

  #changeFor(catalog: TopicCatalog, key: OffsetKey): Change | null {
    const { offsets } = this.#ledger;
    const value = offsets.newest(key);
    const committed = offsets.committed(key);
    // The write in flight may fail and leave the stale offset in place.
    if (committed !== null && committed !== value && this.isStale(catalog, key.topic, committed)) {
      this.#needsPass = true;
    }
    if (value === null) return null;
    if (this.isStale(catalog, key.topic, value)) return { kind: 'offset', key, value: null };
    const topic = catalog.topics.get(key.topic);
    if (value.identity !== undefined || topic === undefined) return null;
    return { kind: 'offset', key, value: { ...value, identity: identityOf(topic) } };
  }
}
