/**
 * The available messages of a subscription partition by their label under one classifier. It is
 * filled on demand, in delivery order, and is not replicated. Pure.
 *
 *     ──── labelled, or in `#unlabelled` ────┤ cursor ├──── not looked at yet ────▶
 *
 * An entry is not removed when its message is leased or settled, so readers check the table.
 */
import { SortedSet } from '../../base/sorted-set.js';
import type { Offset } from '../../base/units.js';
import { NO_LABEL } from '../filter/classifier.js';
import { groupIdOf } from '../message-source.js';
import { UNLABELLED_COUNT_MAX } from './limits.js';
import type { RunTable } from './run-table.js';
import { endOf, inDeliveryOrder, type Place, type TrackedRun } from './tracked-run.js';

/** One message. */
export type Entry = Place & { readonly groupId: number; readonly keyHash: number; label: number };

/** Outdated entries are not worth removing below this number. */
const OUTDATED_COUNT_MIN = 1_024;

const byLabel = (a: Entry, b: Entry): number => a.label - b.label || inDeliveryOrder(a, b);

export class LabelIndex {
  readonly #table: RunTable;
  readonly #available: SortedSet<TrackedRun>;
  readonly #labelled = new EntrySet(byLabel);
  readonly #unlabelled = new EntrySet(inDeliveryOrder);
  #cursor: Place = { priority: Infinity, sequence: 0, baseOffset: 0 };

  /** `available` has the table's available runs in delivery order. */
  constructor(table: RunTable, available: SortedSet<TrackedRun>) {
    this.#table = table;
    this.#available = available;
  }

  get size(): number {
    return this.#labelled.size + this.#unlabelled.size;
  }

  get isComplete(): boolean {
    return this.#unlabelled.size === 0 && this.#nextRun() === undefined;
  }

  /** For messages that have become available. Returns false if the index has to be discarded. */
  add(run: TrackedRun): boolean {
    if (inDeliveryOrder(run, this.#cursor) > 0) return true;
    if (this.#unlabelled.size + run.count > UNLABELLED_COUNT_MAX) return false;
    const isCursorInside = run.sequence === this.#cursor.sequence;
    const end = Math.min(endOf(run), isCursorInside ? this.#cursor.baseOffset + 1 : Infinity);
    for (let at = run.baseOffset; at < end; at++) this.#unlabelled.add(entryOf(run, at));
    return true;
  }

  /** The first entry with the label behind `after`, unless an unlabelled message precedes it. */
  next(label: number, after: Place | null): Entry | undefined {
    const entry = this.#labelled.sorted.search((it) =>
      it.label === label ? after === null || inDeliveryOrder(it, after) > 0 : it.label > label,
    );
    if (entry?.label !== label) return undefined;
    const unlabelled = this.#unlabelled.sorted.first;
    return unlabelled === undefined || inDeliveryOrder(entry, unlabelled) < 0 ? entry : undefined;
  }

  /** The available run that holds the entry's message. An entry without one is removed. */
  resolve(entry: Entry): TrackedRun | undefined {
    const run = this.#table.from(entry.baseOffset);
    const isSame = run?.sequence === entry.sequence && run.baseOffset <= entry.baseOffset;
    if (isSame && run.status.state === 'available') return run;
    this.#labelled.delete(entry);
    return undefined;
  }

  /** The first messages that need a label, by offset. */
  unlabelled(countMax: number): Entry[] {
    const unlabelled = this.#unlabelled;
    for (let run = this.#nextRun(); run && unlabelled.size < countMax; run = this.#nextRun()) {
      const isCursorInside = inDeliveryOrder(run, this.#cursor) <= 0;
      const from = isCursorInside ? this.#cursor.baseOffset + 1 : run.baseOffset;
      const end = Math.min(endOf(run), from + countMax - unlabelled.size);
      for (let at = from; at < end; at++) unlabelled.add(entryOf(run, at));
      this.#cursor = { priority: run.priority, sequence: run.sequence, baseOffset: end - 1 };
    }
    const entries: Entry[] = [];
    for (const entry of unlabelled.sorted) if (entries.push(entry) >= countMax) break;
    return entries.sort((a, b) => a.baseOffset - b.baseOffset);
  }

  /** Applies the labels of the first of these entries. */
  label(entries: readonly Entry[], labels: readonly number[]): void {
    for (const [i, entry] of entries.slice(0, labels.length).entries()) {
      this.#unlabelled.delete(entry);
      entry.label = labels[i] as number;
      if (entry.label !== NO_LABEL) this.#labelled.add(entry);
    }
    if (this.#labelled.size < 2 * this.#table.counts.available + OUTDATED_COUNT_MIN) return;
    for (const entry of [...this.#labelled.sorted]) this.resolve(entry);
  }

  /** The first available run with a message after the cursor. */
  #nextRun(): TrackedRun | undefined {
    const { priority, sequence, baseOffset } = this.#cursor;
    return this.#available.search(
      (run) =>
        (priority - run.priority || run.sequence - sequence || endOf(run) - 1 - baseOffset) > 0,
    );
  }
}

/** A sorted set with a size, which ignores an entry that it already has. */
class EntrySet {
  readonly sorted: SortedSet<Entry>;
  size = 0;
  readonly #compare: (a: Entry, b: Entry) => number;

  constructor(compare: (a: Entry, b: Entry) => number) {
    this.sorted = new SortedSet(compare);
    this.#compare = compare;
  }

  add(entry: Entry): void {
    const next = this.sorted.search((other) => this.#compare(other, entry) >= 0);
    if (next !== undefined && this.#compare(next, entry) === 0) return;
    this.sorted.add(entry);
    this.size += 1;
  }

  delete(entry: Entry): void {
    if (this.sorted.delete(entry)) this.size -= 1;
  }
}

function entryOf(run: TrackedRun, baseOffset: Offset): Entry {
  const { priority, sequence, keyHash } = run;
  return { priority, sequence, baseOffset, groupId: groupIdOf(run), keyHash, label: NO_LABEL };
}
