/** DescribeTransactions: the committed state of transactional ids that this broker coordinates. */
import { gather } from '../../../../service/gather.js';
import { groupByTopic } from '../../../../transactions/transaction-records.js';
import type { Transaction, TransactionError } from '../../../../transactions/transaction-types.js';
import type { describeTransactionsApi } from '../../../../protocol/kafka/messages/describe-transactions.js';
import type { Handler } from '../../handler.js';
import { kafkaCode } from '../error-code.js';

export const describeTransactions: Handler<typeof describeTransactionsApi> = (
  context,
  request,
  _info,
  respond,
) => {
  gather<string, ReturnType<typeof describe>>(
    [...new Set(request.transactionalIds)],
    (transactionalId, done) => {
      context.callTransaction('describe', { transactionalId }, (result) => {
        done(describe(transactionalId, result));
      });
    },
    (transactionStates) => respond({ transactionStates }),
  );
};

function describe(transactionalId: string, result: Transaction | TransactionError) {
  const found = typeof result === 'string' ? null : result;
  return {
    errorCode: kafkaCode(typeof result === 'string' ? result : 'NONE'),
    transactionalId,
    transactionState: found?.state ?? '',
    transactionTimeoutMs: found?.timeoutMs ?? 0,
    transactionStartTimeMs: found?.startedAtMs ?? 0,
    producerId: found?.producerId ?? 0,
    producerEpoch: found?.producerEpoch ?? 0,
    topics: groupByTopic(found?.partitions ?? []),
  };
}
