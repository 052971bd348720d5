/** Changes of users, ACLs and quotas in a control plan, and the check of their results. */
import type { Prng } from '#src/base/prng.js';
import type { ClusterImage } from '#src/control/image/image.js';
import { FEATURE_LEVEL_SECURITY, type MetadataRecord } from '#src/control/image/records.js';
import type { Outcome } from '#src/control/operations.js';
import type { SecurityOp } from '#src/control/security-operations.js';
import { aclKey, matchesFilter } from '#src/security/acl/acl-binding.js';
import { entityKey } from '#src/security/quota/quota-entity.js';
import { bindingOf, credentialOf, MECHANISM } from '../../control/security-fixtures.js';

export type SecurityChange = {
  readonly kind: 'security';
  readonly node: number;
  readonly what: 'user' | 'initial-user' | 'secret-key' | 'acl' | 'quota';
  readonly name: string;
  /** Null deletes. */
  readonly value: number | null;
};

/** Share of the plans with such changes. */
const SECURED = 0.2;

export function makeSecurityChanges(random: Prng, nodes: number, untilMs: number) {
  if (!random.chance(SECURED)) return [];
  return Array.from({ length: random.int(20, 80) }, () => {
    const operation: SecurityChange = {
      kind: 'security',
      node: random.int(1, nodes + 1),
      what: random.pick(['user', 'initial-user', 'acl', 'acl', 'quota'] as const),
      name: random.pick(['alice', 'bob']),
      value: random.chance(0.4) ? null : random.int(1, 256),
    };
    return { atMs: random.float() * untilMs, operation };
  });
}

export function securityOpOf({ what, name, value }: SecurityChange): SecurityOp {
  switch (what) {
    case 'user': {
      const credential = value === null ? null : credentialOf(value);
      return { kind: 'alterUsers', changes: [{ name, mechanism: MECHANISM, credential }] };
    }
    case 'secret-key':
      return { kind: 'alterUsers', changes: [{ name, secretKey: value?.toString() ?? null }] };
    case 'initial-user':
      return {
        kind: 'storeInitialUsers',
        users: [{ name, credentials: { [MECHANISM]: credentialOf(0) } }],
      };
    case 'acl':
      if (value === null) return { kind: 'deleteAcls', filters: [bindingOf(name)] };
      return { kind: 'createAcls', bindings: [bindingOf(name)] };
    case 'quota': {
      const entries = [{ entity: { user: name }, changes: [{ key: 'max_connections', value }] }];
      return { kind: 'alterQuotas', entries, isValidateOnly: false };
    }
  }
}

export function isSecurityResultTrue(
  image: ClusterImage,
  op: SecurityOp,
  error: Outcome['error'],
): boolean {
  if (error === 'UNSUPPORTED_VERSION') return image.featureLevel < FEATURE_LEVEL_SECURITY;
  if (error !== null && error !== 'RESOURCE_NOT_FOUND') return false;
  const { users, initialUsers, acls, quotas } = image;
  switch (op.kind) {
    case 'alterUsers':
      return op.changes.every((change) => {
        const user = users.get(change.name);
        if ('secretKey' in change) return (user?.secretKey ?? null) === change.secretKey;
        return user?.[MECHANISM]?.salt[0] === change.credential?.salt[0];
      });
    case 'storeInitialUsers':
      return op.users.every(({ name }) => initialUsers.has(name));
    case 'createAcls':
      return op.bindings.every((binding) => acls.has(aclKey(binding)));
    case 'deleteAcls':
      return ![...acls.values()].some((acl) => op.filters.some((one) => matchesFilter(one, acl)));
    case 'alterQuotas':
      return op.entries.every(
        ({ entity, changes }) =>
          (quotas.get(entityKey(entity))?.values.max_connections ?? null) === changes[0]?.value,
      );
  }
}

/** The request, and the name in it, that must be open for this record to follow `image`. */
export function causeOf(
  image: ClusterImage,
  record: MetadataRecord,
): [SecurityOp['kind'], string] | null {
  switch (record.kind) {
    case 'scram-user': {
      const { name, credentials } = record;
      const isNew = !image.users.has(name) && !image.initialUsers.has(name);
      return [
        isNew && credentials[MECHANISM]?.salt[0] === 0 ? 'storeInitialUsers' : 'alterUsers',
        name,
      ];
    }
    case 'create-acl':
      return ['createAcls', record.binding.resourceName];
    case 'delete-acls':
      return ['deleteAcls', record.bindings[0]?.resourceName ?? ''];
    case 'client-quota':
      return ['alterQuotas', record.entity.user ?? ''];
    default:
      return null;
  }
}
