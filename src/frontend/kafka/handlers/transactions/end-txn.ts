/** EndTxn: responds once the decision to commit or abort is durable. */
import type { endTxnApi } from '../../../../protocol/kafka/messages/end-txn.js';
import type { Handler } from '../../handler.js';
import { FENCED_SINCE, producerResponse } from './producer-response.js';

const EPOCH_BUMP_SINCE = 5;

export const endTxn: Handler<typeof endTxnApi> = (context, request, { apiVersion }, respond) => {
  const { transactionalId, producerId, producerEpoch, committed: isCommit } = request;
  const isEpochBumped = apiVersion >= EPOCH_BUMP_SINCE;
  const call = { transactionalId, producerId, producerEpoch, isCommit, isEpochBumped };
  context.callTransaction('end', call, (result) => {
    respond(producerResponse(result, apiVersion >= FENCED_SINCE));
  });
};
