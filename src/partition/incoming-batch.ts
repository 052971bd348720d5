/**
 * Validates a produced batch. One native call checks its format; this file turns the result into an
 * error message and applies the topic's rules.
 */
import { assert } from '../base/assert.js';
import { hasCleanupPolicy } from '../base/cleanup-policy.js';
import { BATCH_BYTES_MAX, LEGACY_BATCH_BYTES_MAX } from '../base/limits.js';
import type { WallMs } from '../base/units.js';
import {
  BATCH_ATTRIBUTES,
  BATCH_BASE_SEQUENCE,
  BATCH_KEYLESS_COUNT,
  BATCH_LAST_OFFSET_DELTA,
  BATCH_MAX_TIMESTAMP,
  BATCH_PRODUCER_EPOCH,
  BATCH_PRODUCER_ID,
  BATCH_RECORD_COUNT,
  BATCH_SIZE,
  BatchFault,
  BatchRules,
  batchFields,
  stampAppendTime,
  validateBatch,
} from '../native/batch.js';
import { crc32c } from '../native/crc32c.js';
import { BATCH_HEADER_BYTES, codecOf, readBatchHeader, setMaxTimestamp } from '../records/batch.js';
import { scanRecords, type RecordSummary } from '../records/record-scanner.js';
import type { PartitionError } from './access.js';

/** The topic configs that apply to a produced batch. */
export type AppendRules = {
  /** max.message.bytes */
  readonly batchBytesMax: number;
  /** message.timestamp.type is LogAppendTime */
  readonly isLogAppendTime: boolean;
  /** message.timestamp.before.max.ms */
  readonly timestampBeforeMsMax: number;
  /** message.timestamp.after.max.ms */
  readonly timestampAfterMsMax: number;
  /** compression.type as a codec id; null keeps the producer's codec */
  readonly codec: number | null;
  /** compression.<codec>.level, for the codecs that have one */
  readonly level?: number | undefined;
  /** cleanup.policy includes compact */
  readonly isKeyRequired?: boolean;
};

/** Header fields the partition needs after validation. */
export type IncomingBatch = {
  readonly attributes: number;
  readonly recordCount: number;
  readonly producerId: number;
  readonly producerEpoch: number;
  readonly baseSequence: number;
  readonly lastOffsetDelta: number;
  readonly maxTimestamp: WallMs;
};

export type Rejection = { readonly error: PartitionError; readonly message: string };

/** Checks size, header, CRC and uncompressed records. Leaves the header in `batchFields`. */
export function checkFormat(
  bytes: Uint8Array,
  start: number,
  length: number,
  bytesMax: number,
): Rejection | null {
  // As in Kafka, this is not retriable: the client would send the same bytes again.
  if (length < BATCH_HEADER_BYTES) {
    return reject('INVALID_RECORD', `a record batch has ${BATCH_HEADER_BYTES} bytes at least`);
  }
  if (length > bytesMax) {
    const bound = `max.message.bytes is ${bytesMax}`;
    return reject('MESSAGE_TOO_LARGE', `the record batch has ${length} bytes, ${bound}`);
  }
  const fault = validateBatch(bytes, start, length, BatchRules.CLIENT);
  if (fault !== 0) return describeFault(fault);
  const size = field(BATCH_SIZE);
  if (size !== length) {
    const text = `expected one record batch of ${length} bytes, the first has ${size}`;
    return reject('INVALID_RECORD', text);
  }
  return null;
}

/**
 * Checks one batch of a produce request in place, and sets its maxTimestamp from its records or,
 * with LogAppendTime, from the clock. A compressed batch needs the `scanned` summary of its
 * records. Returns the fields, or why it is refused (always definite: nothing was appended).
 */
export function checkIncoming(
  bytes: Uint8Array,
  start: number,
  length: number,
  rules: AppendRules,
  nowMs: WallMs,
  scanned: RecordSummary | null = null,
): IncomingBatch | Rejection {
  const malformed = checkFormat(bytes, start, length, rules.batchBytesMax);
  if (malformed !== null) return malformed;
  assert(scanned !== null || codecOf(bytes, start) === 0, 'compressed records are scanned first');
  if (rules.isKeyRequired === true && (scanned?.keylessCount ?? field(BATCH_KEYLESS_COUNT)) > 0) {
    return reject('INVALID_RECORD', 'a compacted topic needs a key in every record');
  }
  const maxTimestamp = scanned?.maxTimestamp ?? field(BATCH_MAX_TIMESTAMP);
  const batch: IncomingBatch = {
    attributes: field(BATCH_ATTRIBUTES),
    recordCount: field(BATCH_RECORD_COUNT),
    producerId: field(BATCH_PRODUCER_ID),
    producerEpoch: field(BATCH_PRODUCER_EPOCH),
    baseSequence: field(BATCH_BASE_SEQUENCE),
    lastOffsetDelta: field(BATCH_LAST_OFFSET_DELTA),
    maxTimestamp: rules.isLogAppendTime ? nowMs : maxTimestamp,
  };
  if (rules.isLogAppendTime) {
    stampAppendTime(bytes, start, nowMs);
    return batch;
  }
  if (maxTimestamp !== field(BATCH_MAX_TIMESTAMP)) {
    setMaxTimestamp(bytes.subarray(start, start + length), maxTimestamp, crc32c);
  }
  const ahead = checkNewest(maxTimestamp, rules, nowMs);
  if (ahead !== null) return ahead;
  // Few topics bound the past, so only they pay for a second pass over uncompressed records.
  if (scanned === null && rules.timestampBeforeMsMax >= nowMs) return batch;
  const records = bytes.subarray(start + BATCH_HEADER_BYTES, start + length);
  const scan = scanned ?? scanRecords(readBatchHeader(bytes, start), records);
  return 'error' in scan ? scan : (checkOldest(scan.minTimestamp, rules, nowMs) ?? batch);
}

