/** Gives numbers to the partitions of a topic that have none yet. Idempotent and pure. */
import { freeRuns, numberedCount } from '../image/partition-numbers.js';
import { FEATURE_LEVEL_PARTITION_NUMBERS } from '../image/records.js';
import { type NumberPartitionsOp, type Outcome, SUCCESS } from '../operations.js';
import type { Draft } from './draft.js';

export function decidePartitionNumbers(draft: Draft, { topicId }: NumberPartitionsOp): Outcome {
  const { featureLevel, topicsById, partitionNumbers } = draft.image;
  if (featureLevel < FEATURE_LEVEL_PARTITION_NUMBERS) {
    return { error: 'UNSUPPORTED_VERSION', message: null };
  }
  const topic = topicsById.get(topicId);
  if (topic === undefined) return { error: 'UNKNOWN_TOPIC_ID', message: null };
  const missing = topic.partitions.length - numberedCount(partitionNumbers, topicId);
  if (missing === 0) return SUCCESS;
  const runs = freeRuns(partitionNumbers, missing);
  return draft.add({ kind: 'partition-numbers', topicId, runs }) ?? SUCCESS;
}
