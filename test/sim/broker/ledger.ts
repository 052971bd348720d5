/**
 * What the producers sent and intended. Markers, EndTxn responses and fetched offsets each reveal a
 * transaction's outcome, and all must agree.
 */
import { Violation } from '../world.js';

export type Outcome = 'commit' | 'abort';

export type ProducerIdentity = { readonly producerId: number; readonly producerEpoch: number };

export type Transaction = {
  /** Increases over time. It is also the consumer offset that the transaction commits. */
  readonly serial: number;
  readonly transactionalId: string;
  /** What its EndTxn asks for. */
  intent: Outcome | null;
  outcome: Outcome | null;
  hasOffset: boolean;
  /** A newer epoch had been granted before it asked to end. */
  isFenced: boolean;
};

export type SentBatch = {
  readonly bytes: Buffer;
  readonly transaction: Transaction | null;
  /** Set when Raft commits it. */
  baseOffset: number | null;
};

export class Ledger {
  /** By serial number, which each record carries as a header. */
  readonly batches: SentBatch[] = [];
  readonly transactions: Transaction[] = [];
  /** The highest epoch that InitProducerId returned, by producer id. */
  readonly #grantedEpochs = new Map<number, number>();
  acked = 0;

  begin(transactionalId: string): Transaction {
    const serial = this.transactions.length;
    const state = { intent: null, outcome: null, hasOffset: false, isFenced: false };
    const transaction = { serial, transactionalId, ...state };
    this.transactions.push(transaction);
    return transaction;
  }

  onEpochGranted(granted: ProducerIdentity): void {
    if (!this.isFenced(granted)) this.#grantedEpochs.set(granted.producerId, granted.producerEpoch);
  }

  isFenced({ producerId, producerEpoch }: ProducerIdentity): boolean {
    return producerEpoch < (this.#grantedEpochs.get(producerId) ?? 0);
  }

  reveal(transaction: Transaction, outcome: Outcome, source: string): void {
    const what = `${source} ${outcome}s ${JSON.stringify(transaction)}`;
    if ((transaction.outcome ?? outcome) !== outcome) throw new Violation('T2', what);
    if (outcome === 'commit' && transaction.intent !== 'commit') throw new Violation('T3', what);
    if (outcome === 'commit' && transaction.isFenced) throw new Violation('P4', what);
    transaction.outcome = outcome;
  }

  /** The newest consumer offset that is known to be committed, or -1. */
  committedOffset(id: string): number {
    return this.transactions.findLastIndex(
      (each) => each.transactionalId === id && each.hasOffset && each.outcome === 'commit',
    );
  }

  /** `offsetMin` was committed before the OffsetFetch was sent. */
  checkFetchedOffset(id: string, offset: number, offsetMin: number): void {
    const what = `the group of ${id} has offset ${offset}`;
    if (offset < offsetMin) throw new Violation('T5', `${what} after a commit of ${offsetMin}`);
    if (offset < 0) return;
    const transaction = this.transactions[offset];
    const mayCommit = transaction?.intent === 'commit' && transaction.outcome !== 'abort';
    if (!mayCommit) throw new Violation('T5', `${what} of ${JSON.stringify(transaction)}`);
    this.reveal(transaction, 'commit', 'OffsetFetch');
  }
}
