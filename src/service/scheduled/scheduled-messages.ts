/**
 * Scheduled messages for one session, on any thread. Offset-based consumers see a record as soon as
 * it is in its partition, so the message waits in a holding topic and is moved when it is due.
 */
import { LograftError } from '../../base/errors.js';
import { HOLDING_TOPICS } from '../../base/partition-key.js';
import type { WallMs } from '../../base/units.js';
import type { TopicImage } from '../../control/image/image.js';
import { FEATURE_LEVEL_QUEUES } from '../../control/image/records.js';
import { checkPublishHeaders, DURATION_MS_MAX } from '../../delivery/attributes.js';
import { BATCH_HEADER_BYTES } from '../../records/batch.js';
import { measureRecord, type RecordInput, recordBytes } from '../../records/record-writer.js';
import type { Access } from '../access/access.js';
import type { Backend } from '../backend.js';
import { perThread } from '../per-thread.js';
import { checkPartition, userTopic } from '../queues/topic-lookup.js';
import type { SessionQuota } from '../quota/session-quota.js';
import { topicRules } from '../topic-rules.js';
import { heldRecord } from './held-record.js';
import { HoldingWriter } from './holding-writer.js';

/**
 * A log is trimmed only up to its oldest waiting message, so each holding topic takes a range of
 * delays: up to 17 minutes, 9 hours, 12 days, 13 months, and the rest. The bounds are not round
 * numbers, so that a common delay does not alternate between two topics and lose its order.
 */
const DELAY_BOUNDS_MS = [2 ** 20, 2 ** 25, 2 ** 30, 2 ** 35, Infinity];
/** Well below the count at which the Mover could no longer read the record. */
export const HEADERS_MAX = 65_536;

export type ScheduledMessage = {
  readonly topic: string;
  readonly partition: number;
  /** Must not change until the call completes. Its timestamp will be the time of the move. */
  readonly record: Omit<RecordInput, 'timestamp'>;
  /** A time in the past means now. */
  readonly dueAtMs: WallMs;
};

type Client = { readonly access: Access; readonly quota: SessionQuota };

const writerOf = perThread((backend: Backend) => new HoldingWriter(backend));

export class ScheduledMessages {
  readonly #backend: Backend;
  readonly #client: Client;

  constructor(backend: Backend, client: Client) {
    this.#backend = backend;
    this.#client = client;
  }

  /**
   * Resolves once a quorum holds the message. Rejects with AccessDenied, or with LograftError
   * NOT_FOUND, INVALID_REQUEST or TIMED_OUT. After TIMED_OUT the message may still be delivered.
   */
  async publish({ topic: name, partition, record, dueAtMs }: ScheduledMessage): Promise<void> {
    const backend = this.#backend;
    this.#client.access.require('WRITE', 'TOPIC', name);
    const topic = userTopic(backend, name);
    checkPartition(topic, partition);
    checkFeatureLevel(backend);
    const bytes = checkRecord(backend, topic, record);
    const nowMs = backend.clock.wallMs();
    const delayMs = checkDelay(dueAtMs, nowMs);
    this.#client.quota.charge('produce', bytes);
    const target = { topicId: topic.topicId, partition, createdAt: topic.createdAt };
    const held = heldRecord(target, record, nowMs + delayMs, nowMs);
    await writerOf(backend).write(holdingTopicFor(delayMs), target, held, bytes);
  }
}

function checkFeatureLevel(backend: Backend): void {
  if (backend.image().featureLevel >= FEATURE_LEVEL_QUEUES) return;
  if (!backend.isCurrent()) throw new LograftError('TIMED_OUT', 'this node is starting');
  refuse(`scheduled messages need feature level ${FEATURE_LEVEL_QUEUES}: upgrade all nodes`);
}

/** Applies the target's rules now, while the sender can be told. Returns the record's size. */
function checkRecord(backend: Backend, topic: TopicImage, record: RecordInput): number {
  const { key = null, value, headers = [] } = record;
  const { batchBytesMax, isKeyRequired } = topicRules(backend, topic);
  if (isKeyRequired && key === null) refuse('a compacted topic needs a key in every record');
  if (headers.length > HEADERS_MAX) refuse(`a message may have at most ${HEADERS_MAX} headers`);
  checkPublishHeaders(headers);
  const bytes = recordBytes(measureRecord({ key, value, headers }, 0, -1));
  const batchBytes = BATCH_HEADER_BYTES + bytes;
  if (batchBytes <= batchBytesMax) return bytes;
  return refuse(`the message has ${batchBytes} bytes, and max.message.bytes is ${batchBytesMax}`);
}

export function checkDelay(dueAtMs: WallMs, nowMs: WallMs): number {
  const delayMs = Math.max(0, Math.ceil(dueAtMs) - nowMs);
  if (delayMs <= DURATION_MS_MAX) return delayMs;
  return refuse(`the delivery time must be at most 10 years ahead, not ${dueAtMs}`);
}

export function holdingTopicFor(delayMs: number): string {
  return HOLDING_TOPICS[DELAY_BOUNDS_MS.findIndex((boundMs) => delayMs < boundMs)] as string;
}

function refuse(message: string): never {
  throw new LograftError('INVALID_REQUEST', message);
}
