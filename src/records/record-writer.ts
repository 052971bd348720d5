/** Encodes records. Sizes are computed first, so the buffer is allocated and written once. Pure. */
import { Buffer } from 'node:buffer';
import type { WallMs } from '../base/units.js';
import { varintBytes, writeVarint } from './varint.js';

export type RecordHeader = { readonly key: string; readonly value: Uint8Array | null };

export type RecordInput = {
  readonly key?: Uint8Array | string | null;
  readonly value: Uint8Array | string | null;
  readonly headers?: readonly RecordHeader[];
  readonly timestamp?: WallMs;
};

/** A record with its strings encoded and its size computed. */
export type Measured = {
  readonly key: Uint8Array | null;
  readonly value: Uint8Array | null;
  /** Alternating names and values. */
  readonly headers: readonly (Uint8Array | null)[];
  readonly timestampDelta: number;
  readonly offsetDelta: number;
  /** The size without the length prefix. */
  readonly bodyBytes: number;
};

const NO_HEADERS: readonly (Uint8Array | null)[] = [];
const ATTRIBUTES_BYTES = 1;
const CACHED_NAMES_MAX = 32;
const CACHED_NAME_BYTES_MAX = 64;

/** By position. Consecutive records mostly have the same header names. */
const lastNames: { readonly name: string; readonly bytes: Uint8Array }[] = [];

export function measureRecord(
  record: RecordInput,
  offsetDelta: number,
  baseTimestamp: WallMs,
): Measured {
  const key = asBytes(record.key ?? null);
  const value = asBytes(record.value);
  const headers = headerFields(record.headers);
  const timestampDelta = (record.timestamp ?? -1) - baseTimestamp;
  let bodyBytes = ATTRIBUTES_BYTES + varintBytes(timestampDelta) + varintBytes(offsetDelta);
  bodyBytes += fieldBytes(key) + fieldBytes(value) + varintBytes(headers.length / 2);
  for (const field of headers) bodyBytes += fieldBytes(field);
  return { key, value, headers, timestampDelta, offsetDelta, bodyBytes };
}

export function recordBytes({ bodyBytes }: Measured): number {
  return varintBytes(bodyBytes) + bodyBytes;
}

/** Returns where the record ends. */
export function writeRecord(into: Buffer, start: number, record: Measured): number {
  let at = writeVarint(into, start, record.bodyBytes);
  into[at++] = 0;
  at = writeVarint(into, at, record.timestampDelta);
  at = writeVarint(into, at, record.offsetDelta);
  return writeTail(into, at, record);
}

/** Writes the key, value and headers, which do not depend on the position in the batch. */
export function writeTail(into: Buffer, start: number, record: Measured): number {
  let at = writeField(into, start, record.key);
  at = writeField(into, at, record.value);
  at = writeVarint(into, at, record.headers.length / 2);
  for (const field of record.headers) at = writeField(into, at, field);
  return at;
}

function headerFields(headers: readonly RecordHeader[] | undefined) {
  if (headers === undefined || headers.length === 0) return NO_HEADERS;
  const fields = new Array<Uint8Array | null>(2 * headers.length);
  let at = 0;
  for (const { key, value } of headers) {
    fields[at] = encodeName(key, at >> 1);
    fields[at + 1] = value;
    at += 2;
  }
  return fields;
}

function encodeName(name: string, position: number): Uint8Array {
  const last = lastNames[position];
  if (last?.name === name) return last.bytes;
  const bytes = Buffer.from(name);
  if (position < CACHED_NAMES_MAX && bytes.length <= CACHED_NAME_BYTES_MAX) {
    lastNames[position] = { name, bytes };
  }
  return bytes;
}

function fieldBytes(field: Uint8Array | null): number {
  return field === null ? varintBytes(-1) : varintBytes(field.length) + field.length;
}

function writeField(into: Buffer, start: number, field: Uint8Array | null): number {
  if (field === null) return writeVarint(into, start, -1);
  const at = writeVarint(into, start, field.length);
  into.set(field, at);
  return at + field.length;
}

function asBytes(value: Uint8Array | string | null): Uint8Array | null {
  return typeof value === 'string' ? Buffer.from(value) : value;
}
