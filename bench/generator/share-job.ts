/**
 * Closed-loop share consumers, one per partition. Like Java's, each accepts its records in the next
 * ShareFetch. Only acknowledged records count, and a skipped or repeated one is a fault.
 */
import { randomUuid } from '#src/base/uuid.js';
import type { Connection } from '#src/client/connection.js';
import { KafkaClient } from '#src/client/client.js';
import { throwIfError } from '#src/client/errors.js';
import type { JobEvents, JobResult } from '#src/loadgen/jobs.js';
import { Meter } from '#src/loadgen/meter.js';
import {
  ACKNOWLEDGE_TYPE,
  SESSION_CLOSE_EPOCH,
  shareAcknowledgeApi,
} from '#src/protocol/kafka/messages/share-acknowledge.js';
import { shareFetchApi } from '#src/protocol/kafka/messages/share-fetch.js';
import type { ShareJob } from './jobs.js';

/** The defaults of Java's client. */
export const SHARE_FETCH_DEFAULTS = {
  maxWaitMs: 500,
  minBytes: 1,
  maxBytes: 50 << 20,
  maxRecords: 500,
  batchSize: 500,
  forgottenTopicsData: [],
};

type Run = { readonly job: ShareJob; readonly meter: Meter; isRunning: boolean };
type Lane = ShareJob['lanes'][number];

export async function runShare(job: ShareJob, events: JobEvents): Promise<JobResult> {
  const meter = new Meter(job.lanes.length, events);
  const run: Run = { job, meter, isRunning: true };
  const stop = (): void => {
    run.isRunning = false;
    meter.close();
  };
  const runLane = async (lane: Lane): Promise<void> => {
    const connection = await new KafkaClient({ bootstrap: [lane.leader] }).toAddress(lane.leader);
    for (const groupId of job.groupIds)
      if (run.isRunning) await drain(run, connection, lane, groupId);
  };
  meter.start(job.window, stop);
  // The window also ends with the first consumer that has been through all groups.
  const fail = (error: unknown): void => meter.fault(String(error));
  await Promise.all(job.lanes.map((lane) => runLane(lane).catch(fail).then(stop)));
  return meter.result();
}

async function drain(
  run: Run,
  connection: Connection,
  { partition, endOffset }: Lane,
  groupId: string,
): Promise<void> {
  const { topicId, recordBytes } = run.job;
  const member = { groupId, memberId: randomUuid() };
  let [firstOffset, nextOffset] = [0, 0];
  const request = (shareSessionEpoch: number) => {
    const batch = {
      firstOffset,
      lastOffset: nextOffset - 1,
      acknowledgeTypes: [ACKNOWLEDGE_TYPE.accept],
    };
    const acknowledgementBatches = nextOffset > firstOffset ? [batch] : [];
    const topics = [
      { topicId, partitions: [{ partitionIndex: partition, acknowledgementBatches }] },
    ];
    return { ...SHARE_FETCH_DEFAULTS, ...member, shareSessionEpoch, topics };
  };
  const acknowledged = (sentMs: number, ...errorCodes: (number | undefined)[]): void => {
    for (const code of errorCodes) throwIfError(code ?? 0, `share group ${groupId}`);
    const count = nextOffset - firstOffset;
    run.meter.done(partition, count, count * recordBytes, sentMs);
    firstOffset = nextOffset;
  };
  for (let sessionEpoch = 0; run.isRunning && nextOffset < endOffset; sessionEpoch++) {
    const sentMs = performance.now();
    const { errorCode, responses } = await connection.request(shareFetchApi, request(sessionEpoch));
    const result = responses[0]?.partitions[0];
    acknowledged(sentMs, errorCode, result?.errorCode, result?.acknowledgeErrorCode);
    for (const acquired of result?.acquiredRecords ?? []) {
      if (acquired.firstOffset !== nextOffset) throw new Error('records were skipped or repeated');
      nextOffset = acquired.lastOffset + 1;
    }
    if ((result?.records?.length ?? 0) < (nextOffset - firstOffset) * recordBytes)
      throw new Error('acquired records are missing from a response');
  }
  const sentMs = performance.now();
  const closed = await connection.request(shareAcknowledgeApi, request(SESSION_CLOSE_EPOCH));
  acknowledged(sentMs, closed.errorCode, closed.responses[0]?.partitions[0]?.errorCode);
}
