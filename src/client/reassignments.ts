/** Starts, cancels and lists partition reassignments. */
import { alterReassignmentsApi } from '../protocol/kafka/messages/alter-reassignments.js';
import { listReassignmentsApi } from '../protocol/kafka/messages/list-reassignments.js';
import type { NodeId } from '../base/units.js';
import { onController } from './admin.js';
import type { KafkaClient } from './client.js';
import { throwIfError } from './errors.js';

const REQUEST_TIMEOUT_MS = 15_000;

export type PartitionReassignment = {
  readonly topic: string;
  readonly partition: number;
  /** Preferred leader first. Null cancels a reassignment in progress. */
  readonly replicas: readonly NodeId[] | null;
};

/** Resolves once the controller has accepted all of them. Throws the first KafkaError. */
export async function alterPartitionReassignments(
  client: KafkaClient,
  moves: readonly PartitionReassignment[],
): Promise<void> {
  const topics = [...new Set(moves.map(({ topic }) => topic))].map((name) => ({
    name,
    partitions: moves
      .filter(({ topic }) => topic === name)
      .map(({ partition: partitionIndex, replicas }) => ({ partitionIndex, replicas })),
  }));
  const request = { timeoutMs: REQUEST_TIMEOUT_MS, topics };
  await onController(client, alterReassignmentsApi, request, null, (body) => {
    throwIfError(body.errorCode, 'the move', body.errorMessage);
    for (const { name, partitions } of body.responses) {
      for (const { partitionIndex, errorCode, errorMessage } of partitions) {
        throwIfError(errorCode, `${name}-${partitionIndex}`, errorMessage);
      }
    }
  });
}

/**
 * The `topic-partition` names with a reassignment in progress; with `nodeId`, only those with an
 * old or new replica there. Throws KafkaError.
 */
export async function listPartitionReassignments(
  client: KafkaClient,
  nodeId?: NodeId,
): Promise<string[]> {
  let moving: string[] = [];
  const request = { timeoutMs: REQUEST_TIMEOUT_MS, topics: null };
  await onController(client, listReassignmentsApi, request, null, (body) => {
    throwIfError(body.errorCode, 'moves', body.errorMessage);
    moving = body.topics.flatMap(({ name, partitions }) => {
      return partitions
        .filter(({ replicas }) => nodeId === undefined || replicas.includes(nodeId))
        .map(({ partitionIndex }) => `${name}-${partitionIndex}`);
    });
  });
  return moving;
}
