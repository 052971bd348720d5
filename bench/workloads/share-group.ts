/**
 * Share groups consume and acknowledge a backlog from the page cache, one group after the other.
 * lograft syncs its delivery state. Kafka keeps its default, and does not.
 */
import { randomUuid } from '#src/base/uuid.js';
import type { Address } from '#src/client/address.js';
import { KafkaClient } from '#src/client/client.js';
import { throwIfError } from '#src/client/errors.js';
import type { Window } from '#src/loadgen/jobs.js';
import { alterShareGroupOffsetsApi } from '#src/protocol/kafka/messages/alter-share-offsets.js';
import { awaitSettled, endOffsets, retry } from '../peers/kafka-calls.js';
import { BACKLOG_RECORD_BYTES, fillTopic } from './backlog.js';
import { KEPT_CONFIGS } from './catch-up.js';
import {
  CPU_PER_GB,
  ELECTIONS,
  GENERATOR_CPU,
  measureJob,
  P50,
  P99,
  RECORD_RATE,
  RESIDENT,
} from './measured-run.js';
import { openTopic, type Topic } from './topic.js';
import { faultsOf, preparedLoad, type RunOutcome, type Workload } from './workload.js';

const PARTITIONS = 6;
/** Passes over the backlog that one run can make. */
const GROUPS = 12;
/** A record counts only after two round trips, which a cold cluster makes slowly. */
const MEASURE_MS_MIN = 1_500;

export const SHARE_GROUP: Workload = {
  name: 'share-group',
  id: 'SHARE',
  key: 'SHARE',
  title: 'share group, consume and acknowledge 500 x 1 KiB per request',
  durability: 'cached',
  metrics: [RECORD_RATE, CPU_PER_GB, P50, P99, GENERATOR_CPU, RESIDENT, ELECTIONS],
  async prepare(system, size) {
    const { id, durability } = SHARE_GROUP;
    const options = { partitions: PARTITIONS, durability, configs: KEPT_CONFIGS };
    const topic = await openTopic(system, id, options, ({ cluster, name }) =>
      fillTopic(cluster, name, size.backlogBytes),
    );
    // Without a lead-in, which could use up the groups.
    const sized = { ...size, warmupMs: 0, measureMs: Math.max(size.measureMs, MEASURE_MS_MIN) };
    return preparedLoad((window) => runOnce(topic, window), sized, topic.close);
  },
};

async function runOnce({ cluster, name }: Topic, window: Window): Promise<RunOutcome> {
  const { bootstrap } = cluster;
  const client = new KafkaClient({ bootstrap });
  const groupIds = Array.from({ length: GROUPS }, () => `bench-${randomUuid()}`);
  const [topicId = ''] = await Promise.all(
    groupIds.map((groupId) => retry('a share group', () => createGroup(client, groupId, name))),
  ).finally(() => client.close());
  const views = await awaitSettled(bootstrap, name);
  const lanes = (await endOffsets(bootstrap, name)).map((endOffset, partition) => ({
    partition,
    endOffset,
    leader: views[partition]?.leader as Address,
  }));
  const { result, values } = await measureJob(cluster, {
    kind: 'share',
    topicId,
    groupIds,
    lanes,
    recordBytes: BACKLOG_RECORD_BYTES,
    window,
  });
  return { values, faults: faultsOf(result) };
}

/** Starts the group at offset 0, and returns the topic's id. */
async function createGroup(client: KafkaClient, groupId: string, topicName: string) {
  const connection = await client.toAddress(await client.coordinatorOf(groupId));
  const partitions = Array.from({ length: PARTITIONS }, (_, partitionIndex) => ({
    partitionIndex,
    startOffset: 0,
  }));
  const response = await connection.request(alterShareGroupOffsetsApi, {
    groupId,
    topics: [{ topicName, partitions }],
  });
  const [topic] = response.responses;
  for (const { errorCode, errorMessage } of [response, ...(topic?.partitions ?? [])])
    throwIfError(errorCode, `share group ${groupId}`, errorMessage);
  return topic?.topicId;
}
