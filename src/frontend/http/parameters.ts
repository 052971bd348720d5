/** Parameter schemas shared by several routes. */
import Type from 'typebox';
import type { Offset } from '../../base/units.js';
import { ISOLATION_LEVELS } from '../../records/batch-filter.js';
import { badRequest } from './handlers/problem.js';

export const TopicParams = Type.Object({ topic: Type.String({ description: 'name of a topic' }) });

export const PartitionParams = Type.Object({
  topic: Type.String({ description: 'name of a topic' }),
  partition: Type.Integer({ minimum: 0, description: 'must be a partition number' }),
});

export const OFFSET = Type.String({
  pattern: '^(earliest|latest|[0-9]{1,16})$',
  description: 'must be earliest, latest or a non-negative offset',
});

export const ISOLATION = Type.Enum([...ISOLATION_LEVELS], {
  description: 'must be read_committed (the default) or read_uncommitted',
});

/** Counts are int32 in Kafka's requests. */
export const COUNT_MAX = 2 ** 31 - 1;

/** The query parser keeps an undecodable value as it is, so `%E9` would become a 3-byte key. */
export function checkPercentEncoding(url: string): void {
  if (!/%[0-9a-f]{2}/i.test(url)) return;
  try {
    decodeURIComponent(url);
  } catch {
    throw badRequest('the key is not percent-encoded UTF-8: use keyEncoding for a binary key');
  }
}

/** `text` must match {@link OFFSET}. */
export function offsetOf(text: string): Offset | 'earliest' | 'latest' {
  return text === 'earliest' || text === 'latest' ? text : Number(text);
}
