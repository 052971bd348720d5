/** Every workload but those by HTTP, in the order in which a run takes them. */
import { CATCH_UP } from './catch-up.js';
import { COLD_READER } from './cold-reader.js';
import { FAILOVERS } from './failover.js';
import { IDLE_PARTITIONS } from './idle-partitions.js';
import { NATS_WORKLOADS } from './nats.js';
import { PRODUCE_WORKLOADS } from './produce.js';
import { RDKAFKA } from './rdkafka.js';
import { START } from './start.js';
import type { Workload } from './workload.js';

export const WORKLOADS: readonly Workload[] = [
  START,
  ...PRODUCE_WORKLOADS,
  RDKAFKA,
  CATCH_UP,
  COLD_READER,
  ...IDLE_PARTITIONS,
  ...FAILOVERS,
  ...NATS_WORKLOADS,
];
