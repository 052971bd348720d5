/** CreateAcls: responds once the ACLs are committed. Creating an existing ACL succeeds. */
import { CLIENT_WAIT_MS_MAX } from '../../../../base/limits.js';
import type { Outcome } from '../../../../control/operations.js';
import type { createAclsApi } from '../../../../protocol/kafka/messages/create-acls.js';
import { decodeBinding } from '../../../../security/acl/acl-codes.js';
import type { Handler } from '../../handler.js';
import { onControlResult } from '../control-call.js';
import { kafkaCode } from '../error-code.js';
import { aclRequestError, INVALID_ACL_CODE } from './acl-errors.js';

export const createAcls: Handler<typeof createAclsApi> = (context, request, _info, respond) => {
  const fail = (errorCode: number, errorMessage: string | null): void =>
    respond({ results: request.creations.map(() => ({ errorCode, errorMessage })) });
  const refusal = aclRequestError(context, 'ALTER');
  if (refusal !== null) return fail(refusal.errorCode, refusal.errorMessage);
  const decoded = request.creations.map((creation) =>
    decodeBinding({ ...creation, patternType: creation.resourcePatternType }),
  );
  const bindings = decoded.filter((binding) => binding !== null);
  onControlResult(
    context,
    context.control({ kind: 'createAcls', bindings }, CLIENT_WAIT_MS_MAX),
    (outcomes) => {
      let next = 0;
      const results = decoded.map((binding) => {
        if (binding === null) return INVALID_ACL_CODE;
        const { error, message } = outcomes[next++] as Outcome;
        return { errorCode: kafkaCode(error ?? 'NONE'), errorMessage: message };
      });
      respond({ results });
    },
    fail,
  );
};
