/**
 * InitProducerId (KIP-98). A transactional producer gets its id and epoch from its coordinator. Any
 * other gets a new id with epoch 0: without a coordinator nothing proves that it owns the id that
 * it sent, and producers that share an id would lose records to deduplication.
 */
import { LograftError } from '../../../../base/errors.js';
import type { initProducerIdApi } from '../../../../protocol/kafka/messages/init-producer-id.js';
import { kafkaCode } from '../error-code.js';
import type { Handler } from '../../handler.js';
import { NO_PRODUCER, UNSET } from '../../../../transactions/transaction-types.js';
import { producerResponse } from '../transactions/producer-response.js';
import { AccessDenied } from '../../../../service/access/access.js';

const FENCED_SINCE = 4;

export const initProducerId: Handler<typeof initProducerIdApi> = (
  context,
  request,
  info,
  respond,
) => {
  if ((request.producerId === UNSET) !== (request.producerEpoch === UNSET)) {
    respond({ errorCode: kafkaCode('INVALID_REQUEST'), ...NO_PRODUCER });
    return;
  }
  const { transactionalId, producerId, producerEpoch, transactionTimeoutMs: timeoutMs } = request;
  if (transactionalId !== null) {
    const call = { transactionalId, producerId, producerEpoch, timeoutMs };
    context.callTransaction('init', call, (result) => {
      respond(producerResponse(result, info.apiVersion >= FENCED_SINCE));
    });
    return;
  }
  context.boundary.watch(
    context.nextProducerId().then(
      (fresh) => respond({ errorCode: kafkaCode('NONE'), producerId: fresh, producerEpoch: 0 }),
      (error: unknown) => {
        if (!(error instanceof LograftError)) throw error;
        const name = error instanceof AccessDenied ? error.error : 'COORDINATOR_LOAD_IN_PROGRESS';
        respond({ errorCode: kafkaCode(name), ...NO_PRODUCER });
      },
    ),
  );
};
