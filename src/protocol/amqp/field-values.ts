/** Conversions between field values and plain JavaScript values. */
import { checkNesting, type FieldTable, type FieldValue } from './field-table.js';

const TYPE_NAMES: Readonly<Record<FieldValue['type'], string>> = {
  t: 'bool',
  b: 'byte',
  B: 'unsignedbyte',
  s: 'short',
  u: 'unsignedshort',
  I: 'signedint',
  i: 'unsignedint',
  l: 'long',
  L: 'long',
  f: 'float',
  d: 'double',
  D: 'decimal',
  S: 'longstr',
  x: 'binary',
  A: 'array',
  T: 'timestamp',
  F: 'table',
  V: 'void',
};

export function textField(text: string): FieldValue {
  return { type: 'S', value: Buffer.from(text) };
}

export function longField(integer: number | bigint): FieldValue {
  return { type: 'l', value: BigInt(integer) };
}

export function textOf(field: FieldValue | undefined): string | undefined {
  return field?.type === 'S' ? field.value.toString() : undefined;
}

/** Accepts every integer type, and rounds above 2^53. */
export function integerOf(field: FieldValue | undefined): number | undefined {
  return field !== undefined && 'bBsuIilL'.includes(field.type) ? Number(field.value) : undefined;
}

/** The name in RabbitMQ's error texts. */
export function typeNameOf({ type }: FieldValue): string {
  return TYPE_NAMES[type];
}

export function tableToJson(table: FieldTable): Record<string, unknown> {
  return Object.fromEntries(Array.from(table, ([name, field]) => [name, fieldToJson(field)]));
}

export function fieldToJson({ type, value }: FieldValue): unknown {
  if (type === 'S' || type === 'x') return value.toString();
  if (type === 'A') return value.map(fieldToJson);
  if (type === 'F') return tableToJson(value);
  if (type === 'D') return value.digits / 10 ** value.scale;
  return typeof value === 'bigint' ? Number(value) : value;
}

/** Throws AmqpError if the object is nested too deeply. */
export function tableFromJson(object: object, depth = 0): FieldTable {
  return new Map(Object.entries(object).map(([name, json]) => [name, fieldFromJson(json, depth)]));
}

function fieldFromJson(value: unknown, depth: number): FieldValue {
  checkNesting(depth);
  if (typeof value === 'string') return textField(value);
  if (typeof value === 'boolean') return { type: 't', value };
  if (typeof value === 'number') {
    return Number.isSafeInteger(value) ? longField(value) : { type: 'd', value };
  }
  if (typeof value !== 'object' || value === null) return { type: 'V', value: null };
  return Array.isArray(value)
    ? { type: 'A', value: value.map((item) => fieldFromJson(item, depth + 1)) }
    : { type: 'F', value: tableFromJson(value, depth + 1) };
}
