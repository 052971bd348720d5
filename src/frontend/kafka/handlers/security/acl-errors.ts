/** The errors that the ACL handlers share. */
import type { ShardService } from '../../../../service/service.js';
import { CLUSTER_DENIED, kafkaCode } from '../error-code.js';

export const INVALID_ACL_CODE = {
  errorCode: kafkaCode('INVALID_REQUEST'),
  errorMessage: 'invalid resource type, pattern type, operation or permission type',
};

/** The error for a whole request. Admin UIs use SECURITY_DISABLED to decide what to show. */
export function aclRequestError({ access, settings }: ShardService, needed: 'DESCRIBE' | 'ALTER') {
  if (!access.authorize(needed, 'CLUSTER')) return CLUSTER_DENIED;
  if (settings.hasAuthorization) return null;
  const errorMessage = 'ACLs are disabled: set authorization.enabled in cluster.yml';
  return { errorCode: kafkaCode('SECURITY_DISABLED'), errorMessage };
}
