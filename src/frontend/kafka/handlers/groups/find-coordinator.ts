/**
 * FindCoordinator: the leader of the `__consumer_offsets` partition that a group id hashes to. The
 * first request creates that topic.
 */
import type { BrokerImage } from '../../../../control/image/image.js';
import { leaderSeenByClients } from '../../../../control/image/leader-table.js';
import { coordinatorOf } from '../../../../groups/coordinator-of.js';
import {
  COORDINATOR_GROUP,
  type findCoordinatorApi,
} from '../../../../protocol/kafka/messages/find-coordinator.js';
import { kafkaCode } from '../error-code.js';
import type { Handler } from '../../handler.js';
import type { ShardService } from '../../../../service/service.js';
import { ensureOffsetsTopic } from '../../../../service/internal-topics.js';

/** Key type of a transactional id. */
const COORDINATOR_TRANSACTION = 1;

type Found = {
  readonly nodeId: number;
  readonly host: string;
  readonly port: number;
  readonly errorCode: number;
  readonly errorMessage: string | null;
};

export const findCoordinator: Handler<typeof findCoordinatorApi> = (
  context,
  request,
  info,
  respond,
) => {
  const keys = info.apiVersion >= 4 ? request.coordinatorKeys : [request.key];
  const isGroup = request.keyType === COORDINATOR_GROUP;
  void (isGroup ? ensureOffsetsTopic(context) : Promise.resolve()).then(() => {
    const coordinators = keys.map((key) => ({ key, ...find(context, request.keyType, key) }));
    const [first] = coordinators;
    respond({ ...(first ?? notFound('INVALID_REQUEST', null)), coordinators });
  });
};

function find(context: ShardService, keyType: number, key: string): Found {
  if (keyType === COORDINATOR_TRANSACTION) {
    // All clients treat this as fatal. librdkafka retries any other error forever.
    return notFound('TRANSACTIONAL_ID_AUTHORIZATION_FAILED', 'transactions are not supported');
  }
  if (keyType !== COORDINATOR_GROUP) {
    return notFound('INVALID_REQUEST', `coordinators of type ${keyType} are not supported`);
  }
  const image = context.image();
  const group = coordinatorOf(image.topics, key);
  if (group === null) return notFound('COORDINATOR_NOT_AVAILABLE', null);
  const { topicId, partition } = group;
  const leaderId = leaderSeenByClients(image, context.leaders(), topicId, partition);
  const broker: BrokerImage | undefined = image.brokers.get(leaderId);
  if (broker === undefined) return notFound('COORDINATOR_NOT_AVAILABLE', null);
  const { host, port } = broker.kafka;
  return { nodeId: leaderId, host, port, errorCode: kafkaCode('NONE'), errorMessage: null };
}

function notFound(error: Parameters<typeof kafkaCode>[0], errorMessage: string | null): Found {
  return { nodeId: -1, host: '', port: -1, errorCode: kafkaCode(error), errorMessage };
}
