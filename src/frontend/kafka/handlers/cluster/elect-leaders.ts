/**
 * ElectLeaders: transfers leadership to the preferred (first) replica, as brokers also do
 * periodically. Unclean elections never happen: a replica without all committed records cannot win.
 */
import { LEADER_NONE, type MonotonicMs, type NodeId } from '../../../../base/units.js';
import type { TopicImage } from '../../../../control/image/image.js';
import { leaderSeenByClients } from '../../../../control/image/leader-table.js';
import type {
  ElectLeadersRequest,
  ElectLeadersResponse,
  electLeadersApi,
} from '../../../../protocol/kafka/messages/elect-leaders.js';
import type { ErrorName } from '../../../../protocol/kafka/errors.js';
import { clientWaitMs } from '../client-wait.js';
import { codeOf, CLUSTER_DENIED, kafkaCode } from '../error-code.js';
import { distinctPartitions, gatherPartitions } from '../../../../service/gather.js';
import { unknownPartition } from '../topic-lookup.js';
import type { Handler } from '../../handler.js';
import type { ShardService } from '../../../../service/service.js';

type Results = ElectLeadersResponse['replicaElectionResults'];
type Result = Results[number]['partitionResult'][number];

const PREFERRED = 0;
const UNCLEAN = 1;
/** The initial poll interval for the new leader. It doubles after each poll. */
const POLL_MS = 20;

export const electLeaders: Handler<typeof electLeadersApi> = (
  context,
  { electionType, topicPartitions, timeoutMs },
  _info,
  respond,
) => {
  if (!context.access.authorize('ALTER', 'CLUSTER')) {
    return respond({ ...CLUSTER_DENIED, replicaElectionResults: denied(topicPartitions) });
  }
  const reply = (name: ErrorName, results: Results): void =>
    respond({ errorCode: kafkaCode(name), replicaElectionResults: results });
  if (electionType !== PREFERRED && electionType !== UNCLEAN) return reply('INVALID_REQUEST', []);
  const waitMs = clientWaitMs(timeoutMs);
  const deadlineMs = context.clock.monotonicMs() + waitMs;
  gatherPartitions<number, Result>(
    topicsOf(context, topicPartitions),
    (name, partition, done) => {
      const settle = (errorCode: number, errorMessage: string | null = null): void =>
        done({ partitionId: partition, errorCode, errorMessage });
      const topic = context.image().topics.get(name);
      if (topic?.partitions[partition] === undefined) settle(codeOf(unknownPartition(context)));
      else if (electionType === UNCLEAN)
        settle(kafkaCode(uncleanElectionError(context, topic, partition)));
      else electPreferred(context, topic, partition, deadlineMs, settle);
    },
    (topics) => {
      const results = topics.map(({ name, partitions }) => {
        return { topic: name, partitionResult: partitions };
      });
      reply('NONE', topicPartitions === null ? omitUnneeded(results) : results);
    },
  );
};

/** Version 0 has no top-level error. */
function denied(requested: ElectLeadersRequest['topicPartitions']): Results {
  return (requested ?? []).map(({ topic, partitions }) => ({
    topic,
    partitionResult: partitions.map((partitionId) => ({ ...CLUSTER_DENIED, partitionId })),
  }));
}

function topicsOf(context: ShardService, requested: ElectLeadersRequest['topicPartitions']) {
  if (requested !== null) {
    // A repeated partition gets one election.
    return distinctPartitions(requested.map(({ topic, partitions }) => [topic, partitions]));
  }
  return [...context.image().topics.values()].map(({ name, partitions }) => ({
    name,
    partitions: partitions.map(({ partition }) => partition),
  }));
}

/** A request for all partitions omits those that needed no election. */
function omitUnneeded(results: Results): Results {
  const wasNeeded = ({ errorCode }: Result): boolean =>
    errorCode !== kafkaCode('ELECTION_NOT_NEEDED');
  return results
    .map(({ topic, partitionResult }) => {
      return { topic, partitionResult: partitionResult.filter(wasNeeded) };
    })
    .filter(({ partitionResult }) => partitionResult.length > 0);
}

function uncleanElectionError(
  context: ShardService,
  topic: TopicImage,
  partition: number,
): ErrorName {
  const isLed = leaderOf(context, topic, partition) !== LEADER_NONE;
  return isLed ? 'ELECTION_NOT_NEEDED' : 'ELIGIBLE_LEADERS_NOT_AVAILABLE';
}

/** Starts a leadership transfer and waits until this node sees the new leader. */
function electPreferred(
  context: ShardService,
  topic: TopicImage,
  partition: number,
  deadlineMs: MonotonicMs,
  settle: (errorCode: number, errorMessage?: string) => void,
): void {
  const preferred = topic.partitions[partition]?.replicas[0]?.nodeId ?? LEADER_NONE;
  const isElected = (): boolean => leaderOf(context, topic, partition) === preferred;
  if (isElected()) return settle(kafkaCode('ELECTION_NOT_NEEDED'));
  const poll = (pauseMs: number): void => {
    const leftMs = deadlineMs - context.clock.monotonicMs();
    if (isElected()) settle(kafkaCode('NONE'));
    else if (leftMs <= 0) settle(kafkaCode('REQUEST_TIMED_OUT'));
    else context.clock.after(Math.min(pauseMs, leftMs), () => poll(pauseMs * 2));
  };
  context.transferLeadership({ topicId: topic.topicId, partition }, preferred, (isTransferring) => {
    if (isTransferring) return poll(POLL_MS);
    const why = `broker ${preferred} is offline or lagging, or the partition has no leader`;
    settle(kafkaCode('PREFERRED_LEADER_NOT_AVAILABLE'), why);
  });
}

function leaderOf(context: ShardService, topic: TopicImage, partition: number): NodeId {
  return leaderSeenByClients(context.image(), context.leaders(), topic.topicId, partition);
}
