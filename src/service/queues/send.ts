/**
 * The publish path of queue front ends. Key order and deduplication hold within a partition, so a
 * message goes to the partition of its key, else of its id, else to the next one in turn.
 */
import { LograftError } from '../../base/errors.js';
import { groupBy } from '../../base/group-by.js';
import type { PartitionKey } from '../../base/partition-key.js';
import { LEADER_NONE, type MonotonicMs } from '../../base/units.js';
import type { TopicImage } from '../../control/image/image.js';
import { checkPublishHeaders, ID_HEADER, lastHeader } from '../../delivery/attributes.js';
import { recordChecksum } from '../../native/checksum.js';
import type { PartitionError, ProduceOutcome } from '../../partition/access.js';
import { encodeBatch } from '../../records/batch.js';
import { partitionOfKey } from '../../records/partitioner.js';
import { splitBatches } from '../../records/split-batches.js';
import type { Backend } from '../backend.js';
import { retryOnLeaderChange } from '../leader-retry.js';
import type { QueueSession, ShardSession } from './session-ports.js';
import { topicRules } from '../topic-rules.js';
import type { OutgoingMessage, SendOutcome } from './queue-types.js';
import { checkPartition, userTopic } from './topic-lookup.js';

export const SEND_TIMEOUT_MS = 10_000;

/** The partition of each topic that took this thread's last unkeyed message. */
const rotations = new WeakMap<TopicImage, number>();

/** See {@link ShardService.sendMessage}. */
export function sendMessage(
  service: ShardSession,
  name: string,
  outgoing: OutgoingMessage,
  done: (outcome: SendOutcome) => void,
): void {
  const { access } = service;
  const { key, value, headers } = outgoing;
  if (!access.authorize('WRITE', 'TOPIC', name)) {
    return done(failure(-1, access.isLoading ? 'NOT_LEADER' : 'TOPIC_AUTHORIZATION_FAILED'));
  }
  const topic = service.image().topics.get(name);
  if (topic?.partitions[outgoing.partition ?? 0] === undefined) {
    return done(failure(-1, service.isCurrent() ? 'UNKNOWN_PARTITION' : 'NOT_LEADER'));
  }
  if (topic.isInternal) return done(failure(-1, 'INTERNAL_TOPIC'));
  try {
    checkPublishHeaders(headers);
  } catch (error) {
    if (!(error instanceof LograftError)) throw error;
    return done(failure(-1, 'INVALID_RECORD', error.message));
  }
  const partition = fixedPartition(topic, outgoing) ?? nextPartition(service, topic);
  let bytes = (key?.length ?? 0) + (value?.length ?? 0);
  for (const header of headers) bytes += header.key.length + (header.value?.length ?? 0);
  service.publishRecord(
    { topicId: topic.topicId, partition },
    { key, value, headers, timestamp: service.clock.wallMs() },
    { acks: -1, timeoutMs: SEND_TIMEOUT_MS, bytes },
    (error, message, offset) => done({ error, message, partition, offset }),
  );
}

/** See {@link Queues.send}. */
export async function sendMessages(
  service: QueueSession,
  backend: Backend,
  name: string,
  messages: readonly OutgoingMessage[],
  timeoutMs: number,
): Promise<SendOutcome[]> {
  service.access.require('WRITE', 'TOPIC', name);
  const topic = userTopic(service, name);
  const unkeyed = nextPartition(service, topic);
  const timestamp = service.clock.wallMs();
  const records = messages.map((message, index) => {
    const { key, value, headers } = message;
    const partition = fixedPartition(topic, message) ?? unkeyed;
    checkPartition(topic, partition);
    checkPublishHeaders(headers);
    return { key, value, headers, timestamp, partition, index };
  });
  const { batchBytesMax } = topicRules(service, topic);
  const deadlineMs = service.clock.monotonicMs() + timeoutMs;
  const outcomes = new Array<SendOutcome>(messages.length);
  const write = async ([partition, share]: [number, typeof records]): Promise<void> => {
    const batches = splitBatches(share, batchBytesMax);
    let failed = failure(partition, 'MESSAGE_TOO_LARGE', `max.message.bytes is ${batchBytesMax}`);
    const sent: SendOutcome[] = [];
    // One batch at a time, so that a failure leaves no gap.
    for (const batch of Array.isArray(batches) ? batches : []) {
      const bytes = encodeBatch({ records: batch }, recordChecksum);
      service.quota.charge('produce', bytes.length);
      const key = { topicId: topic.topicId, partition };
      const { error, message, baseOffset } = await produce(backend, key, bytes, deadlineMs);
      if (error !== null) {
        failed = failure(partition, error, message);
        break;
      }
      for (const i of batch.keys())
        sent.push({ error, message, partition, offset: baseOffset + i });
    }
    for (const [i, { index }] of share.entries()) outcomes[index] = sent[i] ?? failed;
  };
  await Promise.all([...groupBy(records, ({ partition }) => partition)].map(write));
  return outcomes;
}

function produce(backend: Backend, key: PartitionKey, bytes: Uint8Array, deadlineMs: MonotonicMs) {
  return retryOnLeaderChange<ProduceOutcome>(backend, deadlineMs, (done) => {
    const timeoutMs = Math.max(1, Math.round(deadlineMs - backend.clock.monotonicMs()));
    backend.leader(key).produce(bytes, 0, bytes.length, { acks: -1, timeoutMs }, done);
  });
}

/** Null if the message may go to any partition. */
export function fixedPartition(topic: TopicImage, message: OutgoingMessage): number | null {
  const { length } = topic.partitions;
  if (message.partition !== undefined || length === 1) return message.partition ?? 0;
  const bytes = message.key ?? lastHeader(message.headers, ID_HEADER);
  return bytes === null ? null : partitionOfKey(bytes, length);
}

/** Skips partitions without a leader. */
function nextPartition(service: QueueSession, topic: TopicImage): number {
  const { length } = topic.partitions;
  let partition = rotations.get(topic) ?? service.nodeId;
  for (let tries = 0; tries < length; tries++) {
    partition = (partition + 1) % length;
    if (service.leaders().leaderOf(topic.topicId, partition) !== LEADER_NONE) break;
  }
  rotations.set(topic, partition);
  return partition;
}

function failure(
  partition: number,
  error: PartitionError,
  message: string | null = null,
): SendOutcome {
  return { error, message, partition, offset: -1 };
}
