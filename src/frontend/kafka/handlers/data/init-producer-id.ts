/**
 * InitProducerId for idempotent producers (KIP-98): a fresh id, epoch 0, from this broker's block,
 * whatever id the request names. To go on with one under its next epoch (KIP-360) is for
 * transactions, where the coordinator knows whose it is: some clients name 0 when they have none,
 * and two producers that share an id lose records as duplicates of each other's.
 */
import { LograftError } from '../../../../base/errors.js';
import type { initProducerIdApi } from '../../../../protocol/kafka/messages/init-producer-id.js';
import { kafkaCode } from '../error-code.js';
import type { Handler } from '../../handler.js';

const UNSET = -1;
const NOBODY = { producerId: UNSET, producerEpoch: UNSET };

export const initProducerId: Handler<typeof initProducerIdApi> = (
  context,
  request,
  _info,
  respond,
) => {
  if ((request.producerId === UNSET) !== (request.producerEpoch === UNSET)) {
    respond({ errorCode: kafkaCode('INVALID_REQUEST'), ...NOBODY });
    return;
  }
  if (request.transactionalId !== null) {
    // Definite for every client, where COORDINATOR_NOT_AVAILABLE would be retried for ever.
    respond({ errorCode: kafkaCode('TRANSACTIONAL_ID_AUTHORIZATION_FAILED'), ...NOBODY });
    return;
  }
  context.nextProducerId().then(
    (fresh) => respond({ errorCode: kafkaCode('NONE'), producerId: fresh, producerEpoch: 0 }),
    (error: unknown) => {
      if (!(error instanceof LograftError)) throw error;
      respond({ errorCode: kafkaCode('COORDINATOR_LOAD_IN_PROGRESS'), ...NOBODY });
    },
  );
};
