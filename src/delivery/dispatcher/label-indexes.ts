/**
 * The label indexes of one subscription partition, and the task that fills them. An index outlives
 * its consumers' requests for a while. Without any index, the table does no work for selectors.
 */
import type { Deadline } from '../../base/deadlines.js';
import { SortedSet } from '../../base/sorted-set.js';
import type { Classifier } from '../filter/classifier.js';
import { type Entry, LabelIndex } from './label-index.js';
import {
  CLASSIFY_BATCH_MAX,
  CLASSIFY_CHARS_MAX,
  IDLE_LABEL_INDEX_MS,
  IDLE_LABEL_INDEXES_MAX,
  IDLE_LABELS_MAX,
  TAKE_COUNT_MAX,
} from './limits.js';
import type { RunTable } from './run-table.js';
import { ask, type Task } from './source-tasks.js';
import type { SubscriptionHost } from './subscription-host.js';
import { inDeliveryOrder, type TrackedRun } from './tracked-run.js';

type Kept = { readonly index: LabelIndex; usedAt: number };

export class LabelIndexes {
  readonly #table: RunTable;
  readonly #host: SubscriptionHost;
  readonly #wanted: () => Set<Classifier>;
  readonly #timer: Deadline;
  /** Least recently filled first. */
  readonly #kept = new Map<Classifier, Kept>();
  #available: SortedSet<TrackedRun> | null = null;

  /** `wanted` lists the classifiers of the waiting requests. */
  constructor(table: RunTable, host: SubscriptionHost, wanted: () => Set<Classifier>) {
    this.#table = table;
    this.#host = host;
    this.#wanted = wanted;
    this.#timer = host.deadlines.create(() => this.#prune());
  }

  get(classifier: Classifier): LabelIndex {
    let kept = this.#kept.get(classifier);
    if (kept === undefined) {
      this.#available ??= this.#observeTable();
      kept = { index: new LabelIndex(this.#table, this.#available), usedAt: this.#host.now() };
      this.#kept.set(classifier, kept);
      // Deferred, so that a burst of new selectors is pruned once.
      if (this.#kept.size > IDLE_LABEL_INDEXES_MAX) this.#pruneAt(kept.usedAt);
    }
    return kept.index;
  }

  /** Labels one request's worth of messages. The indexes take turns. */
  *fill(needed: ReadonlySet<LabelIndex>): Task {
    const batches: { classifier: Classifier; kept: Kept; entries: Entry[] }[] = [];
    let countLeft = TAKE_COUNT_MAX;
    let charsLeft = CLASSIFY_CHARS_MAX;
    for (const [classifier, kept] of this.#kept) {
      if (countLeft <= 0 || charsLeft <= 0) break;
      if (!needed.has(kept.index)) continue;
      const entries = kept.index.unlabelled(Math.min(countLeft, CLASSIFY_BATCH_MAX));
      batches.push({ classifier, kept, entries });
      countLeft -= entries.length;
      charsLeft -= classifier.length;
    }
    if (batches.length === 0) return;
    const response = yield* ask('classify', {
      batches: batches.map(({ classifier, entries }) => {
        return { classifier, offsets: entries.map(({ baseOffset }) => baseOffset) };
      }),
    });
    for (const [i, { classifier, kept, entries }] of batches.entries()) {
      const labels = response[i] ?? [];
      // The first has had its turn, even if its selector needs more for one message.
      if ((i > 0 && labels.length === 0) || this.#kept.get(classifier) !== kept) continue;
      kept.index.label(entries, labels);
      kept.usedAt = this.#host.now();
      this.#kept.delete(classifier);
      this.#kept.set(classifier, kept);
    }
    let size = 0;
    for (const { index } of this.#kept.values()) size += index.size;
    if (size > IDLE_LABELS_MAX) this.#prune();
  }

  close(): void {
    this.#host.deadlines.cancel(this.#timer);
  }

  #observeTable(): SortedSet<TrackedRun> {
    const available = new SortedSet<TrackedRun>(inDeliveryOrder);
    for (const run of this.#table.all) if (run.status.state === 'available') available.add(run);
    this.#table.availability = {
      runs: available,
      onAvailable: (run) => {
        for (const [classifier, { index }] of this.#kept) {
          if (!index.add(run)) this.#kept.delete(classifier);
        }
      },
    };
    this.#pruneAt(this.#host.now() + IDLE_LABEL_INDEX_MS);
    return available;
  }

  #pruneAt(at: number): void {
    this.#host.deadlines.set(this.#timer, Math.min(at, this.#timer.at));
  }

  /** Discards the indexes without a waiting request that are old, or over the limits. */
  #prune(): void {
    const now = this.#host.now();
    const wanted = this.#wanted();
    let count = 0;
    let size = 0;
    for (const [classifier, kept] of [...this.#kept].reverse()) {
      if (wanted.has(classifier)) {
        kept.usedAt = now;
        continue;
      }
      count += 1;
      size += kept.index.size;
      const isOver = count > IDLE_LABEL_INDEXES_MAX || size > IDLE_LABELS_MAX;
      if (isOver || now >= kept.usedAt + IDLE_LABEL_INDEX_MS) this.#kept.delete(classifier);
    }
    if (this.#kept.size > 0) return this.#pruneAt(now + IDLE_LABEL_INDEX_MS);
    this.#available = null;
    this.#table.availability = null;
  }
}
