/** Resolves transactional ids and their partitions in the cluster image. Pure. */
import { type PartitionKey, TRANSACTIONS_TOPIC } from '../base/partition-key.js';
import type { ClusterImage, TopicImage } from '../control/image/image.js';
import { FEATURE_LEVEL_TRANSACTIONS } from '../control/image/records.js';
import { partitionFor } from '../coordinator/partition-for.js';
import type { TransactionError, TransactionPartition } from '../transactions/transaction-types.js';

/** All clients treat this error as fatal. librdkafka retries any other forever. */
export const TRANSACTIONS_DISABLED = {
  error: 'TRANSACTIONAL_ID_AUTHORIZATION_FAILED',
  message: `transactions need feature level ${FEATURE_LEVEL_TRANSACTIONS}: upgrade all nodes`,
} as const;

export function hasTransactions(image: ClusterImage): boolean {
  return image.featureLevel >= FEATURE_LEVEL_TRANSACTIONS;
}

/** The partition whose leader coordinates the id, or why there is none. */
export function transactionCoordinatorOf(
  image: ClusterImage,
  isCurrent: boolean,
  transactionalId: string,
): PartitionKey | TransactionError {
  if (!hasTransactions(image)) return isCurrent ? TRANSACTIONS_DISABLED.error : 'NOT_COORDINATOR';
  const topic = image.topics.get(TRANSACTIONS_TOPIC);
  if (topic === undefined) return 'NOT_COORDINATOR';
  const partition = partitionFor(transactionalId, topic.partitions.length);
  return { topicId: topic.topicId, partition };
}

export function transactionPartition(
  { name, topicId, createdAt }: TopicImage,
  partition: number,
): TransactionPartition {
  return { topic: name, topicId, createdAt, partition };
}
