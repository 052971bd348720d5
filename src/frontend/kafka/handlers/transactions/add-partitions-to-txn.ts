/** AddPartitionsToTxn: adds all of the partitions, or none if any is invalid. */
import { acceptsTransactions } from '../../../../base/partition-key.js';
import type { TopicImage } from '../../../../control/image/image.js';
import type { ErrorName } from '../../../../protocol/kafka/errors.js';
import { distinctPartitions } from '../../../../service/gather.js';
import { transactionPartition } from '../../../../service/transaction-lookup.js';
import type { addPartitionsToTxnApi } from '../../../../protocol/kafka/messages/add-partitions-to-txn.js';
import type { Handler } from '../../handler.js';
import { kafkaCode } from '../error-code.js';
import { FENCED_SINCE, producerResponse } from './producer-response.js';

export const addPartitionsToTxn: Handler<typeof addPartitionsToTxnApi> = (
  context,
  request,
  info,
  respond,
) => {
  const { topics } = context.image();
  const requested = distinctPartitions(
    request.v3AndBelowTopics.map(({ name, partitions }) => [name, partitions]),
  );
  const respondWith = (codeFor: (name: string, index: number) => number): void => {
    const resultsByTopicV3AndBelow = requested.map(({ name, partitions }) => ({
      name,
      resultsByPartition: partitions.map((partitionIndex) => ({
        partitionIndex,
        partitionErrorCode: codeFor(name, partitionIndex),
      })),
    }));
    respond({ resultsByTopicV3AndBelow });
  };
  const { access } = context;
  if (!access.authorize('WRITE', 'TRANSACTIONAL_ID', request.v3AndBelowTransactionalId)) {
    return respondWith(() => kafkaCode('TRANSACTIONAL_ID_AUTHORIZATION_FAILED'));
  }
  const denied = new Set(
    requested.map(({ name }) => name).filter((name) => !access.authorize('WRITE', 'TOPIC', name)),
  );
  const refusal = (name: string, index: number): ErrorName | null => {
    if (denied.has(name)) return 'TOPIC_AUTHORIZATION_FAILED';
    if (!acceptsTransactions(name)) return 'INVALID_TOPIC_EXCEPTION';
    return topics.get(name)?.partitions[index] === undefined ? 'UNKNOWN_TOPIC_OR_PARTITION' : null;
  };
  if (requested.some(({ name, partitions }) => partitions.some((i) => refusal(name, i) !== null))) {
    if (!context.isCurrent()) return respondWith(() => kafkaCode('NOT_COORDINATOR'));
    return respondWith((name, i) => kafkaCode(refusal(name, i) ?? 'OPERATION_NOT_ATTEMPTED'));
  }
  const call = {
    transactionalId: request.v3AndBelowTransactionalId,
    producerId: request.v3AndBelowProducerId,
    producerEpoch: request.v3AndBelowProducerEpoch,
    isVerifyOnly: false,
    partitions: requested.flatMap(({ name, partitions }) =>
      partitions.map((index) => transactionPartition(topics.get(name) as TopicImage, index)),
    ),
  };
  context.callTransaction('add', call, (result) => {
    const { errorCode } = producerResponse(result, info.apiVersion >= FENCED_SINCE);
    respondWith(() => errorCode);
  });
};
