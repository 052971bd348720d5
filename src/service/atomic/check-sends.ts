/** Checks the sends of a commit before its decision, because they cannot fail after it. */
import { LograftError } from '../../base/errors.js';
import { groupBy } from '../../base/group-by.js';
import { BATCH_BYTES_MAX } from '../../base/limits.js';
import { formatPartitionKey, type PartitionKey } from '../../base/partition-key.js';
import { isPinned } from '../../base/pinned-id.js';
import { printable } from '../../base/printable.js';
import type { ClusterImage, TopicImage } from '../../control/image/image.js';
import { isQueueTopic, subscriptionsOf } from '../../control/image/subscriptions.js';
import { COMMIT_BYTES_MAX } from '../../delivery/atomic/limits.js';
import { checkPublishHeaders } from '../../delivery/attributes.js';
import { isRejecting } from '../../delivery/bounds/topic-bounds.js';
import {
  APPEND_TIMEOUT_MS,
  MOVE_METHOD,
  NO_LEADER,
  type TargetResponse,
} from '../../delivery/moves/move-target.js';
import { BATCH_HEADER_BYTES } from '../../records/batch.js';
import { measureRecord, type RecordInput, recordBytes } from '../../records/record-writer.js';
import type { Access } from '../access/access.js';
import type { Backend } from '../backend.js';
import { BACKOFF_MS_MAX, FAILOVER_MS_MAX } from '../delivery/limits.js';
import { ensureDeliveryTopic, ensureHoldingTopic } from '../internal-topics.js';
import { checkPartition, missing, userTopic } from '../queues/topic-lookup.js';
import { type HeldTarget, heldRecord } from '../scheduled/held-record.js';
import { holdingPartitionOf, usableHoldingTopic } from '../scheduled/holding-writer.js';
import { checkDelay, HEADERS_MAX, holdingTopicFor } from '../scheduled/scheduled-messages.js';
import { type TopicRules, topicRules } from '../topic-rules.js';
import type { AtomicSend } from './atomic-types.js';
import { AuthorizedSend } from './authorized-send.js';
import { CommitRefused } from './commit-refused.js';

export type SendTarget = HeldTarget &
  TopicRules & {
    readonly name: string;
    /** It may refuse records for lack of space. */
    readonly isLimited: boolean;
  };

export type CheckedSend = {
  readonly target: SendTarget;
  readonly record: RecordInput;
  readonly bytes: number;
  /** 0 unless it goes through a holding topic. */
  readonly delayMs: number;
};

/** The sends to one partition, in order. */
export type Lane = { readonly target: SendTarget; readonly sends: readonly CheckedSend[] };

/** By the subscriptions of a topic, of which the shared publish-subscribe log has thousands. */
const rejectingCache = new WeakMap<object, boolean>();

/** Throws a LograftError, as do the other functions. */
export function checkSends(
  backend: Backend,
  access: Access,
  sends: readonly AtomicSend[],
): CheckedSend[] {
  const nowMs = backend.clock.wallMs();
  let totalBytes = 0;
  return sends.map((send) => {
    const target = targetOf(backend, authorize(backend, access, send));
    const { key = null, value, headers = [] } = send.record;
    const record = { key, value, headers, timestamp: nowMs };
    const bytes = checkRecord(target, record);
    totalBytes += bytes;
    if (totalBytes > COMMIT_BYTES_MAX) {
      const text = `the messages of a transaction may have at most ${COMMIT_BYTES_MAX} bytes`;
      throw new CommitRefused('too-large', text);
    }
    const delayMs = checkDelay(send.dueAtMs ?? nowMs, nowMs);
    if (delayMs > 0 && isPinned(target.topicId)) invalid('a temporary queue needs a delay header');
    return { target, record, bytes, delayMs };
  });
}

export function lanesOf(sends: readonly CheckedSend[]): Lane[] {
  const groups = groupBy(sends, ({ target }) => formatPartitionKey(target));
  return Array.from(groups.values(), (all) => ({
    target: (all[0] as CheckedSend).target,
    sends: all,
  }));
}

/** Redirects the delayed sends to their holding topics, which it creates if necessary. */
export async function holdDelayed(
  backend: Backend,
  sends: readonly CheckedSend[],
): Promise<CheckedSend[]> {
  const redirected: CheckedSend[] = [];
  for (const send of sends) {
    const { target, record, delayMs } = send;
    if (delayMs === 0) {
      redirected.push(send);
      continue;
    }
    const topic = await holdingTopic(backend, holdingTopicFor(delayMs));
    const sentAtMs = record.timestamp as number;
    redirected.push({
      ...send,
      target: topicTarget(backend, topic, holdingPartitionOf(topic, target)),
      record: heldRecord(target, record, sentAtMs + delayMs, sentAtMs),
    });
  }
  return redirected;
}

