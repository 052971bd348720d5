/** Splits the records of one partition into batches that its topic accepts. Pure. */
import { BATCH_HEADER_BYTES, type RecordInput } from './batch.js';
import { measureRecord, recordBytes } from './record-writer.js';

/** A record that exceeds the limit even in a batch of its own. */
export type OversizedRecord = { readonly index: number; readonly batchBytes: number };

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
