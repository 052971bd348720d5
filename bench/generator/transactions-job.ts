/**
 * Closed-loop transactional producers that speak the KIP-890 protocol: one Produce and one EndTxn
 * per transaction. Any error other than CONCURRENT_TRANSACTIONS ends its producer and is a fault.
 */
import { setTimeout as sleep } from 'node:timers/promises';
import { KafkaClient } from '#src/client/client.js';
import { COORDINATOR_TRANSACTION } from '#src/protocol/kafka/messages/find-coordinator.js';
import type { JobEvents, JobResult } from '#src/loadgen/jobs.js';
import { Meter } from '#src/loadgen/meter.js';
import { recordBatch } from '#src/loadgen/requests.js';
import { recordChecksum } from '#src/native/checksum.js';
import { ERROR, errorInfo } from '#src/protocol/kafka/errors.js';
import { endTxnApi } from '#src/protocol/kafka/messages/end-txn.js';
import { initProducerIdApi } from '#src/protocol/kafka/messages/init-producer-id.js';
import { produceApi } from '#src/protocol/kafka/messages/produce.js';
import { BATCH_CRC_START, TRANSACTIONAL_BIT, setProducer } from '#src/records/batch.js';
import { retry } from '../peers/kafka-calls.js';
import type { TransactionsJob } from './jobs.js';

const TIMEOUT_MS = 60_000;
/** Far below a real client's backoff, which would dominate the result. */
const BACKOFF_MS = 1;

type Response = { readonly errorCode: number };
type Producer = { readonly partition: number; transact(): Promise<void> };

export async function runTransactions(job: TransactionsJob, events: JobEvents): Promise<JobResult> {
  const { recordsPerTransaction: count, recordBytes } = job;
  const meter = new Meter(job.partitions, events);
  const producers = await Promise.all(job.lanes.map((lane) => openProducer(job, lane)));
  let isRunning = true;
  meter.start(job.window, () => {
    isRunning = false;
  });
  const run = async ({ partition, transact }: Producer): Promise<void> => {
    while (isRunning) {
      const sentMs = performance.now();
      await transact();
      meter.done(partition, count, count * recordBytes, sentMs);
    }
  };
  await Promise.all(
    producers.map((producer) => run(producer).catch((error) => meter.fault(String(error)))),
  );
  meter.close();
  return meter.result();
}

async function openProducer(
  job: TransactionsJob,
  { transactionalId, partition, leader }: TransactionsJob['lanes'][number],
): Promise<Producer> {
  const client = new KafkaClient({ bootstrap: [leader] });
  let { toCoordinator, producerId, producerEpoch } = await retry('a producer id', async () => {
    const address = await client.coordinatorOf(transactionalId, COORDINATOR_TRANSACTION);
    const connection = await client.toAddress(address);
    const body = { transactionalId, transactionTimeoutMs: TIMEOUT_MS };
    const response = await succeed(() => connection.request(initProducerIdApi, body));
    return { toCoordinator: connection, ...response };
  });
  const toLeader = await client.toAddress(leader);
  const bytes = recordBatch(job.recordsPerTransaction, job.recordBytes);
  // The attributes are the first field that the CRC covers.
  bytes.writeInt16BE(TRANSACTIONAL_BIT, BATCH_CRC_START);
  const records = { bytes, start: 0, length: bytes.length };
  const topicData = [{ name: job.topic, partitionData: [{ index: partition, records }] }];
  const produce = async (): Promise<Response> => {
    const body = { transactionalId, acks: -1, timeoutMs: TIMEOUT_MS, topicData };
    const { responses } = await toLeader.request(produceApi, body);
    return responses[0]?.partitionResponses[0] as Response;
  };
  const transact = async (): Promise<void> => {
    setProducer(bytes, { producerId, producerEpoch, baseSequence: 0 }, recordChecksum);
    await succeed(produce);
    const body = { transactionalId, producerId, producerEpoch, committed: true };
    ({ producerId, producerEpoch } = await succeed(() => toCoordinator.request(endTxnApi, body)));
  };
  return { partition, transact };
}

async function succeed<T extends Response>(request: () => Promise<T>): Promise<T> {
  for (;;) {
    const response = await request();
    const { errorCode } = response;
    if (errorCode === ERROR.NONE) return response;
    if (errorCode !== ERROR.CONCURRENT_TRANSACTIONS) throw new Error(errorInfo(errorCode).name);
    await sleep(BACKOFF_MS);
  }
}
