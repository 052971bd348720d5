/** Expands the rules of a request into ACLs, with the checks of `lograft acl add`. Pure. */
import { LograftError } from '../../base/errors.js';
import { printable } from '../../base/printable.js';
import { type AclBinding, aclKey } from '../../security/acl/acl-binding.js';
import { canMatch, operationsOf, ROLE_OPERATIONS } from '../../security/acl/acl-roles.js';
import type { AclRule } from './admin-types.js';

/** Throws LograftError INVALID_REQUEST. */
export function expandRules(rules: readonly AclRule[]): AclBinding[] {
  return [...new Map(rules.flatMap(expand).map((acl) => [aclKey(acl), acl])).values()];
}

function expand({ operations = [], roles = [], ...rule }: AclRule): AclBinding[] {
  const common = { patternType: 'LITERAL', host: '*', permissionType: 'ALLOW', ...rule } as const;
  const { principal, resourceType, resourceName } = common;
  if (!/^User:./s.test(principal)) throw invalid('the principal must look like User:NAME');
  if (!canMatch(common)) {
    const name = JSON.stringify(printable(resourceName));
    throw invalid(`${name} matches nothing: expected one name, a prefix without *, or * alone`);
  }
  const all = [...operations, ...roles.flatMap((role) => ROLE_OPERATIONS[resourceType][role])];
  const valid = operationsOf(resourceType);
  if (all.length === 0 || !all.every((operation) => valid.includes(operation))) {
    throw invalid(`a rule for ${resourceType} needs operations among ${valid.join(', ')}`);
  }
  return all.map((operation) => ({ ...common, operation }));
}

function invalid(message: string): LograftError {
  return new LograftError('INVALID_REQUEST', message);
}
