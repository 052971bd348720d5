/** Asks the controller for a topic's partition numbers. A thread has one request per topic. */
import { LograftError } from '../base/errors.js';
import type { TopicId } from '../base/units.js';
import { numberedCount } from '../control/image/partition-numbers.js';
import { FEATURE_LEVEL_PARTITION_NUMBERS } from '../control/image/records.js';
import type { ControlResult } from '../control/operations.js';
import type { Backend } from './backend.js';

/** RocketMQ clients wait 3 s for a response. */
const WAIT_MS_MAX = 2_500;

const requestsByThread = new WeakMap<Backend, Map<TopicId, Promise<void>>>();

export async function ensurePartitionNumbers(backend: Backend, topicId: TopicId): Promise<void> {
  if (hasNumbers(backend, topicId)) return;
  const requests = requestsByThread.get(backend) ?? new Map<TopicId, Promise<void>>();
  requestsByThread.set(backend, requests);
  const shared =
    requests.get(topicId) ?? request(backend, topicId).finally(() => requests.delete(topicId));
  requests.set(topicId, shared);
  return shared;
}

/** Repeats if the topic grows in the meantime. */
async function request(backend: Backend, topicId: TopicId): Promise<void> {
  const { clock } = backend;
  const deadlineMs = clock.monotonicMs() + WAIT_MS_MAX;
  const leftMs = (): number => {
    const ms = Math.ceil(deadlineMs - clock.monotonicMs());
    if (ms > 0) return ms;
    throw new LograftError('TIMED_OUT', 'the partition numbers have not reached this node yet');
  };
  do {
    const result = await backend.control({ kind: 'numberPartitions', topicId }, leftMs());
    // The image at this offset also shows the cause of a refusal.
    const { offset } = result as ControlResult<'numberPartitions'>;
    while (backend.image().appliedOffset < offset) {
      await new Promise<void>((resolve) => backend.afterMetadataChange(leftMs(), resolve));
    }
  } while (!hasNumbers(backend, topicId));
}

/** Throws if the topic cannot get any. */
function hasNumbers(backend: Backend, topicId: TopicId): boolean {
  const { featureLevel, topicsById, partitionNumbers } = backend.image();
  const topic = topicsById.get(topicId);
  if (topic !== undefined && featureLevel >= FEATURE_LEVEL_PARTITION_NUMBERS) {
    return numberedCount(partitionNumbers, topicId) === topic.partitions.length;
  }
  if (!backend.isCurrent()) throw new LograftError('TIMED_OUT', 'this node is starting');
  if (topic === undefined) throw new LograftError('NOT_FOUND', `no topic has the id ${topicId}`);
  throw new LograftError(
    'INVALID_REQUEST',
    `partition numbers need feature level ${FEATURE_LEVEL_PARTITION_NUMBERS}, and the cluster ` +
      `is at ${featureLevel}`,
    'upgrade all nodes first',
  );
}
