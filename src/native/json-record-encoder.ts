/**
 * Encodes record batches as JSON in one native call on the calling thread. The output is
 * byte-identical to that of the HTTP front end's TypeScript encoder, which handles the cases not
 * supported here. See `native/core/record_teller.h`.
 */
import type { Offset } from '../base/units.js';
import { native } from './addon.js';
import { NATIVE_CONSTANTS } from './constants.js';

export type JsonEncodeRequest = {
  /** The first offset to encode. */
  readonly from: Offset;
  /** The maximum number of records. */
  readonly max: number;
  /** One record per line; otherwise comma-separated. */
  readonly isLines: boolean;
};

export type EncodedJson = {
  readonly records: number;
  readonly nextOffset: Offset;
  /** The size of the text. Call {@link takeText} before encoding anything else. */
  readonly bytes: number;
};

const AT_RECORDS = 0;
const AT_NEXT_OFFSET = 1;
const AT_BYTES = 2;
const DONE = 0;

/** Results of the last call. */
const fields = new Float64Array(NATIVE_CONSTANTS.TELL_FIELD_COUNT);
native.setTellFields(fields);

/** Encodes the whole batches in the range. Returns null if they need the TypeScript encoder. */
export function encodeRecordsAsJson(
  bytes: Uint8Array,
  start: number,
  length: number,
  { from, max, isLines }: JsonEncodeRequest,
): EncodedJson | null {
  if (native.tellRecords(bytes, start, length, from, max, isLines) !== DONE) return null;
  return {
    records: fields[AT_RECORDS] as number,
    nextOffset: fields[AT_NEXT_OFFSET] as number,
    bytes: fields[AT_BYTES] as number,
  };
}

/** Copies the last encoded text to `into` at `start`. */
export function takeText({ bytes }: EncodedJson, into: Uint8Array, start: number): void {
  native.takeText(into, start, bytes);
}
