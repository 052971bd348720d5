/**
 * Converts field values to JSON for declarations and header matching, which ignore wire types.
 * Distinct values stay distinct: what JSON cannot hold exactly becomes a tagged object.
 */
import { isUtf8 } from 'node:buffer';
import type { FieldTable, FieldValue } from './field-table.js';

type Json = string | number | boolean | null | readonly Json[] | JsonObject;
type JsonObject = { readonly [name: string]: Json };

export function argumentsOf(table: FieldTable): JsonObject {
  return Object.fromEntries(Array.from(table, ([name, field]) => [name, argumentOf(field)]));
}

export function argumentOf({ type, value }: FieldValue): Json {
  if (type === 'S' || type === 'x') {
    return isUtf8(value) ? value.toString() : { $base64: value.toString('base64') };
  }
  if (type === 'A') return value.map(argumentOf);
  if (type === 'F') return argumentsOf(value);
  if (type === 'D') return value.digits / 10 ** value.scale;
  if (value === null || typeof value === 'boolean') return value;
  const number = Number(value);
  const isExact = typeof value === 'bigint' ? BigInt(number) === value : Number.isFinite(number);
  // Adding zero turns -0 into 0.
  return isExact ? number + 0 : { $number: String(value) };
}
