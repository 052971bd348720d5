/**
 * Reads a stored record of any size in bounded memory: truncated for display, tested against a
 * search's conditions, or one field as a stream. Main thread.
 */
import { asBuffer } from '../../../../base/as-buffer.js';
import { compileFilter } from '../../../../delivery/filter/filter.js';
import type { RecordHeader } from '../../../../records/record-writer.js';
import type { LogRecord } from '../../../../records/records.js';
import type { PayloadReader } from '../../../../service/payload-reader.js';
import { maybeDecode, openFields, type StoredRecord } from '../../../../service/record-pages.js';
import type { Turns } from '../../../../service/turns.js';
import { badRequest } from '../problem.js';
import { recordToJson } from '../produce/record-json.js';
import type { RecordPreview, SearchRequest } from './browse-types.js';

/** In a large record, a search sees this much of the key, and of all headers together. */
const MATCHED_BYTES_MAX = 64 << 10;
/** What a header counts for besides its name and value, so that empty ones are bounded too. */
const HEADER_OVERHEAD_BYTES = 16;
const UTF8_CONTINUATION_BYTES_MAX = 3;

export type RecordTest = (record: StoredRecord) => boolean | Promise<boolean>;

/** Null if every record passes. Throws for an invalid condition. */
export function compileTest(request: SearchRequest, turns: Turns): RecordTest | null {
  const key = request.key === undefined ? null : keyBytesOf(request.key, request.keyEncoding);
  const needle = request.contains ? Buffer.from(request.contains) : null;
  const filter = compileFilter(null, request.filter ?? null);
  if (key === null && needle === null && filter === null) return null;
  const passes = ({ key: actual, headers }: LogRecord): boolean | Promise<boolean> => {
    if (key !== null && (actual === null || !key.equals(actual))) return false;
    if (filter === null) return true;
    const length = request.filter?.length ?? 0;
    return turns.decide(
      length,
      headers,
      (budget) => filter(headers, budget),
      () => false,
    );
  };
  const testLarge = async (stored: StoredRecord): Promise<boolean> =>
    (await passes((await truncate(stored, MATCHED_BYTES_MAX)).record)) &&
    (needle === null ||
      (await fieldContains(stored, 'key', needle)) ||
      fieldContains(stored, 'value', needle));
  return (stored) => {
    const record = maybeDecode(stored);
    if (record === null) return testLarge(stored);
    const has = (field: Uint8Array | null) =>
      field !== null && asBuffer(field).includes(needle ?? '');
    return (needle === null || has(record.key) || has(record.value)) && passes(record);
  };
}

/** `bytesMax` applies to the key, to the value, and to all headers together. */
export async function previewOf(
  partition: number,
  stored: StoredRecord,
  bytesMax: number,
): Promise<RecordPreview> {
  const { record, ...sizes } = await truncate(stored, bytesMax);
  return { partition, ...recordToJson(record), ...sizes };
}

/** Yields nothing for a null field. */
export async function* fieldSlices(
  stored: StoredRecord,
  field: 'key' | 'value',
): AsyncGenerator<Uint8Array> {
  const reader = await openFields(stored);
  try {
    if (field === 'value') {
      const keyBytes = await reader.varint();
      await reader.skipTo(reader.position + keyBytes);
    }
    yield* reader.slices(await reader.varint());
  } finally {
    await reader.close();
  }
}

function keyBytesOf(key: string, encoding: 'utf8' | 'base64' = 'utf8'): Buffer {
  const bytes = Buffer.from(key, encoding);
  const isValid = encoding === 'utf8' || bytes.toString('base64') === key;
  if (!isValid) throw badRequest('the key is not padded base64');
  return bytes;
}

async function fieldContains(stored: StoredRecord, field: 'key' | 'value', needle: Buffer) {
  let overlap: Uint8Array = new Uint8Array();
  for await (const slice of fieldSlices(stored, field)) {
    const bytes = Buffer.concat([overlap, slice]);
    if (bytes.includes(needle)) return true;
    overlap = bytes.subarray(-needle.length);
  }
  return false;
}

async function truncate(stored: StoredRecord, bytesMax: number) {
  const reader = await openFields(stored);
  let isTruncated = false;
  const read = async (max: number) => {
    const field = await readField(reader, max);
    isTruncated ||= field.sizeBytes > max;
    return field;
  };
  try {
    const key = await read(bytesMax);
    const value = await read(bytesMax);
    const headerCount = await reader.varint();
    const headers: RecordHeader[] = [];
    for (let left = bytesMax; left > 0 && headers.length < headerCount; ) {
      const name = await read(left);
      const { bytes, sizeBytes } = await read(Math.max(0, left - name.sizeBytes));
      headers.push({ key: asBuffer(name.bytes ?? new Uint8Array()).toString(), value: bytes });
      left -= HEADER_OVERHEAD_BYTES + name.sizeBytes + sizeBytes;
    }
    const { offset, timestamp } = stored;
    return {
      record: { offset, timestamp, key: key.bytes, value: value.bytes, headers },
      keyBytes: key.sizeBytes,
      valueBytes: value.sizeBytes,
      headerCount,
      isTruncated: isTruncated || headers.length < headerCount,
    };
  } finally {
    await reader.close();
  }
}

/** Never cuts inside a UTF-8 sequence, which would turn truncated text into binary data. */
async function readField(reader: PayloadReader, bytesMax: number) {
  const sizeBytes = await reader.varint();
  if (sizeBytes < 0) return { bytes: null, sizeBytes: 0 };
  const end = reader.position + sizeBytes;
  const slices: Uint8Array[] = [];
  for await (const slice of reader.slices(Math.min(sizeBytes, bytesMax + 1))) slices.push(slice);
  await reader.skipTo(end);
  const bytes = Buffer.concat(slices);
  let cut = bytesMax;
  const cutMin = Math.max(0, bytesMax - UTF8_CONTINUATION_BYTES_MAX);
  while (cut > cutMin && ((bytes[cut] ?? 0) & 0xc0) === 0x80) cut--;
  return { bytes: bytes.subarray(0, cut), sizeBytes };
}
