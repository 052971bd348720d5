/**
 * Records of __transaction_state: Kafka's TransactionLogKey 0 and TransactionLogValue 1, each after
 * its int16 version. Tags from 10000 on are lograft's, and Kafka's tools skip them. Pure.
 */
import { asBuffer } from '../base/as-buffer.js';
import { LograftError } from '../base/errors.js';
import { decodeMessage } from '../protocol/kafka/decode.js';
import { encodeMessage } from '../protocol/kafka/encode.js';
import { CodecError } from '../protocol/kafka/reader.js';
import type { DecodedFields, EncodableFields, Fields, Message } from '../protocol/kafka/schema.js';
import {
  array,
  int8,
  int16,
  int32,
  int32s,
  int64,
  string,
  struct,
  uuid,
} from '../protocol/kafka/schema.js';
import { Writer } from '../protocol/kafka/writer.js';
import {
  TRANSACTION_STATES,
  type Transaction,
  type TransactionPartition,
  UNSET,
} from './transaction-types.js';

const VERSION_BYTES = 2;
const EPOCH_BUMP_VERSION = 2;

const KEY = format('TransactionLogKey', 0, { transactionalId: string('0+') });

const VALUE = format('TransactionLogValue', 1, {
  producerId: int64('0+'),
  producerEpoch: int16('0+'),
  timeoutMs: int32('0+'),
  status: int8('0+'),
  topics: array('0+', {
    topic: string('0+'),
    partitions: int32s('0+'),
    topicId: uuid('1+', { tag: 10_000 }),
    createdAt: int64('1+', { tag: 10_001 }),
  }),
  updatedAtMs: int64('0+'),
  startedAtMs: int64('0+'),
  previousProducerId: int64('1+', { tag: 0, default: UNSET }),
  nextProducerId: int64('1+', { tag: 1, default: UNSET }),
  transactionVersion: int16('1+', { tag: 2 }),
  // Kafka keeps this in memory only, so a retry after its failover is fenced.
  lastProducerEpoch: int16('1+', { tag: 10_000, default: UNSET }),
});

type TopicPartitions = Omit<TransactionPartition, 'partition'> & { partitions: number[] };

export function encodeTransactionKey(transactionalId: string): Buffer {
  return encode(KEY, { transactionalId });
}

export function encodeTransaction(transaction: Transaction): Buffer {
  return encode(VALUE, {
    producerId: transaction.producerId,
    producerEpoch: transaction.producerEpoch,
    timeoutMs: transaction.timeoutMs,
    status: TRANSACTION_STATES.indexOf(transaction.state),
    topics: groupByTopic(transaction.partitions),
    updatedAtMs: transaction.updatedAtMs,
    startedAtMs: transaction.startedAtMs,
    previousProducerId: transaction.previousProducerId,
    nextProducerId: transaction.nextProducerId,
    transactionVersion: transaction.isEpochBumped ? EPOCH_BUMP_VERSION : 0,
    lastProducerEpoch: transaction.lastProducerEpoch,
  });
}

/** @throws LograftError CORRUPT */
export function decodeTransactionKey(key: Uint8Array | null): string {
  return decode(KEY, key ?? failCorrupt('no key')).transactionalId;
}

/** @throws LograftError CORRUPT */
export function decodeTransaction(value: Uint8Array): Transaction {
  const { status, topics, transactionVersion, ...fields } = decode(VALUE, value);
  return {
    ...fields,
    state: TRANSACTION_STATES[status] ?? failCorrupt(`unknown state ${status}`),
    isEpochBumped: transactionVersion >= EPOCH_BUMP_VERSION,
    partitions: topics.flatMap(({ topic, topicId, createdAt, partitions }) =>
      partitions.map((partition) => ({ topic, topicId, createdAt, partition })),
    ),
  };
}

export function groupByTopic(partitions: readonly TransactionPartition[]): TopicPartitions[] {
  const topics = new Map<string, TopicPartitions>();
  for (const { topic, topicId, createdAt, partition } of partitions) {
    const known = topics.get(topicId);
    if (known !== undefined) known.partitions.push(partition);
    else topics.set(topicId, { topic, topicId, createdAt, partitions: [partition] });
  }
  return [...topics.values()];
}

function format<F extends Fields>(name: string, version: number, fields: F): Message<F> {
  const versions = { min: version, max: version };
  return { name, versions, flexibleFrom: 1, body: struct('0+', fields), fields };
}

function encode<F extends Fields>(message: Message<F>, value: EncodableFields<F>): Buffer {
  const out = new Writer();
  out.int16(message.versions.max);
  encodeMessage(message, message.versions.max, out, value);
  return asBuffer(out.finish().chunks[0] as Uint8Array);
}

function decode<F extends Fields>(message: Message<F>, view: Uint8Array): DecodedFields<F> {
  const bytes = asBuffer(view);
  const version = bytes.length < VERSION_BYTES ? UNSET : bytes.readInt16BE(0);
  if (version !== message.versions.max) failCorrupt(`${message.name} has version ${version}`);
  try {
    return decodeMessage(message, version, bytes, VERSION_BYTES, bytes.length);
  } catch (error) {
    if (error instanceof CodecError) failCorrupt(error.message);
    throw error;
  }
}

function failCorrupt(reason: string): never {
  throw new LograftError('CORRUPT', `record of __transaction_state: ${reason}`);
}