/** Refuses a batch that a follower could not receive, whatever its topic allows. */
export function checkReplicable(length: number, hasLargeBatches: () => boolean): Rejection | null {
  if (length <= LEGACY_BATCH_BYTES_MAX) return null;
  const isUpgraded = hasLargeBatches();
  if (isUpgraded && length <= BATCH_BYTES_MAX) return null;
  const limit = isUpgraded
    ? `${BATCH_BYTES_MAX} regardless of max.message.bytes`
    : `${LEGACY_BATCH_BYTES_MAX} until every node is upgraded`;
  return reject('MESSAGE_TOO_LARGE', `the record batch has ${length} bytes, the limit is ${limit}`);
}

export function isRejection(result: IncomingBatch | Rejection): result is Rejection {
  return 'error' in result;
}

/** Clients retry this error and know that nothing was appended. */
export function retriable(message: string): Rejection {
  return reject('NOT_ENOUGH_REPLICAS', message);
}

function checkNewest(timestamp: WallMs, rules: AppendRules, nowMs: WallMs): Rejection | null {
  if (timestamp - nowMs <= rules.timestampAfterMsMax) return null;
  const bound = `message.timestamp.after.max.ms (${rules.timestampAfterMsMax})`;
  return reject('INVALID_TIMESTAMP', `timestamp ${timestamp} is more than ${bound} ahead`);
}

function checkOldest(timestamp: WallMs, rules: AppendRules, nowMs: WallMs): Rejection | null {
  if (nowMs - timestamp <= rules.timestampBeforeMsMax) return null;
  const bound = `message.timestamp.before.max.ms (${rules.timestampBeforeMsMax})`;
  return reject('INVALID_TIMESTAMP', `timestamp ${timestamp} is more than ${bound} old`);
}

function describeFault(fault: number): Rejection {
  switch (fault) {
    case BatchFault.BAD_MAGIC:
      return reject(
        'UNSUPPORTED_FOR_MESSAGE_FORMAT',
        'only record batches of magic 2 are accepted',
      );
    case BatchFault.BAD_CRC:
      return reject('CORRUPT_MESSAGE', 'the CRC-32C of the record batch does not match its bytes');
    case BatchFault.TRUNCATED:
      return reject('INVALID_RECORD', 'the record batch is truncated');
    case BatchFault.BAD_LENGTH:
      return reject('CORRUPT_MESSAGE', 'the length in the record batch does not match its bytes');
    case BatchFault.BAD_COUNT:
    case BatchFault.BAD_DELTA:
    case BatchFault.BAD_RECORD:
      return reject(
        'INVALID_RECORD',
        'the records do not match the count and offsets of their batch',
      );
    case BatchFault.BAD_TIMESTAMP:
      return reject('INVALID_TIMESTAMP', 'a timestamp does not match the header of its batch');
    case BatchFault.BAD_SEQUENCE:
      return reject('INVALID_RECORD', 'the sequence or producer epoch of the batch is negative');
    default:
      return reject(
        'INVALID_RECORD',
        'attributes a client may not set (control, reserved, codec, transactional without an id)',
      );
  }
}

function field(index: number): number {
  return batchFields[index] as number;
}

function reject(error: PartitionError, message: string): Rejection {
  return { error, message };
}

/** Values of compression.type, indexed by codec id. */
const CODECS = ['uncompressed', 'gzip', 'snappy', 'lz4', 'zstd'];

export function appendRulesOf(configs: Readonly<Record<string, string>>): AppendRules {
  const levelName = `compression.${configs['compression.type']}.level`;
  return {
    batchBytesMax: numberOf(configs, 'max.message.bytes'),
    isLogAppendTime: configs['message.timestamp.type'] === 'LogAppendTime',
    timestampBeforeMsMax: numberOf(configs, 'message.timestamp.before.max.ms'),
    timestampAfterMsMax: numberOf(configs, 'message.timestamp.after.max.ms'),
    codec: codecNamed(configs['compression.type']),
    level: levelName in configs ? numberOf(configs, levelName) : undefined,
    isKeyRequired: hasCleanupPolicy(configs, 'compact'),
  };
}

export function withoutBounds(rules: AppendRules): AppendRules {
  return {
    ...rules,
    batchBytesMax: BATCH_BYTES_MAX,
    timestampBeforeMsMax: Infinity,
    timestampAfterMsMax: Infinity,
  };
}

export function minInSyncOf(configs: Readonly<Record<string, string>>): number {
  return numberOf(configs, 'min.insync.replicas');
}

function codecNamed(name: string | undefined): number | null {
  if (name === 'producer') return null;
  const codec = CODECS.indexOf(name ?? '');
  assert(codec >= 0, 'effective topic configs are valid', {
    name: 'compression.type',
    value: name,
  });
  return codec;
}

function numberOf(configs: Readonly<Record<string, string>>, name: string): number {
  const value = Number(configs[name]);
  // Effective configs are complete, and the controller has validated them.
  assert(Number.isFinite(value), 'effective topic configs are valid', {
    name,
    value: configs[name],
  });
  return value;
}
