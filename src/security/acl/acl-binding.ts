/** ACL bindings and filters, with Kafka's names. Each table maps a name to its wire code. Pure. */

export const RESOURCE_TYPES = {
  TOPIC: 2,
  GROUP: 3,
  CLUSTER: 4,
  TRANSACTIONAL_ID: 5,
  DELEGATION_TOKEN: 6,
  USER: 7,
} as const;

export const PATTERN_TYPES = { LITERAL: 3, PREFIXED: 4 } as const;

export const ACL_OPERATIONS = {
  ALL: 2,
  READ: 3,
  WRITE: 4,
  CREATE: 5,
  DELETE: 6,
  ALTER: 7,
  DESCRIBE: 8,
  CLUSTER_ACTION: 9,
  DESCRIBE_CONFIGS: 10,
  ALTER_CONFIGS: 11,
  IDEMPOTENT_WRITE: 12,
  CREATE_TOKENS: 13,
  DESCRIBE_TOKENS: 14,
  TWO_PHASE_COMMIT: 15,
} as const;

export const PERMISSION_TYPES = { DENY: 2, ALLOW: 3 } as const;

/** The name of the only resource of type CLUSTER. */
export const CLUSTER_RESOURCE = 'kafka-cluster';

export type ResourceType = keyof typeof RESOURCE_TYPES;
export type PatternType = keyof typeof PATTERN_TYPES;
export type AclOperation = keyof typeof ACL_OPERATIONS;
export type PermissionType = keyof typeof PERMISSION_TYPES;

export type AclBinding = {
  readonly resourceType: ResourceType;
  /** The literal name `*` matches every resource. */
  readonly resourceName: string;
  readonly patternType: PatternType;
  /** `User:NAME` or `User:*`. */
  readonly principal: string;
  /** An IP address or `*`. */
  readonly host: string;
  readonly operation: AclOperation;
  readonly permissionType: PermissionType;
};

/** Null matches anything. MATCH selects the patterns that apply to `resourceName` (KIP-290). */
export type AclFilter = {
  readonly [K in Exclude<keyof AclBinding, 'patternType'>]: AclBinding[K] | null;
} & { readonly patternType: PatternType | 'MATCH' | null };

const EXACT_FIELDS = ['principal', 'resourceType', 'operation', 'permissionType', 'host'] as const;

/** Equal for equal bindings only. */
export function aclKey(binding: AclBinding): string {
  const { patternType, resourceName } = binding;
  return JSON.stringify([resourceName, patternType, ...EXACT_FIELDS.map((name) => binding[name])]);
}

export function matchesFilter(filter: AclFilter, binding: AclBinding): boolean {
  return (
    matchesPattern(filter, binding) &&
    EXACT_FIELDS.every((name) => filter[name] === null || filter[name] === binding[name])
  );
}

function matchesPattern(filter: AclFilter, { patternType, resourceName }: AclBinding): boolean {
  const name = filter.resourceName;
  if (filter.patternType !== 'MATCH') {
    const isSameType = filter.patternType === null || filter.patternType === patternType;
    return isSameType && (name === null || name === resourceName);
  }
  if (name === null || name === resourceName) return true;
  return patternType === 'PREFIXED' ? name.startsWith(resourceName) : resourceName === '*';
}
