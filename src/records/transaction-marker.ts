/**
 * The control batch that ends a transaction in a partition (KIP-98). It has one record. Pure.
 *
 *     key:   int16 version 0 | int16 type (0 abort, 1 commit)
 *     value: int16 version 0 | int32 coordinatorEpoch
 */
import { asBuffer } from '../base/as-buffer.js';
import type { Offset, WallMs } from '../base/units.js';
import {
  type Checksum,
  CONTROL_BIT,
  encodeBatch,
  LOG_APPEND_TIME_BIT,
  readBatchHeader,
  TRANSACTIONAL_BIT,
} from './batch.js';
import { iterateRecords } from './records.js';

const ABORT = 0;
const COMMIT = 1;
const KEY_BYTES = 4;
const VALUE_BYTES = 6;

export type MarkerRecord = { readonly isCommit: boolean; readonly coordinatorEpoch: number };

export type MarkerInput = MarkerRecord & {
  readonly producerId: number;
  readonly producerEpoch: number;
  readonly timestamp: WallMs;
  readonly isLogAppendTime?: boolean;
};

/** The producer's transactional batches in this range are aborted. `lastOffset` is the marker's. */
export type AbortedTransaction = {
  readonly producerId: number;
  readonly firstOffset: Offset;
  readonly lastOffset: Offset;
};

export function encodeMarker(marker: MarkerInput, crc: Checksum): Buffer {
  const { producerId, producerEpoch, timestamp } = marker;
  const key = Buffer.alloc(KEY_BYTES);
  key.writeInt16BE(marker.isCommit ? COMMIT : ABORT, 2);
  const value = Buffer.alloc(VALUE_BYTES);
  value.writeInt32BE(marker.coordinatorEpoch, 2);
  const timestampType = marker.isLogAppendTime === true ? LOG_APPEND_TIME_BIT : 0;
  const attributes = TRANSACTIONAL_BIT | CONTROL_BIT | timestampType;
  const records = [{ key, value, timestamp }];
  return encodeBatch({ records, producerId, producerEpoch, attributes }, crc);
}

/** Null if the batch at `start` is no marker, or compaction has emptied it. */
export function readMarker(bytes: Uint8Array, start: number): MarkerRecord | null {
  if ((readBatchHeader(bytes, start).attributes & CONTROL_BIT) === 0) return null;
  const [record] = iterateRecords(bytes, start);
  if (record?.key == null || record.value === null) return null;
  if (record.key.length < KEY_BYTES || record.value.length < VALUE_BYTES) return null;
  const type = asBuffer(record.key).readInt16BE(2);
  if (type !== ABORT && type !== COMMIT) return null;
  return { isCommit: type === COMMIT, coordinatorEpoch: asBuffer(record.value).readInt32BE(2) };
}
