/** The parts of the main thread's service that describe groups. Each call authorizes itself. */
import type { PartitionKey } from '../../base/partition-key.js';
import type { PartitionReader } from '../access/partition-rules.js';
import type { Queues } from '../queues/queues.js';
import type { MainSession } from '../queues/session-ports.js';

export type GroupSession = MainSession & {
  readonly queues: Queues;
  leader(key: PartitionKey): PartitionReader;
  ensureOffsetsTopic(): Promise<void>;
};
