/**
 * The ready messages that one request may lease, given its selector and the owners of the groups.
 * Valid for one step, during which leasing only removes messages from it. Pure.
 */
import { FAILED_LABEL } from '../filter/classifier.js';
import type { Entry, LabelIndex } from './label-index.js';
import type { RunTable } from './run-table.js';
import { endOf, inDeliveryOrder, type Place, slice, type TrackedRun } from './tracked-run.js';

export type Labelled = { readonly index: LabelIndex; readonly label: number };

export class ConsumerView {
  /** Limits it to the consumer's own groups. */
  isHeldBack = false;

  readonly #table: RunTable;
  readonly #consumerId: string;
  readonly #labelled: Labelled | null;
  /** The entries up to here cannot be leased. */
  #passed: Place | null = null;
  #blockedKeys: Set<number> | null = null;

  constructor(table: RunTable, consumerId: string, labelled: Labelled | null) {
    this.#table = table;
    this.#consumerId = consumerId;
    this.#labelled = labelled;
  }

  /** The selector's index, if that may still find more among the tracked messages. */
  get incompleteIndex(): LabelIndex | null {
    const index = this.#labelled?.index;
    return index === undefined || index.isComplete ? null : index;
  }

  /** The selector has thrown on a message that is still available. */
  get hasFailed(): boolean {
    const index = this.#labelled?.index;
    for (
      let entry = index?.next(FAILED_LABEL, null);
      entry;
      entry = index?.next(FAILED_LABEL, entry)
    ) {
      if (index?.resolve(entry) !== undefined) return true;
    }
    return false;
  }

  /** The first messages in delivery order. With a selector, at most `countMax` of them. */
  first(countMax = 1): TrackedRun | undefined {
    if (this.#labelled !== null) return this.#firstSelected(this.#labelled, countMax);
    const { ready, groups } = this.#table;
    const own = groups.firstOf(this.#consumerId);
    return this.isHeldBack ? own : earlier(own, earlier(ready.first, groups.firstFree));
  }

  #firstSelected({ index, label }: Labelled, countMax: number): TrackedRun | undefined {
    for (;;) {
      const entry = index.next(label, this.#passed);
      if (entry === undefined) return undefined;
      const run = this.#isAllowed(entry) ? index.resolve(entry) : undefined;
      if (run !== undefined && this.#isKeyFree(run, entry)) {
        const endMax = Math.min(endOf(run), entry.baseOffset + countMax);
        let last = entry;
        while (last.baseOffset + 1 < endMax) {
          const next = index.next(label, last);
          if (next?.sequence !== run.sequence || next.baseOffset !== last.baseOffset + 1) break;
          last = next;
        }
        return slice(run, entry.baseOffset, last.baseOffset + 1);
      }
      this.#passed = entry;
    }
  }

  #isAllowed({ groupId, keyHash }: Entry): boolean {
    if (this.#blockedKeys?.has(keyHash)) return false;
    const consumerId = groupId === 0 ? null : this.#table.groups.consumerOf(groupId);
    return consumerId === null ? !this.isHeldBack : consumerId === this.#consumerId;
  }

  #isKeyFree(run: TrackedRun, { baseOffset, keyHash }: Entry): boolean {
    if (keyHash === 0) return true;
    const first = this.#table.firstOfKey(keyHash);
    if (first === run && baseOffset === run.baseOffset) return true;
    // With priorities, the first message of a key may come later in delivery order.
    if (first?.status.state !== 'available' || inDeliveryOrder(first, run) <= 0) {
      this.#blockedKeys ??= new Set();
      this.#blockedKeys.add(keyHash);
    }
    return false;
  }
}

function earlier(a: TrackedRun | undefined, b: TrackedRun | undefined): TrackedRun | undefined {
  return a === undefined || (b !== undefined && inDeliveryOrder(b, a) < 0) ? b : a;
}
