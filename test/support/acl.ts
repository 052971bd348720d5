/** A short notation for ACLs. */
import type { AclBinding, AclOperation, ResourceType } from '#src/security/acl/acl-binding.js';

export type Permission = `${AclOperation} ${ResourceType}`;

/** Allows it to User:alice from any host, unless `changes` says otherwise. */
export function acl(
  permission: Permission,
  name: string,
  changes: Partial<AclBinding> = {},
): AclBinding {
  const [operation, resourceType] = permission.split(' ') as [AclOperation, ResourceType];
  return {
    resourceType,
    resourceName: resourceType === 'CLUSTER' ? 'kafka-cluster' : name,
    patternType: 'LITERAL',
    principal: 'User:alice',
    host: '*',
    operation,
    permissionType: 'ALLOW',
    ...changes,
  };
}
