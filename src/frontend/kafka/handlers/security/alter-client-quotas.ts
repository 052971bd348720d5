/** AlterClientQuotas: always rejected, because quotas are not enforced. */
import type { alterClientQuotasApi } from '../../../../protocol/kafka/messages/alter-client-quotas.js';
import { kafkaCode } from '../error-code.js';
import type { Handler } from '../../handler.js';

export const alterClientQuotas: Handler<typeof alterClientQuotasApi> = (
  _context,
  request,
  _info,
  respond,
) => {
  const errorCode = kafkaCode('UNSUPPORTED_VERSION');
  const errorMessage = 'Quotas are not supported yet.';
  respond({ entries: request.entries.map(({ entity }) => ({ errorCode, errorMessage, entity })) });
};
