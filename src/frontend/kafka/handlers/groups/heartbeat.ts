/** Heartbeat: keeps a member's session alive. The response signals a rebalance. */
import type { heartbeatApi } from '../../../../protocol/kafka/messages/heartbeat.js';
import { kafkaCode } from '../error-code.js';
import type { Handler } from '../../handler.js';

export const heartbeat: Handler<typeof heartbeatApi> = (context, request, _info, respond) => {
  context.callGroup('heartbeat', request.groupId, request, (response) => {
    const error = response === null ? 'NOT_COORDINATOR' : response.error;
    respond({ errorCode: kafkaCode(error ?? 'NONE') });
  });
};
