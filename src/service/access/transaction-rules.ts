/** The permissions that each transaction coordinator method needs. */
import { OFFSETS_TOPIC } from '../../base/partition-key.js';
import type { AclOperation } from '../../security/acl/acl-binding.js';
import type { TransactionCalls, TransactionError } from '../../transactions/transaction-types.js';
import type { Access } from './access.js';

type Method = keyof TransactionCalls;

/** On the transactional id. */
const RULES: Readonly<Record<Method, AclOperation>> = {
  init: 'WRITE',
  add: 'WRITE',
  end: 'WRITE',
  describe: 'DESCRIBE',
};

/** Null if the call is allowed. */
export function transactionDenial(
  access: Access,
  method: Method,
  request: TransactionCalls[Method][0],
): TransactionError | null {
  if (access.isLoading) return 'COORDINATOR_LOAD_IN_PROGRESS';
  if (!access.authorize(RULES[method], 'TRANSACTIONAL_ID', request.transactionalId)) {
    return 'TRANSACTIONAL_ID_AUTHORIZATION_FAILED';
  }
  if (!('partitions' in request)) return null;
  // Offsets are authorized by group and topic when they are committed.
  const isAllowed = request.partitions.every(
    ({ topic }) => topic === OFFSETS_TOPIC || access.authorize('WRITE', 'TOPIC', topic),
  );
  return isAllowed ? null : 'TOPIC_AUTHORIZATION_FAILED';
}

/** Removes the topics that the session may not describe from a coordinator's result. */
export function withVisibleTopics<Result extends TransactionCalls[Method][1]>(
  access: Access,
  result: Result,
): Result {
  if (!('partitions' in result)) return result;
  const partitions = result.partitions.filter(({ topic }) =>
    access.allows('DESCRIBE', 'TOPIC', topic),
  );
  return { ...result, partitions };
}
