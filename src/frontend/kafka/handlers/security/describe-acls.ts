/** DescribeAcls: the ACLs in this broker's image that match a filter, grouped by resource. */
import type { describeAclsApi } from '../../../../protocol/kafka/messages/describe-acls.js';
import { matchesFilter } from '../../../../security/acl/acl-binding.js';
import { decodeFilter, encodeBinding } from '../../../../security/acl/acl-codes.js';
import { kafkaCode } from '../error-code.js';
import type { Handler } from '../../handler.js';
import { whenCurrent } from '../topic-waits.js';
import { aclRequestError, INVALID_ACL_CODE } from './acl-errors.js';

type Acl = ReturnType<typeof encodeBinding>;

/** A partial list would look like deleted ACLs to a tool that reconciles them. */
const LOADING = {
  errorCode: kafkaCode('REQUEST_TIMED_OUT'),
  errorMessage: 'this node is still loading its ACLs',
};

export const describeAcls: Handler<typeof describeAclsApi> = (context, request, _info, respond) => {
  const refusal = aclRequestError(context, 'DESCRIBE');
  if (refusal !== null) return respond({ ...refusal, resources: [] });
  const filter = decodeFilter(request);
  if (filter === null) return respond({ ...INVALID_ACL_CODE, resources: [] });
  whenCurrent(context, () => {
    if (!context.isCurrent()) return respond({ ...LOADING, resources: [] });
    const matching = [...context.image().acls.values()].filter((acl) => matchesFilter(filter, acl));
    const resources = byResource(matching.map(encodeBinding));
    respond({ errorCode: kafkaCode('NONE'), errorMessage: null, resources });
  });
};

function byResource(acls: readonly Acl[]) {
  const resources = new Map<string, Acl & { readonly acls: Acl[] }>();
  for (const acl of acls) {
    const key = `${acl.resourceType} ${acl.patternType} ${acl.resourceName}`;
    if (!resources.has(key)) resources.set(key, { ...acl, acls: [] });
    resources.get(key)?.acls.push(acl);
  }
  return [...resources.values()];
}
