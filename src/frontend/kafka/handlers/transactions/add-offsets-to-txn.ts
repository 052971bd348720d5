/** AddOffsetsToTxn: adds the group's partition of __consumer_offsets to the transaction. */
import { OFFSETS_TOPIC } from '../../../../base/partition-key.js';
import { coordinatorOf } from '../../../../groups/coordinator-of.js';
import { transactionPartition } from '../../../../service/transaction-lookup.js';
import type { addOffsetsToTxnApi } from '../../../../protocol/kafka/messages/add-offsets-to-txn.js';
import type { Handler } from '../../handler.js';
import { kafkaCode } from '../error-code.js';
import { FENCED_SINCE, producerResponse } from './producer-response.js';

export const addOffsetsToTxn: Handler<typeof addOffsetsToTxnApi> = (
  context,
  { transactionalId, producerId, producerEpoch, groupId },
  info,
  respond,
) => {
  if (!context.access.authorize('WRITE', 'TRANSACTIONAL_ID', transactionalId)) {
    return respond({ errorCode: kafkaCode('TRANSACTIONAL_ID_AUTHORIZATION_FAILED') });
  }
  if (!context.access.authorize('READ', 'GROUP', groupId)) {
    return respond({ errorCode: kafkaCode('GROUP_AUTHORIZATION_FAILED') });
  }
  // Clients look for the group coordinator only after this request.
  context.boundary.watch(
    context.ensureOffsetsTopic().then(() => {
      const { topics } = context.image();
      const topic = topics.get(OFFSETS_TOPIC);
      const key = coordinatorOf(topics, groupId);
      if (topic === undefined || key === null) {
        return respond({ errorCode: kafkaCode('COORDINATOR_NOT_AVAILABLE') });
      }
      const partitions = [transactionPartition(topic, key.partition)];
      const call = { transactionalId, producerId, producerEpoch, partitions, isVerifyOnly: false };
      context.callTransaction('add', call, (result) => {
        respond(producerResponse(result, info.apiVersion >= FENCED_SINCE));
      });
    }),
  );
};