/** Asks the leader whether the sends fit. It reserves nothing, so they may yet have to wait. */
export async function checkSpace(backend: Backend, { target, sends }: Lane): Promise<void> {
  const { topicId, partition, name } = target;
  const request = { kind: 'check', sizes: sends.map(({ bytes }) => bytes) } as const;
  const call = { key: { topicId, partition }, request, timeoutMs: APPEND_TIMEOUT_MS };
  for (const endMs = backend.clock.monotonicMs() + FAILOVER_MS_MAX; ; ) {
    const response = await new Promise<TargetResponse>((resolve) => {
      backend.rpc.call(MOVE_METHOD, call, (result) => {
        resolve(result.error === null ? result.response : NO_LEADER);
      });
    });
    if (response.kind !== 'failed') return;
    if (response.isFull || backend.clock.monotonicMs() >= endMs) {
      const text = `cannot send to ${printable(name)}: ${response.reason}`;
      throw new CommitRefused(response.isFull ? 'queue-full' : 'unavailable', text);
    }
    await new Promise<void>((resolve) => backend.afterMetadataChange(BACKOFF_MS_MAX, resolve));
  }
}

function authorize(backend: Backend, access: Access, send: AtomicSend): PartitionKey {
  if (send instanceof AuthorizedSend) {
    send.authorize();
    return send.target;
  }
  access.require('WRITE', 'TOPIC', send.topic);
  checkPublishHeaders(send.record.headers ?? []);
  return { topicId: userTopic(backend, send.topic).topicId, partition: send.partition };
}

function targetOf(backend: Backend, { topicId, partition }: PartitionKey): SendTarget {
  const image = backend.image();
  const topic = image.topicsById.get(topicId);
  if (topic !== undefined) {
    if (topic.isInternal) invalid('only brokers write to internal topics');
    checkPartition(topic, partition);
    return topicTarget(backend, topic, partition);
  }
  const [queue] = isPinned(topicId) ? subscriptionsOf(image, topicId) : [];
  if (queue === undefined) {
    throw missing(backend, { error: 'UNKNOWN_TOPIC_ID', message: 'The destination was deleted.' });
  }
  const rules = { batchBytesMax: BATCH_BYTES_MAX, isKeyRequired: false, isLimited: true };
  return { topicId, partition: 0, createdAt: queue.id, name: queue.name, ...rules };
}

function topicTarget(backend: Backend, topic: TopicImage, partition: number): SendTarget {
  const { topicId, createdAt, name } = topic;
  const { batchBytesMax, isKeyRequired } = topicRules(backend, topic);
  const isLimited = isQueueTopic(topic) || hasRejectingSubscription(backend.image(), topic);
  return { topicId, partition, createdAt, name, batchBytesMax, isKeyRequired, isLimited };
}

function hasRejectingSubscription(image: ClusterImage, { topicId }: TopicImage): boolean {
  const stored = image.subscriptionsByTopic.get(topicId);
  if (stored === undefined) return false;
  const result = rejectingCache.get(stored) ?? subscriptionsOf(image, topicId).some(isRejecting);
  rejectingCache.set(stored, result);
  return result;
}

/** Returns the record's size. */
function checkRecord(target: SendTarget, record: Required<RecordInput>): number {
  const { name, batchBytesMax, isKeyRequired } = target;
  if (isKeyRequired && record.key === null) invalid(`the compacted topic ${name} needs a key`);
  if (record.headers.length > HEADERS_MAX) {
    invalid(`a message may have at most ${HEADERS_MAX} headers`);
  }
  const bytes = recordBytes(measureRecord(record, 0, record.timestamp));
  const batchBytes = BATCH_HEADER_BYTES + bytes;
  if (batchBytes <= batchBytesMax) return bytes;
  const limit = `max.message.bytes of ${printable(name)} is ${batchBytesMax}`;
  throw new CommitRefused('too-large', `a message has ${batchBytes} bytes, and ${limit}`);
}

async function holdingTopic(backend: Backend, name: string): Promise<TopicImage> {
  for (const endMs = backend.clock.monotonicMs() + FAILOVER_MS_MAX; ; ) {
    const topic = usableHoldingTopic(backend.image(), name);
    if (topic !== undefined) return topic;
    if (backend.clock.monotonicMs() >= endMs) {
      throw new LograftError('TIMED_OUT', 'cannot create a holding topic');
    }
    await Promise.all([ensureHoldingTopic(backend, name), ensureDeliveryTopic(backend)]);
    await new Promise<void>((resolve) => backend.afterMetadataChange(BACKOFF_MS_MAX, resolve));
  }
}

function invalid(message: string): never {
  throw new CommitRefused('invalid', message);
}
