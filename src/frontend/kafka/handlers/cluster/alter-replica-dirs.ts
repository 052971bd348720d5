/** AlterReplicaLogDirs: a node has one log directory, which is the only valid destination. */
import { resolve } from 'node:path';
import { LograftError } from '../../../../base/errors.js';
import { holdersOf } from '../../../../control/image/moves.js';
import type {
  AlterReplicaDirsRequest,
  alterReplicaDirsApi,
} from '../../../../protocol/kafka/messages/alter-replica-dirs.js';
import { codeOf, CLUSTER_DENIED, kafkaCode } from '../error-code.js';
import { unknownPartition } from '../topic-lookup.js';
import type { Handler } from '../../handler.js';
import type { ShardService } from '../../../../service/service.js';

export const alterReplicaDirs: Handler<typeof alterReplicaDirsApi> = (
  context,
  { dirs },
  _info,
  respond,
) => {
  if (!context.access.authorize('ALTER', 'CLUSTER')) {
    return respond({ results: resultsOf(dirs, () => CLUSTER_DENIED.errorCode) });
  }
  const reply = (codeIn: (path: string) => number): void =>
    respond({
      results: resultsOf(
        dirs,
        (path, name, index) => codeOfReplica(context, name, index) ?? codeIn(path),
      ),
    });
  context.boundary.watch(
    context.logDir().then(
      (own) => {
        const ownPaths = new Set(
          dirs.map(({ path }) => path).filter((path) => resolve(path) === own.path),
        );
        reply((path) => kafkaCode(ownPaths.has(path) ? 'NONE' : 'LOG_DIR_NOT_FOUND'));
      },
      (error: unknown) => {
        if (!(error instanceof LograftError)) throw error;
        reply(() => kafkaCode('KAFKA_STORAGE_ERROR'));
      },
    ),
  );
};

/** One result per partition. If a partition is repeated, the last entry wins, as in Kafka. */
function resultsOf(
  dirs: AlterReplicaDirsRequest['dirs'],
  codeFor: (path: string, topic: string, partition: number) => number,
) {
  const topics = new Map<string, Map<number, number>>();
  for (const { path, topics: moved } of dirs) {
    for (const { name, partitions } of moved) {
      const codes = topics.get(name) ?? new Map<number, number>();
      for (const index of partitions) codes.set(index, codeFor(path, name, index));
      topics.set(name, codes);
    }
  }
  return Array.from(topics, ([topicName, codes]) => ({
    topicName,
    partitions: Array.from(codes, ([partitionIndex, errorCode]) => ({ partitionIndex, errorCode })),
  }));
}

/** Null when this node holds a replica. */
function codeOfReplica(context: ShardService, name: string, index: number): number | null {
  const partition = context.image().topics.get(name)?.partitions[index];
  if (partition === undefined) return codeOf(unknownPartition(context));
  const isHere = holdersOf(partition).some(({ nodeId }) => nodeId === context.nodeId);
  return isHere ? null : kafkaCode('REPLICA_NOT_AVAILABLE');
}
