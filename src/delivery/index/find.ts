/** Finds messages by key or id: through the index where there is one, and else in the log. */
import { asBuffer } from '../../base/as-buffer.js';
import type { Offset, WallMs } from '../../base/units.js';
import type { LogRecord } from '../../records/records.js';
import { ID_HEADER, lastHeader } from '../attributes.js';
import { type Chunk, chunkIndexOf } from './chunks/chunk.js';
import { hashId, hashKey, ID_HASH, KEY_HASH } from './chunks/row.js';
import type { ReplicaRecords } from './replica/replica-records.js';

export type FindRequest = {
  /** `key-word`: the key is a list of words, separated by spaces. It has no index. */
  readonly by: 'key' | 'key-word' | 'id';
  readonly value: Uint8Array;
  readonly fromOffset: Offset;
  /** Default: the high watermark. */
  readonly endOffset?: Offset;
  readonly countMax: number;
};

type Match = { readonly offset: Offset; readonly timestamp: WallMs };

export type Found = {
  readonly matches: readonly Match[];
  /** Where to continue, or null at the end of the log. */
  readonly nextOffset: Offset | null;
};

/** The rows are rarely in the cache, so they have to be decoded. */
const ROW_WORK = 8;
const CHUNK_WORK = 2_000;

/** Searches for as long as the budget lasts. `fromOffset` must not be below the log start. */
export function find(
  records: ReplicaRecords,
  chunks: readonly Chunk[],
  request: FindRequest,
  highWatermark: Offset,
): Found {
  const endOffset = Math.min(highWatermark, request.endOffset ?? Infinity);
  const { by, value, countMax } = request;
  const matches: Match[] = [];
  const visit = (record: LogRecord | null): boolean => {
    if (record !== null && record.offset >= endOffset) return false;
    const field = record && (by === 'id' ? lastHeader(record.headers, ID_HEADER) : record.key);
    if (record !== null && field !== null && isMatch(by, field, value)) {
      matches.push({ offset: record.offset, timestamp: record.timestamp });
    }
    return matches.length < countMax && records.budget.left > 0;
  };
  let offset = request.fromOffset;
  while (offset < endOffset && matches.length < countMax && records.budget.left > 0) {
    const chunk = chunks[chunkIndexOf(chunks, offset)];
    const isIndexed = by !== 'key-word' && chunk !== undefined && chunk.span.baseOffset <= offset;
    offset = isIndexed
      ? searchChunk(records, chunk, { ...request, fromOffset: offset }, visit)
      : searchLog(records, offset, visit);
  }
  return { matches, nextOffset: offset < endOffset ? offset : null };
}

function isMatch(by: FindRequest['by'], field: Uint8Array, value: Uint8Array): boolean {
  if (by !== 'key-word') return Buffer.compare(field, value) === 0;
  const [key, word] = [asBuffer(field), asBuffer(value)];
  return key.includes(word) && key.toString().split(' ').includes(word.toString());
}

/** Returns false to end the search. */
type Visit = (record: LogRecord | null) => boolean;

function searchChunk(
  records: ReplicaRecords,
  chunk: Chunk,
  { by, value, fromOffset }: FindRequest,
  visit: Visit,
): Offset {
  const { rows, span } = chunk;
  const [column, hash] = by === 'key' ? [KEY_HASH, hashKey(value)] : [ID_HASH, hashId(value)];
  records.budget.left -= CHUNK_WORK;
  if (by === 'id' && !chunk.mayHaveId(hash)) return span.endOffset;
  for (let row = rows.countBelow(fromOffset); row < rows.length; row++) {
    records.budget.left -= ROW_WORK;
    if (rows.get(row, column) !== hash) continue;
    if (!visit(records.at(rows.keyAt(row)))) return rows.keyAt(row) + 1;
  }
  return span.endOffset;
}

function searchLog(records: ReplicaRecords, offset: Offset, visit: Visit): Offset {
  const cursor = records.open(offset);
  let isWanted = true;
  while (isWanted && cursor.offset < cursor.endOffset)
    isWanted = visit(cursor.next(records.budget));
  return cursor.offset;
}
