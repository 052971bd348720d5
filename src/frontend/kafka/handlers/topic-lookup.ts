/** Handles requests that name topics or partitions missing from the cluster image. */
import type { PartitionError } from '../../../partition/access.js';
import { refuseTopicName } from '../../../control/image/topic-name.js';
import type { GroupError } from '../../../groups/group-types.js';
import type { ErrorName } from '../../../protocol/kafka/errors.js';
import { kafkaCode } from './error-code.js';
import type { ShardService } from '../../../service/service.js';

type Topic<P> = { readonly name: string; readonly partitions: readonly P[] };
type Partition = { readonly partitionIndex: number };
type PartitionResult = Partition & { readonly error: GroupError | null };

/**
 * Keeps the partitions that exist, so that the group coordinator never sees the others. Topics that
 * the service will deny are kept whole, so that the error does not reveal whether they exist.
 */
export function knownPartitions<P extends Partition>(
  context: ShardService,
  topics: readonly Topic<P>[],
): Topic<P>[] {
  const known = topics.map(({ name, partitions }) => {
    if (!context.access.allows('READ', 'TOPIC', name)) return { name, partitions };
    const topic = context.image().topics.get(name);
    const exists = (p: P): boolean => topic?.partitions[p.partitionIndex] !== undefined;
    return { name, partitions: partitions.filter(exists) };
  });
  return known.filter(({ partitions }) => partitions.length > 0);
}

/** An error code for each requested partition: the coordinator's result, or else `otherwise`. */
export function codesOf(
  requested: readonly Topic<Partition>[],
  results: readonly Topic<PartitionResult>[],
  otherwise: ErrorName,
) {
  const codes = new Map<string, number>();
  for (const { name, partitions } of results) {
    for (const { partitionIndex, error } of partitions) {
      codes.set(`${name}/${partitionIndex}`, kafkaCode(error ?? 'NONE'));
    }
  }
  return requested.map(({ name, partitions }) => ({
    name,
    partitions: partitions.map(({ partitionIndex }) => ({
      partitionIndex,
      errorCode: codes.get(`${name}/${partitionIndex}`) ?? kafkaCode(otherwise),
    })),
  }));
}

/**
 * The error code for a topic missing from the image. As in Kafka, an invalid name gets a fatal
 * error even without auto-creation. A broker whose image is not yet current returns a retriable
 * one.
 */
export function unknownTopic(context: ShardService, name: string): number {
  const refusal = refuseTopicName(name);
  if (refusal !== null) return kafkaCode(refusal.error);
  return kafkaCode(context.isCurrent() ? 'UNKNOWN_TOPIC_OR_PARTITION' : 'LEADER_NOT_AVAILABLE');
}

/**
 * The error for a partition missing from the image. Clients treat "unknown" as definite, so a
 * broker whose image is not yet current returns NOT_LEADER instead.
 */
export function unknownPartition(context: ShardService): PartitionError {
  return context.isCurrent() ? 'UNKNOWN_PARTITION' : 'NOT_LEADER';
}
