/** Applies the transactional records and markers of __consumer_offsets to the ledger. Pure. */
import { asBuffer } from '../../base/as-buffer.js';
import { assert } from '../../base/assert.js';
import type { Offset } from '../../base/units.js';
import type { TransactionalState } from '../../coordinator/state-machine.js';
import type { LogRecord } from '../../records/records.js';
import { decodeKey, decodeOffsetValue } from '../group-records.js';
import type { Change, Ledger } from '../ledger.js';
import type { PendingOffset } from './pending-offsets.js';

export class OffsetTransactions implements TransactionalState<Change> {
  readonly #ledger: Ledger;
  readonly #onEnded: (offsets: readonly PendingOffset[]) => void;

  /** `onEnded` receives the offsets of each transaction whose marker is committed. */
  constructor(ledger: Ledger, onEnded: (offsets: readonly PendingOffset[]) => void) {
    this.#ledger = ledger;
    this.#onEnded = onEnded;
  }

  get firstOpenOffset(): Offset {
    return this.#ledger.pending.firstOpenOffset;
  }

  replay(producerId: number, record: LogRecord): void {
    if (record.key === null || record.value === null) return;
    const key = decodeKey(asBuffer(record.key));
    if (key.kind !== 'offset') return;
    const value = decodeOffsetValue(asBuffer(record.value));
    this.#ledger.pending.add(producerId, record.offset, key, value);
  }

  apply(producerId: number, baseOffset: Offset, changes: readonly Change[]): void {
    for (const change of changes) {
      assert(change.kind === 'offset' && change.value !== null, 'a transaction only sets offsets');
      this.#ledger.pending.add(producerId, baseOffset, change.key, change.value);
    }
  }

  end(producerId: number, isCommit: boolean): () => void {
    const { pending, offsets } = this.#ledger;
    const { all, effective } = pending.end(producerId, isCommit);
    for (const { key, value } of effective) offsets.appended(key, value);
    return () => {
      for (const { key, value } of effective) offsets.settled(key, value, true);
      for (const offset of all) pending.remove(offset);
      this.#onEnded(all);
    };
  }
}
