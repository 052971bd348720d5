/**
 * The transactional part of a producer snapshot: five int64 tables, in the order of the column
 * lists below, the last being the aborted transactions that are in no page. Pure.
 */
import { encodeTable, TableReader } from '../../base/int64-table.js';
import { ABORTED_COLUMNS } from '../transactions/aborted-index.js';
import { NO_TRANSACTIONS, type TransactionSnapshot } from '../transactions/transaction-index.js';
import type { LastMarker, ProducerEntry } from './producer-state.js';

const BOUNDS = ['settledOffset', 'stableOffsetMax', 'startOffset'] as const;
const MARKERS = [
  'producerId',
  'offset',
  'producerEpoch',
  'coordinatorEpoch',
  'timestamp',
  'decidedAtMs',
] as const;
const UNSTABLE = [
  'producerId',
  'firstOffset',
  'lastBatchOffset',
  'markerOffset',
  'isAborted',
] as const;
const PAGES = ['firstOffset', 'lastOffset', 'crc'] as const;

type Tables = {
  /** By producer id. */
  readonly markers: ReadonlyMap<number, LastMarker>;
  readonly transactions: TransactionSnapshot;
};

/** Empty if there is no trace of a transaction. */
export function encodeTransactionTables(
  producers: readonly (readonly [number, ProducerEntry])[],
  { settledOffset, stableOffsetMax, unstable, aborted }: TransactionSnapshot,
): Buffer {
  const markers = producers.flatMap(([producerId, { lastMarker }]) =>
    lastMarker === undefined ? [] : [{ producerId, ...lastMarker }],
  );
  if (markers.length === 0 && unstable.length === 0 && settledOffset === 0) return Buffer.alloc(0);
  const unstableRows = unstable.map((it) => ({ ...it, isAborted: Number(it.isAborted) }));
  return Buffer.concat([
    encodeTable(BOUNDS, [{ settledOffset, stableOffsetMax, startOffset: aborted.startOffset }]),
    encodeTable(MARKERS, markers),
    encodeTable(UNSTABLE, unstableRows),
    encodeTable(PAGES, aborted.pages),
    encodeTable(ABORTED_COLUMNS, aborted.recent),
  ]);
}

/** Null if the bytes are malformed. */
export function decodeTransactionTables(bytes: Uint8Array): Tables | null {
  const markers = new Map<number, LastMarker>();
  if (bytes.length === 0) return { markers, transactions: NO_TRANSACTIONS };
  const reader = new TableReader(bytes);
  const [bounds] = reader.next(BOUNDS);
  for (const { producerId, ...marker } of reader.next(MARKERS)) markers.set(producerId, marker);
  const unstable = reader
    .next(UNSTABLE)
    .map((it) => ({ ...it, isAborted: it.isAborted === 1, seenAtMs: -1 }));
  const pages = reader.next(PAGES);
  const recent = reader.next(ABORTED_COLUMNS);
  if (bounds === undefined || !reader.isComplete) return null;
  const { settledOffset, stableOffsetMax, startOffset } = bounds;
  const aborted = { startOffset, pages, recent };
  return { markers, transactions: { settledOffset, stableOffsetMax, unstable, aborted } };
}
