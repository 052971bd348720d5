/** Small transactions, each to one partition, with the data and the coordinator's log synced. */
import type { Address } from '#src/client/address.js';
import { alterConfigs } from '#src/client/admin.js';
import { KafkaClient } from '#src/client/client.js';
import { COORDINATOR_TRANSACTION } from '#src/protocol/kafka/messages/find-coordinator.js';
import { boundedConfigs } from '#src/loadgen/bounded-configs.js';
import type { Window } from '#src/loadgen/jobs.js';
import { awaitSettled, endOffsets, retry } from '../peers/kafka-calls.js';
import type { System } from '../peers/system.js';
import { ELECTIONS, GENERATOR_CPU, P50, P99, RESIDENT, measureJob } from './measured-run.js';
import { type Topic, openTopic } from './topic.js';
import {
  type Metric,
  type Prepared,
  type RunOutcome,
  type Size,
  type Workload,
  countFaults,
  faultsOf,
  preparedLoad,
} from './workload.js';

const ID = 'TXN';
const PARTITIONS = 6;
const RECORDS = 10;
const RECORD_BYTES = 100;
const STATE_TOPIC = '__transaction_state';
const MARKER_POLL_MS = 50;
const MARKER_TIMEOUT_MS = 5_000;
const RATE: Metric = { name: 'transactions', unit: '/s', better: 'higher' };

/** The larger load goes first, because it warms the JVM sooner. */
export const TRANSACTION_WORKLOADS: readonly Workload[] = [50, 1].map((producers) => ({
  name: `transactions-${producers}`,
  id: ID,
  key: `${ID}-${producers}`,
  title: `transactions of ${RECORDS} x ${RECORD_BYTES} B, ${producers} in flight`,
  durability: 'synced',
  metrics: [RATE, P50, P99, GENERATOR_CPU, RESIDENT, ELECTIONS],
  prepare: (system, size) => prepare(system, size, producers),
}));

async function prepare(system: System, size: Size, producers: number): Promise<Prepared> {
  const { bootstrap } = await system.cluster();
  const client = new KafkaClient({ bootstrap });
  await retry(STATE_TOPIC, async () => {
    await client.coordinatorOf(ID, COORDINATOR_TRANSACTION);
    // lograft always syncs this topic.
    if (system.peer.name !== 'kafka') return;
    await alterConfigs(client, STATE_TOPIC, system.peer.topicConfigs('synced'), []);
  }).finally(() => client.close());
  await awaitSettled(bootstrap, STATE_TOPIC);
  const configs = boundedConfigs(PARTITIONS);
  const topic = await openTopic(system, ID, {
    partitions: PARTITIONS,
    durability: 'synced',
    configs,
  });
  return preparedLoad((window) => runOnce(topic, producers, window), size, topic.close);
}

async function runOnce(
  { cluster, name }: Topic,
  producers: number,
  window: Window,
): Promise<RunOutcome> {
  const views = await awaitSettled(cluster.bootstrap, name);
  const before = await endOffsets(cluster.bootstrap, name);
  const lanes = Array.from({ length: producers }, (_, i) => ({
    transactionalId: `bench-${i}`,
    partition: i % PARTITIONS,
    leader: views[i % PARTITIONS]?.leader as Address,
  }));
  const { result, values } = await measureJob(cluster, {
    kind: 'transactions',
    topic: name,
    partitions: PARTITIONS,
    lanes,
    recordsPerTransaction: RECORDS,
    recordBytes: RECORD_BYTES,
    window,
  });
  // Each transaction also takes one offset for its marker, which follows the EndTxn response.
  const expected = result.recordsPerPartition.map((count) => count + count / RECORDS);
  const check = async (): Promise<void> => {
    const faults = countFaults(before, await endOffsets(cluster.bootstrap, name), expected);
    if (faults.length > 0) throw new Error(faults.join('; '));
  };
  const missing = await retry('the markers', check, MARKER_POLL_MS, MARKER_TIMEOUT_MS).then(
    () => [],
    (error: Error) => [String(error.cause)],
  );
  return {
    values: { ...values, [RATE.name]: result.requests / (result.elapsedMs / 1e3) },
    faults: [...faultsOf(result), ...missing],
  };
}
