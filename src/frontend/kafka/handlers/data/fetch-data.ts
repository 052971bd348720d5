/** Fetched batches as a part of a response. */
import type { FetchData } from '../../../../partition/access.js';
import type { RecordsPart } from '../../../../protocol/kafka/schema.js';

const NO_RECORDS = { bytes: Buffer.alloc(0), start: 0, length: 0 };

export function recordsOf(data: FetchData | null): RecordsPart {
  if (data === null) return NO_RECORDS;
  if (data.kind === 'range') return { external: data.range, length: data.range.length };
  return { bytes: data.bytes, start: 0, length: data.bytes.length };
}

export function nextOffsetOf(data: FetchData): number {
  return data.kind === 'range' ? data.range.nextOffset : data.nextOffset;
}
