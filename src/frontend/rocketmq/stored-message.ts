/** Encodes a record as the stored message that pulls and queries return. */
import type { LogRecord } from '../../records/records.js';
import type { Client } from './call.js';
import { encodeStored, type Message } from './codec/message.js';
import { messageOf } from './record-mapping.js';
import type { Queue } from './topics.js';

export function storedMessage(
  { storeHost }: Client,
  queue: Queue,
  record: LogRecord,
  message: Message = messageOf(record),
): Buffer {
  return encodeStored(message, {
    topic: queue.name,
    queueId: queue.partition,
    queueOffset: record.offset,
    brokerOffset: { partitionNumber: queue.partitionNumber, offset: record.offset },
    storedAtMs: record.timestamp,
    storeHost,
  });
}
