/** Translates a transaction coordinator's result for the client's protocol version. */
import {
  NO_PRODUCER,
  type Producer,
  type TransactionError,
} from '../../../../transactions/transaction-types.js';
import { kafkaCode } from '../error-code.js';

/** The version of AddPartitionsToTxn, AddOffsetsToTxn and EndTxn that added PRODUCER_FENCED. */
export const FENCED_SINCE = 2;

export function producerResponse(
  result: Producer | TransactionError,
  hasFencedCode: boolean,
): Producer & { readonly errorCode: number } {
  if (typeof result !== 'string') return { errorCode: kafkaCode('NONE'), ...result };
  const error = result === 'PRODUCER_FENCED' && !hasFencedCode ? 'INVALID_PRODUCER_EPOCH' : result;
  return { errorCode: kafkaCode(error), ...NO_PRODUCER };
}
