/**
 * HTTP errors as RFC 9457 problems: a status, a stable code and a message. This is the only place
 * that translates partition errors to HTTP.
 */
import type { Offset } from '../../../base/units.js';
import type { Extent, PartitionError } from '../../../partition/access.js';

/** Thrown only by HTTP handlers. */
export class Problem extends Error {
  override readonly name = 'Problem';
  readonly status: number;
  readonly code: string;
  /** Extension members of the problem document. */
  readonly details: Readonly<Record<string, unknown>>;

  constructor(
    status: number,
    code: string,
    message: string,
    details: Readonly<Record<string, unknown>> = {},
  ) {
    super(message);
    this.status = status;
    this.code = code;
    this.details = details;
  }
}

const UNAVAILABLE = 503;

/** Status and message of each error. Transient errors return 503, so that clients retry. */
const PARTITION_PROBLEMS: Readonly<Record<PartitionError, readonly [number, string]>> = {
  UNKNOWN_PARTITION: [404, 'there is no such partition'],
  NOT_LEADER: [UNAVAILABLE, 'the partition has no leader'],
  LEADER_LOST: [UNAVAILABLE, 'the leader has changed: the records may have been written'],
  FENCED_LEADER_EPOCH: [UNAVAILABLE, 'the leader is changing'],
  UNKNOWN_LEADER_EPOCH: [UNAVAILABLE, 'the leader is changing'],
  OFFSET_OUT_OF_RANGE: [416, 'the offset is out of range'],
  OFFSET_NOT_AVAILABLE: [UNAVAILABLE, 'the new leader has no high watermark yet'],
  CORRUPT_MESSAGE: [400, 'the record batch is corrupt'],
  INVALID_RECORD: [400, 'a record is not valid'],
  INVALID_TIMESTAMP: [400, 'a timestamp is too far from the broker clock'],
  INTERNAL_TOPIC: [400, 'only brokers write to internal topics'],
  TOPIC_AUTHORIZATION_FAILED: [403, 'not authorized for this topic'],
  CLUSTER_AUTHORIZATION_FAILED: [403, 'not authorized for the cluster'],
  NOT_DELETABLE: [409, 'the cleanup.policy of the topic does not include delete'],
  INVALID_ACKS: [400, 'acks must be 0, 1 or all'],
  MESSAGE_TOO_LARGE: [413, 'the records exceed the size limit of the topic (max.message.bytes)'],
  UNSUPPORTED_FOR_MESSAGE_FORMAT: [400, 'the record format is not supported'],
  OUT_OF_ORDER_SEQUENCE_NUMBER: [409, 'the sequence number is out of order'],
  INVALID_PRODUCER_EPOCH: [409, 'the producer was fenced by a newer epoch'],
  INVALID_TXN_STATE: [409, 'the write does not match the state of its transaction'],
  TRANSACTION_COORDINATOR_FENCED: [409, 'the transaction has a newer coordinator'],
  INVALID_PRODUCER_ID_MAPPING: [409, 'the producer id does not belong to the transactional id'],
  CONCURRENT_TRANSACTIONS: [UNAVAILABLE, 'the previous transaction is still ending'],
  TRANSACTION_ABORTABLE: [409, 'the transaction must be aborted'],
  TRANSACTIONAL_ID_AUTHORIZATION_FAILED: [400, 'transactions need the Kafka protocol'],
  NOT_ENOUGH_REPLICAS: [UNAVAILABLE, 'too few replicas are in sync (min.insync.replicas)'],
  TIMED_OUT: [UNAVAILABLE, 'timed out waiting for a quorum: the records may have been written'],
  QUEUE_FULL: [429, 'the queue is full'],
  STORAGE_FULL: [507, 'the records cannot be stored'],
  STORAGE_FAILED: [UNAVAILABLE, 'the disk of the leader has failed'],
};

export function partitionProblem(
  error: PartitionError,
  message: string | null,
  details: Readonly<Record<string, unknown>> = {},
): Problem {
  const [status, sentence] = PARTITION_PROBLEMS[error];
  const text = message === null ? sentence : `${sentence}: ${message}`;
  return new Problem(status, error, text, details);
}

/** Includes the valid offset range. */
export function outOfRange({ logStartOffset, highWatermark }: Extent, offset: Offset): Problem {
  const kept = `${logStartOffset} up to, not including, ${highWatermark}`;
  const range = `requested ${offset}, but the log has ${kept}`;
  const details = { logStartOffset, highWatermark };
  return partitionProblem('OFFSET_OUT_OF_RANGE', range, details);
}

export function badRequest(message: string): Problem {
  return new Problem(400, 'INVALID_REQUEST', message);
}
