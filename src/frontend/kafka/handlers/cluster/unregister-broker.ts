/** UnregisterBroker: removes a broker that is down and has no replicas. */
import { CLIENT_WAIT_MS_MAX } from '../../../../base/limits.js';
import type { unregisterBrokerApi } from '../../../../protocol/kafka/messages/unregister-broker.js';
import { onControlResult } from '../control-call.js';
import { kafkaCode } from '../error-code.js';
import type { Handler } from '../../handler.js';

export const unregisterBroker: Handler<typeof unregisterBrokerApi> = (
  context,
  { brokerId: nodeId },
  _info,
  respond,
) => {
  onControlResult(
    context,
    context.control({ kind: 'unregisterBroker', nodeId }, CLIENT_WAIT_MS_MAX),
    ({ error, message }) =>
      respond({ errorCode: kafkaCode(error ?? 'NONE'), errorMessage: message }),
    (errorCode, errorMessage) => respond({ errorCode, errorMessage }),
  );
};
