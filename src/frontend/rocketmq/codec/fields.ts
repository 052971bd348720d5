/** Reads the fields and JSON bodies of requests. All functions throw RemotingError. */
import type { Check } from '../../../base/checks.js';
import { RemotingError } from './codes.js';
import type { Command } from './command.js';

const JSON_BYTES_MAX = 1 << 20;

type Fields = Pick<Command, 'fields'>;

export function text({ fields }: Fields, name: string): string {
  const value = fields.get(name);
  if (value === undefined || value === '') throw invalid(`the field ${name} is missing`);
  return value;
}

/** Without a default, the field is required. Beyond 2^53 the value is rounded. */
export function integer(command: Fields, name: string, byDefault?: number): number {
  if (byDefault !== undefined && !command.fields.get(name)) return byDefault;
  return Number(integerText(command, name));
}

export function bigInteger(command: Fields, name: string): bigint {
  return BigInt(integerText(command, name));
}

export function jsonBody<T>({ body }: Command, what: string, isValid: Check): T {
  if (body.length > JSON_BYTES_MAX) throw invalid(`${what} has over ${JSON_BYTES_MAX} bytes`);
  let value: unknown;
  try {
    value = JSON.parse(body.toString());
  } catch {
    throw invalid(`${what} is not JSON`);
  }
  if (!isValid(value)) throw invalid(`${what} lacks a field, or has one of the wrong type`);
  return value as T;
}

export function invalid(message: string): RemotingError {
  return new RemotingError('SYSTEM_ERROR', message);
}

function integerText(command: Fields, name: string): string {
  const value = text(command, name);
  if (!/^-?\d{1,19}$/.test(value)) throw invalid(`the field ${name} is not an integer`);
  return value;
}
