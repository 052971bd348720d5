/** Recognizes the batches of aborted transactions during one walk through a log. Pure. */
import { type BatchHeader, TRANSACTIONAL_BIT } from '../../records/batch.js';
import type { AbortedTransaction } from '../../records/transaction-marker.js';

export class AbortedFilter {
  /** By producer id, the oldest last. */
  readonly #pending = new Map<number, AbortedTransaction[]>();

  constructor(aborted: readonly AbortedTransaction[]) {
    for (const transaction of [...aborted].sort((a, b) => b.lastOffset - a.lastOffset)) {
      const list = this.#pending.get(transaction.producerId);
      if (list === undefined) this.#pending.set(transaction.producerId, [transaction]);
      else list.push(transaction);
    }
  }

  /** For data batches, in ascending order. */
  isAborted({ attributes, producerId, baseOffset, lastOffsetDelta }: BatchHeader): boolean {
    if ((attributes & TRANSACTIONAL_BIT) === 0) return false;
    const list = this.#pending.get(producerId) ?? [];
    while ((list.at(-1)?.lastOffset ?? Infinity) < baseOffset) list.pop();
    return (list.at(-1)?.firstOffset ?? Infinity) <= baseOffset + lastOffsetDelta;
  }
}
