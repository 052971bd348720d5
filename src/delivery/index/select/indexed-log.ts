/** What message selection needs of a log, which may be a partition or live in memory. Pure. */
import type { LeaderEpoch, Offset, WallMs } from '../../../base/units.js';
import type { WorkBudget } from '../../../base/work-budget.js';
import type { LogRecord } from '../../../records/records.js';
import type { EpochEnd } from '../../message-source.js';
import { type Chunk, chunkIndexOf } from '../chunks/chunk.js';
import {
  BYTES,
  DUE_AT,
  GROUP,
  ID_HASH,
  KEY_HASH,
  OFFSET,
  PRIORITY,
  PRODUCER,
  TIMESTAMP,
  TTL,
} from '../chunks/row.js';
import type { Table } from '../chunks/table.js';

/** A view for one request. */
export type IndexedLog = {
  /** Contiguous, from at most the request's floor to at least `endOffset`. */
  readonly chunks: readonly Chunk[];
  readonly startOffset: Offset;
  /** The end of what the request's isolation level may see. */
  readonly endOffset: Offset;
  /** Below this, compaction may have removed records after they were indexed. */
  readonly compactedOffset: Offset;
  readonly budget: WorkBudget;
  leaderEpochBelow(offset: Offset): LeaderEpoch;
  priorEpochs(offset: Offset): EpochEnd[];
  isAborted(producerId: number, offset: Offset): boolean;
  recordAt(offset: Offset): LogRecord | null;
};

/** The work of handling one message. */
export const MESSAGE_WORK = 32;

/** A decoded row. */
export type Entry = {
  readonly offset: Offset;
  readonly idHash: number;
  readonly timestamp: WallMs;
  readonly dueAtMs: WallMs;
  /** Infinity without one. */
  readonly ttlMs: number;
  readonly bytes: number;
  readonly priority: number;
  readonly keyHash: number;
  readonly group: number;
  /** -1 outside a transaction. */
  readonly producerId: number;
};

export function entryOf(table: Table, row: number): Entry {
  return {
    offset: table.get(row, OFFSET),
    idHash: table.get(row, ID_HASH),
    timestamp: table.get(row, TIMESTAMP),
    dueAtMs: table.get(row, DUE_AT),
    ttlMs: (table.get(row, TTL) || Infinity) - 1,
    bytes: table.get(row, BYTES),
    priority: table.get(row, PRIORITY),
    keyHash: table.get(row, KEY_HASH),
    group: table.get(row, GROUP),
    producerId: table.get(row, PRODUCER) - 1,
  };
}

export function entryAt(
  { chunks, startOffset, endOffset }: IndexedLog,
  offset: Offset,
): Entry | null {
  const rows = chunks[chunkIndexOf(chunks, offset)]?.rows;
  if (rows === undefined || offset < startOffset || offset >= endOffset) return null;
  const row = rows.countBelow(offset);
  return row < rows.length && rows.keyAt(row) === offset ? entryOf(rows, row) : null;
}

/** The chunks that overlap `[from, to)`. */
export function chunksBetween({ chunks }: IndexedLog, from: Offset, to: Offset): Chunk[] {
  return from < to
    ? chunks.slice(chunkIndexOf(chunks, from), chunkIndexOf(chunks, to - 1) + 1)
    : [];
}

/** The offsets in `[from, to)` without a row: transaction markers and compacted records. */
export function countGaps(log: IndexedLog, from: Offset, to: Offset): number {
  let count = 0;
  for (const { span, rows } of chunksBetween(log, from, to)) {
    if (rows.length === span.endOffset - span.baseOffset) continue;
    const first = from <= span.baseOffset ? 0 : rows.countBelow(from);
    const end = to >= span.endOffset ? rows.length : rows.countBelow(to);
    count += Math.min(to, span.endOffset) - Math.max(from, span.baseOffset) - (end - first);
  }
  return count;
}
