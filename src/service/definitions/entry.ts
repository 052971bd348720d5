/** Reads the fields of an object in RabbitMQ's JSON. Readers throw LograftError INVALID_REQUEST. */
import { isRecord } from '../../base/checks.js';
import { LograftError } from '../../base/errors.js';
import type { Arguments } from '../../control/image/topology/topology-types.js';

export type Entry = Readonly<Record<string, unknown>>;

export function invalid(message: string): LograftError {
  return new LograftError('INVALID_REQUEST', message);
}

export function textIn(entry: Entry, field: string, fallback?: string): string {
  const value = entry[field] ?? fallback;
  if (typeof value === 'string') return value;
  throw invalid(`"${field}" ${value === undefined ? 'is missing' : 'must be a string'}`);
}

/** RabbitMQ also takes the strings "true" and "false". */
export function flagIn(entry: Entry, field: string, fallback: boolean): boolean {
  const value = entry[field] ?? fallback;
  if (value === true || value === 'true') return true;
  if (value === false || value === 'false') return false;
  throw invalid(`"${field}" must be true or false`);
}

export function integerIn(entry: Entry, field: string, fallback: number): number {
  const value = entry[field] ?? fallback;
  if (Number.isSafeInteger(value)) return value as number;
  throw invalid(`"${field}" must be an integer`);
}

/** Erlang writes an empty table as `[]`. */
export function tableIn(entry: Entry, field: string): Arguments {
  const value = entry[field] ?? {};
  if (isRecord(value)) return value as Arguments;
  if (Array.isArray(value) && value.length === 0) return {};
  throw invalid(`"${field}" must be an object`);
}

/** Takes an array, or a string with commas. */
export function wordsIn(entry: Entry, field: string): string[] {
  const words = [entry[field] ?? []].flat();
  if (!words.every((word) => typeof word === 'string')) throw invalid(`"${field}" must be text`);
  return words.flatMap((word) => word.match(/[^\s,]+/g) ?? []);
}
