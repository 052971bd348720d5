/** CreatePartitions: raises the partition count of topics. */
import type { createPartitionsApi } from '../../../../protocol/kafka/messages/create-partitions.js';
import { clientWaitMs } from '../client-wait.js';
import { onControlResult } from '../control-call.js';
import { kafkaCode } from '../error-code.js';
import type { Handler } from '../../handler.js';

export const createPartitions: Handler<typeof createPartitionsApi> = (
  context,
  request,
  _info,
  respond,
) => {
  const topics = request.topics.map(({ name, count, assignments }) => ({
    name,
    count,
    assignments: assignments === null ? null : assignments.map(({ brokerIds }) => brokerIds),
  }));
  const timeoutMs = clientWaitMs(request.timeoutMs);
  onControlResult(
    context,
    context.control(
      { kind: 'createPartitions', topics, isValidateOnly: request.validateOnly },
      timeoutMs,
    ),
    (results) => {
      respond({
        results: results.map(({ name, error, message }) => ({
          name,
          errorCode: kafkaCode(error ?? 'NONE'),
          errorMessage: message,
        })),
      });
    },
    (errorCode, errorMessage) => {
      respond({ results: topics.map(({ name }) => ({ name, errorCode, errorMessage })) });
    },
  );
};
