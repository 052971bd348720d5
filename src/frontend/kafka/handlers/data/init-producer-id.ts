/**
 * InitProducerId for idempotent producers (KIP-98). Always returns a new id from this broker's
 * block, with epoch 0. Bumping the epoch of the requested id (KIP-360) needs a transaction
 * coordinator that knows its owner: some clients send id 0 when they have none, and producers that
 * share an id would lose records to deduplication.
 */
import { LograftError } from '../../../../base/errors.js';
import type { initProducerIdApi } from '../../../../protocol/kafka/messages/init-producer-id.js';
import { kafkaCode } from '../error-code.js';
import type { Handler } from '../../handler.js';

const UNSET = -1;
const NO_PRODUCER = { producerId: UNSET, producerEpoch: UNSET };

export const initProducerId: Handler<typeof initProducerIdApi> = (
  context,
  request,
  _info,
  respond,
) => {
  if ((request.producerId === UNSET) !== (request.producerEpoch === UNSET)) {
    respond({ errorCode: kafkaCode('INVALID_REQUEST'), ...NO_PRODUCER });
    return;
  }
  if (request.transactionalId !== null) {
    // All clients treat this as fatal, but would retry COORDINATOR_NOT_AVAILABLE forever.
    respond({ errorCode: kafkaCode('TRANSACTIONAL_ID_AUTHORIZATION_FAILED'), ...NO_PRODUCER });
    return;
  }
  context.nextProducerId().then(
    (fresh) => respond({ errorCode: kafkaCode('NONE'), producerId: fresh, producerEpoch: 0 }),
    (error: unknown) => {
      if (!(error instanceof LograftError)) throw error;
      respond({ errorCode: kafkaCode('COORDINATOR_LOAD_IN_PROGRESS'), ...NO_PRODUCER });
    },
  );
};
