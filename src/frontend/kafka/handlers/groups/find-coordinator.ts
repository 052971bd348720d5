/**
 * FindCoordinator: the leader of the internal partition that a group id or transactional id hashes
 * to. The first request creates the internal topic.
 */
import { endpointOf } from '../../../../control/image/endpoints.js';
import { leaderSeenByClients } from '../../../../control/image/leader-table.js';
import { coordinatorOf } from '../../../../groups/coordinator-of.js';
import {
  COORDINATOR_GROUP,
  COORDINATOR_TRANSACTION,
  type findCoordinatorApi,
} from '../../../../protocol/kafka/messages/find-coordinator.js';
import { kafkaCode } from '../error-code.js';
import type { Handler } from '../../handler.js';
import type { ShardService } from '../../../../service/service.js';
import {
  TRANSACTIONS_DISABLED,
  transactionCoordinatorOf,
} from '../../../../service/transaction-lookup.js';
import { TRANSACTIONS_TOPIC } from '../../../../base/partition-key.js';
import { ZERO_UUID } from '../../../../base/uuid.js';
import { whenLeadersKnown } from '../topic-waits.js';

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
  context.boundary.watch(
    ensureTopic(context, request.keyType, keys).then(() => {
      const coordinators = keys.map((key) => ({ key, ...find(context, request.keyType, key) }));
      const [first] = coordinators;
      respond({ ...(first ?? notFound('INVALID_REQUEST', null)), coordinators });
    }),
  );
};

async function ensureTopic(
  context: ShardService,
  keyType: number,
  keys: readonly string[],
): Promise<void> {
  if (!keys.some((key) => context.access.allows('DESCRIBE', resourceOf(keyType), key))) return;
  if (keyType === COORDINATOR_GROUP) return context.ensureOffsetsTopic();
  if (keyType !== COORDINATOR_TRANSACTION) return;
  await context.ensureTransactionsTopic();
  // An election takes less time than a client's backoff.
  const topics = [{ name: TRANSACTIONS_TOPIC, topicId: ZERO_UUID }];
  await new Promise<void>((resolve) => whenLeadersKnown(context, topics, resolve));
}

function find(context: ShardService, keyType: number, key: string): Found {
  if (keyType !== COORDINATOR_GROUP && keyType !== COORDINATOR_TRANSACTION) {
    return notFound('INVALID_REQUEST', `coordinators of type ${keyType} are not supported`);
  }
  const resource = resourceOf(keyType);
  if (!context.access.authorize('DESCRIBE', resource, key)) {
    return notFound(`${resource}_AUTHORIZATION_FAILED`, null);
  }
  const image = context.image();
  const group =
    keyType === COORDINATOR_GROUP
      ? coordinatorOf(image.topics, key)
      : transactionCoordinatorOf(image, context.isCurrent(), key);
  if (group === TRANSACTIONS_DISABLED.error) return notFound(group, TRANSACTIONS_DISABLED.message);
  if (group === null || typeof group === 'string')
    return notFound('COORDINATOR_NOT_AVAILABLE', null);
  const { topicId, partition } = group;
  const leaderId = leaderSeenByClients(image, context.leaders(), topicId, partition);
  const endpoint = endpointOf(image.brokers.get(leaderId), context.session.listener.name);
  if (endpoint === undefined) return notFound('COORDINATOR_NOT_AVAILABLE', null);
  const { host, port } = endpoint;
  return { nodeId: leaderId, host, port, errorCode: kafkaCode('NONE'), errorMessage: null };
}

function resourceOf(keyType: number) {
  return keyType === COORDINATOR_GROUP ? 'GROUP' : 'TRANSACTIONAL_ID';
}

function notFound(error: Parameters<typeof kafkaCode>[0], errorMessage: string | null): Found {
  return { nodeId: -1, host: '', port: -1, errorCode: kafkaCode(error), errorMessage };
}
