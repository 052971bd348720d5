/** Splits the records of one partition into batches that its topic accepts. Pure. */
import { assert } from '../../../../base/assert.js';
import type { ClusterImage, TopicImage } from '../../../../control/image/image.js';
import { BATCH_HEADER_BYTES, type RecordInput } from '../../../../records/batch.js';
import { measureRecord, recordBytes } from '../../../../records/record-writer.js';
import type { Service } from '../../../../service/service.js';

/** A record that exceeds the limit even in a batch of its own. */
export type OversizedRecord = { readonly index: number; readonly batchBytes: number };

/** An entry holds while the broker configs that it was derived from are current. */
const limits = new WeakMap<TopicImage, { limit: number } & Pick<ClusterImage, 'brokerConfigs'>>();

/** The effective max.message.bytes of a topic. */
export function batchBytesMaxOf(service: Service, topic: TopicImage): number {
  const { brokerConfigs } = service.image();
  const cached = limits.get(topic);
  if (cached?.brokerConfigs === brokerConfigs) return cached.limit;
  const limit = Number(service.configs.topic(topic.configs, ['max.message.bytes'])[0]?.value);
  assert(limit >= 0, 'every topic has max.message.bytes', { limit });
  limits.set(topic, { limit, brokerConfigs });
  return limit;
}

/** Keeps the order. Sizes are exact, so records that fit one batch stay one atomic write. */
export function splitBatches(
  records: readonly RecordInput[],
  batchBytesMax: number,
): RecordInput[][] | OversizedRecord {
  let batch: RecordInput[] = [];
  let batchBytes = BATCH_HEADER_BYTES;
  const batches = [batch];
  for (const [index, record] of records.entries()) {
    batchBytes += appendedBytes(batch, record);
    if (batchBytes > batchBytesMax) {
      batch = [];
      batches.push(batch);
      batchBytes = BATCH_HEADER_BYTES + appendedBytes(batch, record);
      if (batchBytes > batchBytesMax) return { index, batchBytes };
    }
    batch.push(record);
  }
  return batches;
}

function appendedBytes(batch: readonly RecordInput[], record: RecordInput): number {
  const { timestamp = -1 } = batch[0] ?? record;
  return recordBytes(measureRecord(record, batch.length, timestamp));
}
