/**
 * The bit set of authorized operations (KIP-430). There are no ACLs, so it has every operation of
 * the resource type, as in Kafka without an authorizer.
 */
import { OPERATIONS_UNKNOWN } from '../../../../protocol/kafka/messages/metadata.js';

/** Kafka's operation codes, which are the bit positions. */
const READ = 3;
const WRITE = 4;
const CREATE = 5;
const DELETE = 6;
const ALTER = 7;
const DESCRIBE = 8;
const CLUSTER_ACTION = 9;
const DESCRIBE_CONFIGS = 10;
const ALTER_CONFIGS = 11;
const IDEMPOTENT_WRITE = 12;

const CONFIGS = [DESCRIBE_CONFIGS, ALTER_CONFIGS];

const ALL = {
  topic: bitsOf([READ, WRITE, CREATE, DELETE, ALTER, DESCRIBE, ...CONFIGS]),
  group: bitsOf([READ, DELETE, DESCRIBE, ...CONFIGS]),
  cluster: bitsOf([CREATE, ALTER, DESCRIBE, CLUSTER_ACTION, ...CONFIGS, IDEMPOTENT_WRITE]),
};

export function authorizedOperations(kind: keyof typeof ALL, isRequested: boolean): number {
  return isRequested ? ALL[kind] : OPERATIONS_UNKNOWN;
}

function bitsOf(operations: readonly number[]): number {
  return operations.reduce((bits, operation) => bits | (1 << operation), 0);
}
