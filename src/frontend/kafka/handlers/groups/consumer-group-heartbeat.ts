/** ConsumerGroupHeartbeat: membership and assignment in a KIP-848 group. */
import {
  type ConsumerHeartbeatResponse,
  heartbeatFailure,
} from '../../../../groups/consumer/consumer-types.js';
import type { consumerGroupHeartbeatApi } from '../../../../protocol/kafka/messages/consumer-group-heartbeat.js';
import type { Handler } from '../../handler.js';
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
  const heartbeat = {
    clientId: info.clientId ?? '',
    clientHost: `/${context.session.peer.host}`,
    ...request,
  };
  context.callGroup('consumerHeartbeat', request.groupId, heartbeat, (response) =>
    respond(encodable(response ?? heartbeatFailure('NOT_COORDINATOR'))),
  );
};

function encodable({ error, assignment, ...fields }: ConsumerHeartbeatResponse) {
  return {
    errorCode: kafkaCode(error ?? 'NONE'),
    assignment: assignment === null ? null : { topicPartitions: assignment },
    ...fields,
  };
}
