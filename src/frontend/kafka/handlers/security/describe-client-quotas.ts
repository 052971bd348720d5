/** DescribeClientQuotas: quotas are not supported, so the list is empty. */
import type { describeClientQuotasApi } from '../../../../protocol/kafka/messages/describe-client-quotas.js';
import { kafkaCode } from '../error-code.js';
import type { Handler } from '../../handler.js';

export const describeClientQuotas: Handler<typeof describeClientQuotasApi> = (
  _context,
  _request,
  _info,
  respond,
) => respond({ errorCode: kafkaCode('NONE'), errorMessage: null, entries: [] });
