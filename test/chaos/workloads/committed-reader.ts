/**
 * A read_committed consumer of a topic's partition 0. It filters aborted records itself, so that
 * the check does not depend on the product's filter.
 */
import { crc32c } from '#src/native/crc32c.js';
import { ERROR, errorInfo } from '#src/protocol/kafka/errors.js';
import { fetchApi } from '#src/protocol/kafka/messages/fetch.js';
import {
  BATCH_HEADER_BYTES,
  CONTROL_BIT,
  hasValidCrc,
  nextOffsetOf,
  readBatchHeader,
} from '#src/records/batch.js';
import { iterateRecords } from '#src/records/records.js';
import type { KeyValue } from '../history/compaction.js';
import type { RetryingClient } from './retrying-client.js';

const FETCH_VERSION = 11;
const FETCH_BYTES = 32 << 10;

type Aborted = { readonly producerId: number; readonly firstOffset: number };

/** Reads from an offset up to the last stable offset. */
export async function readCommitted(
  client: RetryingClient,
  topic: string,
  from: number,
  toleratesDamage: boolean,
) {
  const records: KeyValue[] = [];
  for (let nextOffset = from; ; ) {
    const page = await client.retry(() => fetchPage(client, topic, nextOffset, toleratesDamage));
    if (typeof page === 'string') throw new Error(`fetch of ${topic} at ${nextOffset}: ${page}`);
    const { lastStableOffset, highWatermark } = page;
    records.push(...page.records);
    nextOffset = page.nextOffset;
    if (nextOffset >= lastStableOffset)
      return { records, nextOffset, lastStableOffset, highWatermark };
  }
}

async function fetchPage(
  client: RetryingClient,
  topic: string,
  fetchOffset: number,
  toleratesDamage: boolean,
) {
  const partitions = [{ partition: 0, fetchOffset, partitionMaxBytes: FETCH_BYTES }];
  const body = { maxWaitMs: 0, minBytes: 1, isolationLevel: 1, topics: [{ topic, partitions }] };
  const { responses } = await client.send({ topic }, fetchApi, FETCH_VERSION, body);
  const found = responses[0]?.partitions[0];
  if (found?.errorCode !== ERROR.NONE) return errorInfo(found?.errorCode ?? -1).name;
  const { bytes = Buffer.alloc(0), start = 0, length = 0 } = found.records ?? {};
  const page = decodeCommitted(
    bytes.subarray(start, start + length),
    fetchOffset,
    found.abortedTransactions ?? [],
  );
  if (page === null) return toleratesDamage ? 'CORRUPT_MESSAGE' : 'a batch has a bad checksum';
  const isStuck = page.nextOffset === fetchOffset && fetchOffset < found.lastStableOffset;
  return isStuck ? 'OFFSET_NOT_AVAILABLE' : { ...found, ...page };
}

/** Null if a batch is corrupt. */
export function decodeCommitted(bytes: Buffer, from: number, aborted: readonly Aborted[]) {
  const records: KeyValue[] = [];
  let pending = aborted;
  let nextOffset = from;
  for (let at = 0; at + BATCH_HEADER_BYTES <= bytes.length; ) {
    const header = readBatchHeader(bytes, at);
    const { producerId, baseOffset, sizeBytes, attributes } = header;
    if (at + sizeBytes > bytes.length) break;
    if (sizeBytes < BATCH_HEADER_BYTES || !hasValidCrc(bytes, at, sizeBytes, crc32c)) return null;
    const covers = (each: Aborted) =>
      each.producerId === producerId && each.firstOffset <= baseOffset;
    for (const { offset, key, value } of iterateRecords(bytes, at)) {
      if (attributes & CONTROL_BIT) {
        // The key of a marker is a 16-bit version and a 16-bit type, where 0 is ABORT.
        if (key?.[3] === 0) pending = pending.filter((each) => !covers(each));
      } else if (offset >= nextOffset && !pending.some(covers)) {
        records.push([textOf(key) ?? '', textOf(value)]);
      }
    }
    nextOffset = Math.max(nextOffset, nextOffsetOf(header));
    at += sizeBytes;
  }
  return { records, nextOffset };
}

function textOf(field: Uint8Array | null): string | null {
  return field === null ? null : Buffer.from(field).toString();
}
