/** The headers that moves add. They are text, and any producer can forge them. Pure. */
import { asBuffer } from '../../base/as-buffer.js';
import type { Offset } from '../../base/units.js';
import type { RecordHeader } from '../../records/batch.js';
import { lastHeader } from '../attributes.js';

export const DEAD_LETTER_PREFIX = 'lograft-dead-letter-';
export const ORIGIN_PREFIX = 'lograft-origin-';
export const REDRIVES_HEADER = 'lograft-redrives';

/** Longer than any value that a move writes. */
const VALUE_BYTES_MAX = 8 * 1024;

export type Origin = {
  readonly topic: string;
  readonly partition: number | null;
  readonly offset: Offset | null;
  readonly subscription: string | null;
};

export type DeadLetter = {
  readonly reason: string;
  readonly detail: string | null;
  readonly attempts: number;
  readonly origin: Origin;
};

/** One header for each field that is not null. */
export function headersOf(
  prefix: string,
  fields: Readonly<Record<string, string | number | null>>,
): RecordHeader[] {
  return Object.entries(fields)
    .filter(([, value]) => value !== null)
    .map(([name, value]) => ({ key: prefix + name, value: Buffer.from(String(value)) }));
}

export function readOrigin(headers: readonly RecordHeader[]): Origin | null {
  const topic = readText(headers, `${ORIGIN_PREFIX}topic`);
  if (topic === null) return null;
  return {
    topic,
    partition: readCount(headers, `${ORIGIN_PREFIX}partition`),
    offset: readCount(headers, `${ORIGIN_PREFIX}offset`),
    subscription: readText(headers, `${ORIGIN_PREFIX}subscription`),
  };
}

export function readDeadLetter(headers: readonly RecordHeader[]): DeadLetter | null {
  const reason = readText(headers, `${DEAD_LETTER_PREFIX}reason`);
  const origin = readOrigin(headers);
  if (reason === null || origin === null) return null;
  const detail = readText(headers, `${DEAD_LETTER_PREFIX}detail`);
  const attempts = readCount(headers, `${DEAD_LETTER_PREFIX}attempts`) ?? 0;
  return { reason, detail, attempts, origin };
}

/** The topics that have dead-lettered the message since it was sent or redriven, oldest first. */
export function readPath(headers: readonly RecordHeader[]): string[] {
  return readText(headers, `${DEAD_LETTER_PREFIX}path`)?.split(',') ?? [];
}

export function readCount(headers: readonly RecordHeader[], name: string): number | null {
  const text = readText(headers, name) ?? '';
  return /^\d{1,15}$/.test(text) ? Number(text) : null;
}

function readText(headers: readonly RecordHeader[], name: string): string | null {
  const value = lastHeader(headers, name);
  return value === null || value.length > VALUE_BYTES_MAX ? null : asBuffer(value).toString();
}
