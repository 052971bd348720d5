/** Fills a topic for the fetch workloads and verifies the record count. */
import { faultsOfFollowing } from './following.js';
import type { FollowingJob } from '../generator/jobs.js';
import { awaitSettled, endOffsets } from '../peers/kafka-calls.js';
import { producerPerPartition } from '#src/loadgen/lanes.js';
import { measureJob } from './measured-run.js';
import type { Cluster } from '../peers/system.js';

export const BACKLOG_RECORD_BYTES = 1024;
const RECORDS_PER_BATCH = 63;

/** Spreads `bytes` over the partitions of an empty topic. */
export async function fillTopic(
  cluster: Cluster,
  topic: string,
  bytes: number,
  recordsPerBatch = RECORDS_PER_BATCH,
): Promise<void> {
  const views = await awaitSettled(cluster.bootstrap, topic);
  const batchBytes = recordsPerBatch * BACKLOG_RECORD_BYTES;
  const job: FollowingJob = {
    kind: 'produce',
    topic,
    lanes: producerPerPartition(views),
    inFlight: 4,
    recordsPerBatch,
    recordBytes: BACKLOG_RECORD_BYTES,
    window: { warmupMs: 0, measureMs: 0 },
    batchesMax: Math.ceil(bytes / views.length / batchBytes),
    route: { bootstrap: cluster.bootstrap, connections: null },
  };
  const { result } = await measureJob(cluster, job);
  const nothing = views.map(() => 0);
  const after = await endOffsets(cluster.bootstrap, topic);
  const faults = faultsOfFollowing(result, recordsPerBatch, nothing, after);
  if (faults.length > 0) throw new Error(`${topic} could not be filled: ${faults.join(', ')}`);
}
