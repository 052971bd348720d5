/** All workloads except `http` and the `--against` set, in run order. */
import { AMQP_MESSAGE_WORKLOADS } from './amqp/messages.js';
import { AMQP_EXCLUSIVE, AMQP_IDLE } from './amqp/queues.js';
import { CATCH_UP } from './catch-up.js';
import { COLD_READER } from './cold-reader.js';
import { COMPACTIONS } from './compaction.js';
import { CONSOLE_WORKLOADS } from './console.js';
import { FAILOVERS } from './failover.js';
import { IDLE_PARTITIONS } from './idle-partitions.js';
import { JMS } from './jms.js';
import { MQTT_WORKLOADS } from './mqtt.js';
import { NATS_WORKLOADS } from './nats.js';
import { NSQ } from './nsq.js';
import { PRODUCE_WORKLOADS } from './produce.js';
import { DEEP_QUEUE } from './queues/deep-queue.js';
import { DISPATCHER_KILL } from './queues/dispatcher-kill.js';
import { LATENESS } from './queues/lateness.js';
import { RDKAFKA_WORKLOADS } from './rdkafka.js';
import { ROCKETMQ_WORKLOADS } from './rocketmq.js';
import { SECURITY_WORKLOADS } from './security.js';
import { SHARE_GROUP } from './share-group.js';
import { START } from './start.js';
import { TRANSACTION_WORKLOADS } from './transactions.js';
import type { Workload } from './workload.js';

/** Small requests go first, because they trigger the JVM's compilation soonest. */
export const HEADLINE_NAMES = [
  'single-record-pipelined',
  'produce-64k',
  'produce-64k-synced',
  'produce-1m',
];

export const WORKLOADS: readonly Workload[] = [
  START,
  ...PRODUCE_WORKLOADS,
  ...TRANSACTION_WORKLOADS,
  ...RDKAFKA_WORKLOADS,
  CATCH_UP,
  SHARE_GROUP,
  DEEP_QUEUE,
  LATENESS,
  DISPATCHER_KILL,
  NSQ,
  ...AMQP_MESSAGE_WORKLOADS,
  AMQP_EXCLUSIVE,
  AMQP_IDLE,
  ...ROCKETMQ_WORKLOADS,
  JMS,
  ...MQTT_WORKLOADS,
  COLD_READER,
  ...COMPACTIONS,
  ...SECURITY_WORKLOADS,
  ...IDLE_PARTITIONS,
  ...CONSOLE_WORKLOADS,
  ...FAILOVERS,
  ...NATS_WORKLOADS,
];
