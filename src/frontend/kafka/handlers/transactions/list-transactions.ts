/** ListTransactions: the transactional ids that this broker coordinates. */
import { REGEX_STEP_COST } from '../../../../groups/limits.js';
import type { ShardService } from '../../../../service/service.js';
import {
  type ListedTransaction,
  TRANSACTION_STATES,
} from '../../../../transactions/transaction-types.js';
import type { ErrorName } from '../../../../protocol/kafka/errors.js';
import type { listTransactionsApi } from '../../../../protocol/kafka/messages/list-transactions.js';
import type { Handler } from '../../handler.js';
import { kafkaCode } from '../error-code.js';

/** Kafka has two more states, which it never stores. */
const STATE_NAMES = new Set<string>([...TRANSACTION_STATES, 'Dead', 'PrepareEpochFence']);

export const listTransactions: Handler<typeof listTransactionsApi> = (
  context,
  request,
  _info,
  respond,
) => {
  const { stateFilters: states, producerIdFilters: producerIds, durationFilter } = request;
  const pattern = request.transactionalIdPattern ?? '';
  const finish = (result: ListedTransaction[] | ErrorName): void => {
    respond({
      errorCode: kafkaCode(typeof result === 'string' ? result : 'NONE'),
      unknownStateFilters: states.filter((state) => !STATE_NAMES.has(state)),
      transactionStates: typeof result === 'string' ? [] : result,
    });
  };
  context.listTransactions({ states, producerIds, olderThanMs: durationFilter }, (result) => {
    if (typeof result === 'string' || pattern === '') finish(result);
    // The import fails if an upgrade has replaced this node's files.
    else
      context.boundary.watch(
        matching(context, result, pattern).then(finish, () => finish('COORDINATOR_NOT_AVAILABLE')),
      );
  });
};

/** Matches in bounded steps, so that a costly pattern does not block the shard. */
async function matching(
  { clock }: ShardService,
  listed: readonly ListedTransaction[],
  source: string,
): Promise<ListedTransaction[] | ErrorName> {
  const { compileTopicRegex } = await import('../../../../groups/consumer/topic-regex.js');
  const pattern = compileTopicRegex(source);
  if (typeof pattern === 'string') return 'INVALID_REGULAR_EXPRESSION';
  const matches: ListedTransaction[] = [];
  let cost = 0;
  for (const entry of listed) {
    if (pattern.matcher(entry.transactionalId).matches()) matches.push(entry);
    cost += entry.transactionalId.length * pattern.programSize();
    if (cost < REGEX_STEP_COST) continue;
    cost = 0;
    await new Promise<void>((resolve) => clock.soon(resolve));
  }
  return matches;
}
