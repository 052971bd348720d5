/** DeleteAcls: the controller matches the filters, so a lagging broker misses no ACL. */
import { CLIENT_WAIT_MS_MAX } from '../../../../base/limits.js';
import type { deleteAclsApi } from '../../../../protocol/kafka/messages/delete-acls.js';
import { decodeFilter, encodeBinding } from '../../../../security/acl/acl-codes.js';
import type { Handler } from '../../handler.js';
import { onControlResult } from '../control-call.js';
import { kafkaCode } from '../error-code.js';
import { aclRequestError, INVALID_ACL_CODE } from './acl-errors.js';

const DELETED = { errorCode: kafkaCode('NONE'), errorMessage: null };

export const deleteAcls: Handler<typeof deleteAclsApi> = (context, request, _info, respond) => {
  const fail = (errorCode: number, errorMessage: string | null): void => {
    const result = { errorCode, errorMessage, matchingAcls: [] };
    respond({ filterResults: request.filters.map(() => result) });
  };
  const refusal = aclRequestError(context, 'ALTER');
  if (refusal !== null) return fail(refusal.errorCode, refusal.errorMessage);
  const filters = request.filters.map(decodeFilter);
  // As in Kafka, one unknown code fails the whole request.
  if (!filters.every((filter) => filter !== null)) {
    return fail(INVALID_ACL_CODE.errorCode, INVALID_ACL_CODE.errorMessage);
  }
  onControlResult(
    context,
    context.control({ kind: 'deleteAcls', filters }, CLIENT_WAIT_MS_MAX),
    (outcomes) => {
      const filterResults = outcomes.map(({ error, message, deleted }) => ({
        errorCode: kafkaCode(error ?? 'NONE'),
        errorMessage: message,
        matchingAcls: deleted.map((binding) => ({ ...DELETED, ...encodeBinding(binding) })),
      }));
      respond({ filterResults });
    },
    fail,
  );
};
