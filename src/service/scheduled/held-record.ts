/**
 * A scheduled message as a record of a holding topic. This is a disk format. Pure.
 *
 *     key      TOPIC_ID:PARTITION:CREATED_AT of the target
 *     value    the message's value
 *     headers  lograft-deliver-at, the message's key, and then the message's headers
 *
 * The names of the message's headers get a prefix, so that its own delay, TTL and priority do not
 * apply while it is held.
 */
import { asBuffer } from '../../base/as-buffer.js';
import type { PartitionKey } from '../../base/partition-key.js';
import type { Offset, TopicId, WallMs } from '../../base/units.js';
import { DELIVER_AT_HEADER, HELD_HEADER_PREFIX } from '../../delivery/attributes.js';
import type { RecordHeader, RecordInput } from '../../records/record-writer.js';
import type { LogRecord } from '../../records/records.js';

const KEY_HEADER = 'key';

/** `createdAt` is the metadata offset of the topic's creation. */
export type HeldTarget = PartitionKey & { readonly createdAt: Offset };

export function heldRecord(
  { topicId, partition, createdAt }: HeldTarget,
  { key = null, value, headers = [] }: RecordInput,
  dueAtMs: WallMs,
  timestamp: WallMs,
): RecordInput {
  return {
    key: `${topicId}:${partition}:${createdAt}`,
    value,
    headers: [
      { key: DELIVER_AT_HEADER, value: Buffer.from(String(dueAtMs)) },
      { key: KEY_HEADER, value: typeof key === 'string' ? Buffer.from(key) : key },
      ...headers.map((header) => ({ key: HELD_HEADER_PREFIX + header.key, value: header.value })),
    ],
    timestamp,
  };
}

export function targetOf(held: LogRecord): HeldTarget {
  const text = asBuffer(held.key as Uint8Array).toString();
  const [topicId, partition, createdAt] = text.split(':');
  return {
    topicId: topicId as TopicId,
    partition: Number(partition),
    createdAt: Number(createdAt),
  };
}

export function originalKey(held: LogRecord): Uint8Array | null {
  return (held.headers[1] as RecordHeader).value;
}

export function originalHeaders(held: LogRecord): RecordHeader[] {
  return held.headers
    .slice(2)
    .map(({ key, value }) => ({ key: key.slice(HELD_HEADER_PREFIX.length), value }));
}
