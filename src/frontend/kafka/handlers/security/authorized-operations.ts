/** The bit set of the operations that a session may perform on a resource (KIP-430). */
import { OPERATIONS_UNKNOWN } from '../../../../protocol/kafka/messages/metadata.js';
import type { AclOperation } from '../../../../security/acl/acl-binding.js';
import { operationBit } from '../../../../security/acl/acl-index.js';
import type { ShardService } from '../../../../service/service.js';

const COMMON = ['DESCRIBE', 'DESCRIBE_CONFIGS', 'ALTER_CONFIGS'] as const;

const SUPPORTED = {
  TOPIC: bitsOf([...COMMON, 'READ', 'WRITE', 'CREATE', 'DELETE', 'ALTER']),
  GROUP: bitsOf([...COMMON, 'READ', 'DELETE']),
  CLUSTER: bitsOf([...COMMON, 'CREATE', 'ALTER', 'CLUSTER_ACTION', 'IDEMPOTENT_WRITE']),
};

export function authorizedOperations(
  { access }: ShardService,
  type: 'TOPIC' | 'GROUP',
  name: string,
  isRequested = true,
): number {
  return isRequested ? access.operations(type, name) & SUPPORTED[type] : OPERATIONS_UNKNOWN;
}

export function clusterOperations({ access }: ShardService, isRequested: boolean): number {
  if (!isRequested) return OPERATIONS_UNKNOWN;
  return access.allows('DESCRIBE', 'CLUSTER')
    ? access.operations('CLUSTER') & SUPPORTED.CLUSTER
    : 0;
}

function bitsOf(operations: readonly AclOperation[]): number {
  return operations.reduce((bits, operation) => bits | operationBit(operation), 0);
}
