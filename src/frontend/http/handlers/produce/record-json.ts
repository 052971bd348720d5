/**
 * Converts records to JSON. Bytes that are not valid UTF-8 are base64, marked by an encoding field:
 *
 *     { "offset": 7, "timestamp": 1700000000000, "key": "k", "value": "héllo",
 *       "headers": [{ "key": "trace", "value": "/w==", "encoding": "base64" }] }
 *
 * record-input.ts reads the same format.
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
    return { text: asBuffer(bytes).toString('base64'), isBinary: true };
  }
}
