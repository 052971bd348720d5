/**
 * The reference model of a partition: every batch that Raft committed, never compacted, with the
 * outcome of its transaction. It shares no transaction or compaction code with the broker.
 */
import {
  BATCH_CRC_START,
  type BatchHeader,
  CONTROL_BIT,
  nextOffsetOf,
  readBatchHeader,
} from '#src/records/batch.js';
import { iterateRecords, type LogRecord } from '#src/records/records.js';
import { Violation, type World } from '../world.js';
import { CommitTracker } from './commit-tracker.js';
import type { Ledger, Outcome, Transaction } from './ledger.js';

export type CommittedBatch = {
  readonly header: BatchHeader;
  readonly bytes: Buffer;
  readonly transaction: Transaction | null;
  /** A batch outside a transaction is `commit` from the start. */
  state: Outcome | 'open' | 'marker';
  /** The marker that ended its transaction. */
  markerOffset: number | null;
};

export type Entry = {
  readonly batch: CommittedBatch;
  readonly record: LogRecord;
  readonly key: string;
};

export class CommittedLog {
  readonly partition: number;
  readonly commits: CommitTracker;
  /** By offset. */
  readonly entries: Entry[] = [];
  /** The highest offset that DeleteRecords has asked for. */
  deletedBelow = 0;
  /** The highest point that any replica has seen committed. */
  compactionPoint = 0;
  readonly #world: World;
  readonly #ledger: Ledger;
  /** By producer id. */
  readonly #open = new Map<number, CommittedBatch[]>();
  /** The offset of each key's newest record that is neither open nor aborted. */
  readonly #newest = new Map<string, number>();

  constructor(partition: number, world: World, ledger: Ledger) {
    this.partition = partition;
    this.commits = new CommitTracker(`partition ${partition}`, (bytes) => this.#commit(bytes));
    this.#world = world;
    this.#ledger = ledger;
  }

  get endOffset(): number {
    return this.entries.length;
  }

  /** An upper bound for the brokers' value. Deleted records hold nothing back. */
  get lastStableOffset(): number {
    const open = this.entries.slice(this.deletedBelow).find(({ batch }) => batch.state === 'open');
    return open?.record.offset ?? this.endOffset;
  }

  isSuperseded({ key, record }: Entry): boolean {
    return (this.#newest.get(key) ?? -1) > record.offset;
  }

  violation(invariant: string, message: string): Violation {
    return new Violation(invariant, `partition ${this.partition}: ${message}`);
  }

  #commit(bytes: Buffer): void {
    const header = readBatchHeader(bytes, 0);
    const { producerId, producerEpoch, baseOffset } = header;
    const records = [...iterateRecords(bytes, 0)];
    const first = records[0] as LogRecord;
    const isMarker = (header.attributes & CONTROL_BIT) !== 0;
    const transaction = isMarker ? null : this.#matchSent(bytes, first);
    const state = isMarker ? 'marker' : 'open';
    const batch: CommittedBatch = { header, bytes, transaction, state, markerOffset: null };
    for (const record of records) this.entries.push({ batch, record, key: String(record.key) });
    const what = isMarker ? outcomeOf(first) : `data of ${transaction?.serial ?? 'no transaction'}`;
    this.#world.note(`log ${this.partition}@${baseOffset} ${producerId}/${producerEpoch} ${what}`);
    if (isMarker) this.#endTransaction(header, outcomeOf(first));
    else if (transaction === null) this.#decide(batch, 'commit');
    else this.#extendTransaction(batch);
  }

  #matchSent(bytes: Buffer, { headers, offset }: LogRecord): Transaction | null {
    const sent = this.#ledger.batches[Number(headers[0]?.key)];
    if (!sent?.bytes.subarray(BATCH_CRC_START).equals(bytes.subarray(BATCH_CRC_START))) {
      throw this.violation('K2', `no producer sent the batch at ${offset}`);
    }
    // A producer may be forgotten once its batches are deleted, but not when they are compacted.
    if (sent.baseOffset !== null && sent.baseOffset >= this.deletedBelow) {
      throw this.violation('P1', `the batch at ${sent.baseOffset} is repeated at ${offset}`);
    }
    sent.baseOffset = offset;
    return sent.transaction;
  }

  #extendTransaction(batch: CommittedBatch): void {
    const { producerId, baseOffset } = batch.header;
    const open = this.#open.get(producerId) ?? [];
    if (open.some(({ transaction }) => transaction !== batch.transaction)) {
      throw this.violation('T3', `the batch at ${baseOffset} joins another transaction`);
    }
    this.#open.set(producerId, [...open, batch]);
  }

  #endTransaction({ producerId, baseOffset }: BatchHeader, outcome: Outcome): void {
    const open = this.#open.get(producerId) ?? [];
    this.#open.delete(producerId);
    this.#world.branch(open.length === 0 ? 'marker-without-data' : `marker-${outcome}`);
    for (const batch of open) {
      const source = `the marker at ${this.partition}@${baseOffset}`;
      this.#ledger.reveal(batch.transaction as Transaction, outcome, source);
      batch.markerOffset = baseOffset;
      this.#decide(batch, outcome);
    }
  }

  #decide(batch: CommittedBatch, outcome: Outcome): void {
    batch.state = outcome;
    if (outcome === 'abort') return;
    for (const entry of this.entries.slice(batch.header.baseOffset, nextOffsetOf(batch.header))) {
      if (!this.isSuperseded(entry)) this.#newest.set(entry.key, entry.record.offset);
    }
  }
}

/** A marker's key is a version and a type, both int16. */
export function outcomeOf(marker: LogRecord): Outcome {
  return marker.key?.[3] === 1 ? 'commit' : 'abort';
}
