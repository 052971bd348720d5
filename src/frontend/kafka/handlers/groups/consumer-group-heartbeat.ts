/** ConsumerGroupHeartbeat (KIP-848) and ShareGroupHeartbeat: membership and assignment. */
import {
  type ConsumerHeartbeatResponse,
  heartbeatFailure,
} from '../../../../groups/consumer/consumer-types.js';
import type { consumerGroupHeartbeatApi } from '../../../../protocol/kafka/messages/consumer-group-heartbeat.js';
import type { shareGroupHeartbeatApi } from '../../../../protocol/kafka/messages/share-group-heartbeat.js';
import type { ShardService } from '../../../../service/service.js';
import type { Handler, RequestInfo } from '../../handler.js';
import { kafkaCode } from '../error-code.js';

export const consumerGroupHeartbeat: Handler<typeof consumerGroupHeartbeatApi> = (
  context,
  request,
  info,
  respond,
) => {
  // KIP-1082: from version 1 on, the client generates its member id.
  if (info.apiVersion >= 1 && request.memberId === '') {
    return respond(encodable(heartbeatFailure('INVALID_REQUEST', 'The member id is empty.')));
  }
  const heartbeat = { ...clientOf(context, info), ...request };
  context.callGroup('consumerHeartbeat', request.groupId, heartbeat, (response) =>
    respond(encodable(response ?? heartbeatFailure('NOT_COORDINATOR'))),
  );
};

export const shareGroupHeartbeat: Handler<typeof shareGroupHeartbeatApi> = (
  context,
  request,
  info,
  respond,
) => {
  const heartbeat = { ...clientOf(context, info), ...request };
  context.callGroup('shareHeartbeat', request.groupId, heartbeat, (response) =>
    respond(encodable(response ?? heartbeatFailure('NOT_COORDINATOR'))),
  );
};

function clientOf({ session }: ShardService, { clientId }: RequestInfo) {
  return { clientId: clientId ?? '', clientHost: `/${session.peer.host}` };
}

function encodable({ error, assignment, ...fields }: ConsumerHeartbeatResponse) {
  return {
    errorCode: kafkaCode(error ?? 'NONE'),
    assignment: assignment === null ? null : { topicPartitions: assignment },
    ...fields,
  };
}
