/**
 * Records as JSON. Text is text; bytes that are no UTF-8 are base64, and the record says so:
 *
 *     { "offset": 7, "timestamp": 1700000000000, "key": "k", "value": "héllo",
 *       "headers": [{ "key": "trace", "value": "/w==", "encoding": "base64" }] }
 *
 * record-input.ts reads the same shape. Pure.
 */
import { asBuffer } from '../../../../base/as-buffer.js';
import type { LogRecord } from '../../../../records/records.js';

export type JsonHeader = { key: string; value: string | null; encoding?: 'base64' };

export type JsonRecord = {
  offset: number;
  timestamp: number;
  key: string | null;
  keyEncoding?: 'base64';
  value: string | null;
  valueEncoding?: 'base64';
  headers: JsonHeader[];
};

const utf8 = new TextDecoder('utf-8', { fatal: true, ignoreBOM: true });

export function recordToJson(record: LogRecord): JsonRecord {
  const key = textOf(record.key);
  const value = textOf(record.value);
  return {
    offset: record.offset,
    timestamp: record.timestamp,
    key: key.text,
    ...(key.isBinary ? { keyEncoding: 'base64' as const } : {}),
    value: value.text,
    ...(value.isBinary ? { valueEncoding: 'base64' as const } : {}),
    headers: record.headers.map((header) => {
      const { text, isBinary } = textOf(header.value);
      return { key: header.key, value: text, ...(isBinary ? { encoding: 'base64' as const } : {}) };
    }),
  };
}

function textOf(bytes: Uint8Array | null): { text: string | null; isBinary: boolean } {
  if (bytes === null) return { text: null, isBinary: false };
  try {
    return { text: utf8.decode(bytes), isBinary: false };
  } catch {
    // Not UTF-8: that is what base64 is for.
    return { text: asBuffer(bytes).toString('base64'), isBinary: true };
  }
}
