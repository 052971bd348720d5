/**
 * The serialized form of a partition's producer state. If a snapshot does not parse, the state is
 * rebuilt from the log. Pure.
 *
 *     int32 magic 'LGPS' | int16 version | int64 endOffset | int32 n | n producers
 *               | transaction tables (version 2) | uint32 CRC
 *     producer: int64 id | int16 epoch | int8 b (0..5) | b batches
 *     batch:    int32 firstSequence | int32 lastSequence | int64 baseOffset | int64 lastOffset
 *               | int64 timestamp
 *
 * Integers are big-endian. The CRC covers all preceding bytes. A state without any trace of a
 * transaction is written as version 1, which nodes below feature level 3 can read.
 */
import { readInt64, readUint32, writeInt64, writeUint32 } from '../../base/int64.js';
import type { Offset } from '../../base/units.js';
import { NO_TRANSACTIONS, type TransactionSnapshot } from '../transactions/transaction-index.js';
import {
  lastWriteOf,
  type ProducerEntry,
  type ProducerState,
  type WindowBatch,
} from './producer-state.js';
import { decodeTransactionTables, encodeTransactionTables } from './transaction-tables.js';

const MAGIC = 0x4c475053;
const VERSION_IDEMPOTENT = 1;
const VERSION_TRANSACTIONAL = 2;
const HEAD_BYTES = 18;
const PRODUCER_BYTES = 11;
const BATCH_BYTES = 32;
const CRC_BYTES = 4;

/** CRC32C of a range as uint32. */
export type Checksum = (bytes: Uint8Array, start: number, length: number) => number;

export type ProducerSnapshot = {
  readonly endOffset: Offset;
  readonly producers: readonly (readonly [number, ProducerEntry])[];
  readonly transactions: TransactionSnapshot;
};

/** The state after every batch below `state.endOffset`. */
export function serializeProducers(
  state: Pick<ProducerState, 'endOffset' | 'entries'>,
  crc: Checksum,
  transactions = NO_TRANSACTIONS,
): Buffer {
  const producers = [...state.entries()];
  const tables = encodeTransactionTables(producers, transactions);
  let size = HEAD_BYTES + tables.length + CRC_BYTES;
  for (const [, { batches }] of producers) size += PRODUCER_BYTES + batches.length * BATCH_BYTES;
  const bytes = Buffer.alloc(size);
  writeUint32(bytes, MAGIC, 0);
  bytes.writeInt16BE(tables.length === 0 ? VERSION_IDEMPOTENT : VERSION_TRANSACTIONAL, 4);
  writeInt64(bytes, state.endOffset, 6);
  writeUint32(bytes, producers.length, 14);
  let at = HEAD_BYTES;
  for (const [producerId, { producerEpoch, batches }] of producers) {
    writeInt64(bytes, producerId, at);
    bytes.writeInt16BE(producerEpoch, at + 8);
    bytes[at + 10] = batches.length;
    at += PRODUCER_BYTES;
    for (const batch of batches) {
      writeBatch(bytes, at, batch);
      at += BATCH_BYTES;
    }
  }
  at += tables.copy(bytes, at);
  writeUint32(bytes, crc(bytes, 0, at), at);
  return bytes;
}

/** Returns null unless the bytes are exactly one valid snapshot. */
export function parseProducers(bytes: Uint8Array, crc: Checksum): ProducerSnapshot | null {
  const end = bytes.length - CRC_BYTES;
  if (end < HEAD_BYTES || crc(bytes, 0, end) !== readUint32(bytes, end)) return null;
  if (readUint32(bytes, 0) !== MAGIC) return null;
  const count = readUint32(bytes, 14);
  const windows: [number, Pick<ProducerEntry, 'producerEpoch' | 'batches'>][] = [];
  let at = HEAD_BYTES;
  for (let i = 0; i < count; i++) {
    const length = bytes[at + 10];
    if (length === undefined) return null;
    const next = at + PRODUCER_BYTES + length * BATCH_BYTES;
    if (next > end) return null;
    const batches: WindowBatch[] = [];
    for (let b = at + PRODUCER_BYTES; b < next; b += BATCH_BYTES) batches.push(readBatch(bytes, b));
    const producerEpoch = readInt16(bytes, at + 8);
    windows.push([readInt64(bytes, at), { producerEpoch, batches }]);
    at = next;
  }
  const version = at === end ? VERSION_IDEMPOTENT : VERSION_TRANSACTIONAL;
  const tables = decodeTransactionTables(bytes.subarray(at, end));
  if (readInt16(bytes, 4) !== version || tables === null) return null;
  const producers: [number, ProducerEntry][] = [];
  for (const [producerId, { producerEpoch, batches }] of windows) {
    const lastMarker = tables.markers.get(producerId);
    if (batches.length === 0 && lastMarker === undefined) return null;
    const entry = { producerEpoch, batches, lastMarker, idleSinceMs: -1 };
    entry.idleSinceMs = lastWriteOf(entry).timestamp;
    producers.push([producerId, entry]);
  }
  return { endOffset: readInt64(bytes, 6), producers, transactions: tables.transactions };
}

function writeBatch(bytes: Buffer, at: number, batch: WindowBatch): void {
  writeUint32(bytes, batch.firstSequence, at);
  writeUint32(bytes, batch.lastSequence, at + 4);
  writeInt64(bytes, batch.baseOffset, at + 8);
  writeInt64(bytes, batch.lastOffset, at + 16);
  writeInt64(bytes, batch.timestamp, at + 24);
}

function readBatch(bytes: Uint8Array, at: number): WindowBatch {
  return {
    firstSequence: readUint32(bytes, at),
    lastSequence: readUint32(bytes, at + 4),
    baseOffset: readInt64(bytes, at + 8),
    lastOffset: readInt64(bytes, at + 16),
    timestamp: readInt64(bytes, at + 24),
  };
}

function readInt16(bytes: Uint8Array, at: number): number {
  return (((bytes[at] as number) << 24) >> 16) | (bytes[at + 1] as number);
}
