/** The types of method arguments and message properties, by their names in the specification. */
import { decodeTable, type FieldTable, writeTable } from './field-table.js';
import type { Reader } from './reader.js';
import type { Writer } from './writer.js';

export type Domains = {
  octet: number;
  short: number;
  long: number;
  longlong: number;
  timestamp: bigint;
  shortstr: string;
  longstr: Buffer;
  table: FieldTable;
};

export function readDomain(reader: Reader, domain: keyof Domains): unknown {
  return domain === 'table' ? decodeTable(reader.longstr()) : reader[domain]();
}

/** The value must be of the domain's type. */
export function writeDomain(writer: Writer, domain: keyof Domains, value: unknown): void {
  if (domain === 'table') writeTable(writer, value as FieldTable);
  else writer[domain](value as never);
}
