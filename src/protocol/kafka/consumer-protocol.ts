/**
 * Version 0 of Kafka's "consumer" protocol, and the range assignor. Group members exchange these
 * messages through the coordinator, which reads them only to migrate a group (KIP-848).
 *
 *     subscription   version int16 | topics [string] | user data bytes
 *     assignment     version int16 | [topic string, partitions [int32]] | user data bytes
 */
import { CodecError, Reader } from './reader.js';
import { Writer } from './writer.js';

const VERSION = 0;
/** Minimum encoded size of one topic in either message. */
const TOPIC_BYTES_MIN = 2;
const PARTITION_BYTES = 4;

/** Groups of RocketMQ consumers are described with this type, and in these formats. */
export const ROCKETMQ_PROTOCOL_TYPE = 'rocketmq';

/** Topic → partitions. */
export type Assignment = ReadonlyMap<string, readonly number[]>;

export function encodeSubscription(topics: readonly string[]): Buffer {
  const writer = new Writer();
  writer.int16(VERSION);
  writer.length(topics.length, false);
  for (const topic of topics) writer.string(topic, false);
  writer.length(-1, false);
  return finish(writer);
}

/** Accepts later versions, which only append fields. Throws CodecError. */
export function decodeSubscription(bytes: Buffer): string[] {
  const reader = new Reader(bytes, 0, bytes.length);
  reader.int16();
  const topics: string[] = [];
  for (let left = countOf(reader, TOPIC_BYTES_MIN); left > 0; left--) {
    topics.push(reader.string(reader.length16()));
  }
  return topics;
}

export function encodeAssignment(assignment: Assignment): Buffer {
  const writer = new Writer();
  writer.int16(VERSION);
  writer.length(assignment.size, false);
  for (const [topic, partitions] of assignment) {
    writer.string(topic, false);
    writer.length(partitions.length, false);
    for (const partition of partitions) writer.int32(partition);
  }
  writer.length(-1, false);
  return finish(writer);
}

/** Zero bytes decode to an empty assignment. Throws CodecError. */
export function decodeAssignment(bytes: Buffer): Assignment {
  if (bytes.length === 0) return new Map();
  const reader = new Reader(bytes, 0, bytes.length);
  reader.int16();
  return readPartitions(reader);
}

/** Throws CodecError. */
export function hasAssignmentUserData(bytes: Buffer): boolean {
  if (bytes.length === 0) return false;
  const reader = new Reader(bytes, 0, bytes.length);
  reader.int16();
  readPartitions(reader);
  return reader.length32() > 0;
}

/** The partitions that a subscription lists from version 1 on (KIP-429). Throws CodecError. */
export function decodeOwnedPartitions(bytes: Buffer): Assignment {
  const reader = new Reader(bytes, 0, bytes.length);
  if (reader.int16() < 1) return new Map();
  for (let left = countOf(reader, TOPIC_BYTES_MIN); left > 0; left--)
    reader.string(reader.length16());
  const userDataBytes = Math.max(reader.length32(), 0);
  const end = reader.skip(userDataBytes) + userDataBytes;
  // Some clients label the layout of version 0 as version 1.
  return end === bytes.length ? new Map() : readPartitions(reader);
}

function readPartitions(reader: Reader): Assignment {
  const assignment = new Map<string, number[]>();
  for (let left = countOf(reader, TOPIC_BYTES_MIN); left > 0; left--) {
    const topic = reader.string(reader.length16());
    const partitions: number[] = [];
    for (let p = countOf(reader, PARTITION_BYTES); p > 0; p--) partitions.push(reader.int32());
    assignment.set(topic, partitions);
  }
  return assignment;
}

/** Returns null for malformed bytes: clients supply them, and nothing has validated them. */
export function decodeOrNull<T>(decode: () => T): T | null {
  try {
    return decode();
  } catch (error) {
    if (error instanceof CodecError) return null;
    throw error;
  }
}

export type Subscriber = { readonly memberId: string; readonly topics: readonly string[] };

/**
 * Gives each subscriber of a topic a contiguous range of its partitions, in member id order. If
 * they do not divide evenly, the first members get one extra.
 */
export function assignRanges(
  subscribers: readonly Subscriber[],
  partitionCounts: ReadonlyMap<string, number>,
): Map<string, Assignment> {
  const assignments = new Map(subscribers.map((s) => [s.memberId, new Map<string, number[]>()]));
  for (const [topic, count] of partitionCounts) {
    const memberIds = subscribers
      .filter((s) => s.topics.includes(topic))
      .map((s) => s.memberId)
      .sort();
    memberIds.forEach((memberId, i) => {
      const share = Math.floor(count / memberIds.length);
      const extra = count % memberIds.length;
      const from = i * share + Math.min(i, extra);
      const length = share + (i < extra ? 1 : 0);
      if (length === 0) return;
      assignments.get(memberId)?.set(
        topic,
        Array.from({ length }, (_, k) => from + k),
      );
    });
  }
  return assignments;
}

function countOf(reader: Reader, elementBytes: number): number {
  const count = reader.length32();
  reader.checkCount(count, elementBytes);
  return Math.max(count, 0);
}

function finish(writer: Writer): Buffer {
  return writer.finish().chunks[0] as Buffer;
}
