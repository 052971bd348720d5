/** AlterReplicaLogDirs: a node has one log directory, which is the only valid destination. */
import { resolve } from 'node:path';
import { LograftError } from '../../../../base/errors.js';
import { holdersOf } from '../../../../control/image/moves.js';
import type { ErrorName } from '../../../../protocol/kafka/errors.js';
import type {
  AlterReplicaDirsRequest,
  alterReplicaDirsApi,
} from '../../../../protocol/kafka/messages/alter-replica-dirs.js';
import { codeOf, kafkaCode } from '../error-code.js';
import { unknownPartition } from '../topic-lookup.js';
import type { Handler } from '../../handler.js';
import type { ShardService } from '../../../../service/service.js';

export const alterReplicaDirs: Handler<typeof alterReplicaDirsApi> = (
  context,
  { dirs },
  _info,
  respond,
) => {
  const reply = (codeIn: (path: string) => ErrorName): void =>
    respond({ results: resultsOf(context, dirs, codeIn) });
  context.logDir().then(
    (own) => reply((path) => (resolve(path) === own.path ? 'NONE' : 'LOG_DIR_NOT_FOUND')),
    (error: unknown) => {
      if (!(error instanceof LograftError)) throw error;
      reply(() => 'KAFKA_STORAGE_ERROR');
    },
  );
};

/** One result per partition. If a partition is repeated, the last entry wins, as in Kafka. */
function resultsOf(
  context: ShardService,
  dirs: AlterReplicaDirsRequest['dirs'],
  codeIn: (path: string) => ErrorName,
) {
  const topics = new Map<string, Map<number, number>>();
  for (const { path, topics: moved } of dirs) {
    const code = kafkaCode(codeIn(path));
    for (const { name, partitions } of moved) {
      const codes = topics.get(name) ?? new Map<number, number>();
      for (const index of partitions) codes.set(index, codeOfReplica(context, name, index) ?? code);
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
