/**
 * What a client may do, as a bit set with one bit for each of Kafka's operations (KIP-430). Without
 * ACLs that is all there is for the kind of thing, which is also what Kafka says then.
 */
import { OPERATIONS_UNKNOWN } from '../../../../protocol/kafka/messages/metadata.js';

/** An operation's code, the number of its bit. */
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

export function authorizedOperations(kind: keyof typeof ALL, isAsked: boolean): number {
  return isAsked ? ALL[kind] : OPERATIONS_UNKNOWN;
}

function bitsOf(operations: readonly number[]): number {
  return operations.reduce((bits, operation) => bits | (1 << operation), 0);
}
