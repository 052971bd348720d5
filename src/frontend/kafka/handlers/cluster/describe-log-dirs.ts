/** DescribeLogDirs: the disk usage of this broker's replicas. */
import { LograftError } from '../../../../base/errors.js';
import type {
  DescribeLogDirsRequest,
  DescribeLogDirsResponse,
  describeLogDirsApi,
} from '../../../../protocol/kafka/messages/describe-log-dirs.js';
import type { LogDir } from '../../../../service/backend.js';
import { CLUSTER_DENIED, kafkaCode } from '../error-code.js';
import type { Handler } from '../../handler.js';

type Result = DescribeLogDirsResponse['results'][number];
type Topics = Result['topics'];

export const describeLogDirs: Handler<typeof describeLogDirsApi> = (
  context,
  request,
  _info,
  respond,
) => {
  if (!context.access.authorize('DESCRIBE', 'CLUSTER')) {
    return respond({ ...CLUSTER_DENIED, results: [] });
  }
  context.boundary.watch(
    context.logDir().then(
      ({ path, totalBytes, usableBytes, replicas }) => {
        const topics = topicsOf(replicas.filter(wanted(request.topics)));
        const result = {
          errorCode: kafkaCode('NONE'),
          logDir: path,
          topics,
          totalBytes,
          usableBytes,
        };
        respond({ errorCode: kafkaCode('NONE'), results: [result] });
      },
      (error: unknown) => {
        if (!(error instanceof LograftError)) throw error;
        const failed = { errorCode: kafkaCode('KAFKA_STORAGE_ERROR'), logDir: '', topics: [] };
        respond({ errorCode: kafkaCode('NONE'), results: [failed] });
      },
    ),
  );
};

/** A null topic list selects all topics. */
function wanted(topics: DescribeLogDirsRequest['topics']) {
  if (topics === null) return () => true;
  const partitions = new Map(topics.map(({ topic, partitions }) => [topic, new Set(partitions)]));
  return ({ topic, partition }: LogDir['replicas'][number]): boolean =>
    partitions.get(topic)?.has(partition) ?? false;
}

function topicsOf(replicas: LogDir['replicas']): Topics {
  const topics = new Map<string, Topics[number]['partitions'][number][]>();
  for (const { topic, partition, bytes, offsetLag } of replicas) {
    const described = { partitionIndex: partition, partitionSize: bytes, offsetLag };
    const partitions = topics.get(topic) ?? [];
    partitions.push({ ...described, isFutureKey: false });
    topics.set(topic, partitions);
  }
  return [...topics].map(([name, partitions]) => ({ name, partitions }));
}
