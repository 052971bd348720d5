/** The operations that exist for each resource, and the producer and consumer roles. Pure. */
import type { AclBinding, AclOperation } from './acl-binding.js';

type Operations = Readonly<Record<'producer' | 'consumer' | 'other', readonly AclOperation[]>>;

export type GrantableResource = 'TOPIC' | 'GROUP' | 'TRANSACTIONAL_ID' | 'CLUSTER';

const CONFIGS = ['DESCRIBE_CONFIGS', 'ALTER_CONFIGS'] as const;

/** The two roles are those of kafka-acls.sh. */
export const ROLE_OPERATIONS: Readonly<Record<GrantableResource, Operations>> = {
  TOPIC: {
    producer: ['WRITE', 'DESCRIBE', 'CREATE'],
    consumer: ['READ', 'DESCRIBE'],
    other: ['DELETE', 'ALTER', ...CONFIGS],
  },
  GROUP: { producer: [], consumer: ['READ'], other: ['DESCRIBE', 'DELETE', ...CONFIGS] },
  TRANSACTIONAL_ID: { producer: ['WRITE', 'DESCRIBE'], consumer: [], other: ['TWO_PHASE_COMMIT'] },
  CLUSTER: {
    producer: [],
    consumer: [],
    other: ['CREATE', 'ALTER', 'DESCRIBE', 'CLUSTER_ACTION', 'IDEMPOTENT_WRITE', ...CONFIGS],
  },
};

export function operationsOf(resourceType: GrantableResource): AclOperation[] {
  const { producer, consumer, other } = ROLE_OPERATIONS[resourceType];
  return [...new Set<AclOperation>([...consumer, ...producer, ...other, 'ALL'])];
}

/** False for a list or a glob. Such an ACL would match nothing, which is dangerous in a denial. */
export function canMatch({
  resourceType,
  resourceName: name,
  patternType,
}: Pick<AclBinding, 'resourceType' | 'resourceName' | 'patternType'>): boolean {
  if (name === '*') return patternType === 'LITERAL';
  if (name.endsWith('*')) return false;
  // The name of an AMQP exchange may hold any character.
  return resourceType !== 'TOPIC' || /^[\w.-]+$|^([\w-]+\.)?exchange:/.test(name);
}
