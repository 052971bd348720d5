/** Valid credentials and ACL bindings, for tests of how they are stored. */
import type { AclBinding } from '#src/security/acl/acl-binding.js';
import type { ScramCredential } from '#src/security/sasl/scram.js';

export const MECHANISM = 'SCRAM-SHA-256';

/** Its salt is the byte `n`. No password matches it. */
export function credentialOf(n: number): ScramCredential {
  const key = Buffer.alloc(32, n);
  return { salt: Buffer.of(n), iterations: 4_096, storedKey: key, serverKey: key };
}

export function bindingOf(topic: string): AclBinding {
  return {
    resourceType: 'TOPIC',
    resourceName: topic,
    patternType: 'LITERAL',
    principal: 'User:alice',
    host: '*',
    operation: 'READ',
    permissionType: 'ALLOW',
  };
}
