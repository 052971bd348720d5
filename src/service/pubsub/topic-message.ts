/** Turns a record of the shared log into a message. */
import { expiryOf } from '../../delivery/expiry-of.js';
import { nameOfKey } from '../../delivery/filter/topic-patterns.js';
import type { LogRecord } from '../../records/records.js';
import type { TopicMessage } from './pubsub-types.js';

export function topicMessage(record: LogRecord, sizeBytes: number): TopicMessage {
  const { offset, timestamp, key, value, headers } = record;
  const name = nameOfKey(key);
  return { offset, timestamp, key, value, headers, name, sizeBytes, expiresAtMs: expiryOf(record) };
}
