/**
 * An idempotent producer updates and deletes keys of a compacted topic, while a consumer scans it
 * again and again. The range of keys moves, so no later write hides what happens to an old key.
 */
import { crc32c } from '#src/native/crc32c.js';
import { ERROR, errorInfo } from '#src/protocol/kafka/errors.js';
import { initProducerIdApi } from '#src/protocol/kafka/messages/init-producer-id.js';
import { produceApi } from '#src/protocol/kafka/messages/produce.js';
import { encodeBatch } from '#src/records/batch.js';
import { sleep } from '../../support/wait-for.js';
import { CompactionChecker, type KeyValue } from '../history/compaction.js';
import { readReplica } from '../replicas.js';
import { decodeCommitted, readCommitted } from './committed-reader.js';
import { RetryingClient } from './retrying-client.js';
import { COMPACTED, DELETE_RETENTION_MS, type Workload, type WorkloadOptions } from './workload.js';

const TOPIC = 'compacted';
const LEADER = { topic: TOPIC };
const ACTIVE_KEYS = 200;
const WRITES_PER_KEY = 10;
const RECORDS_PER_BATCH = 5;

export class CompactionWorkload implements Workload {
  readonly topics = { [TOPIC]: COMPACTED };
  readonly #options: WorkloadOptions;
  readonly #checker: CompactionChecker;
  #isStopped = false;
  #scans = 0;

  constructor(options: WorkloadOptions) {
    this.#options = options;
    this.#checker = new CompactionChecker(options.report);
  }

  async run(): Promise<void> {
    await Promise.all([this.#write(), this.#keepScanning()]);
  }

  stop(): void {
    this.#isStopped = true;
  }

  async judge(): Promise<Record<string, number>> {
    const removed = this.#checker.ackedCount - (await this.#scan());
    return {
      'records removed by compaction': removed,
      'scans of the compacted topic': this.#scans,
    };
  }

  /** Replicas clean independently, so below the compaction point only their content must agree. */
  judgeReplicas(): void {
    const { cluster, report } = this.#options;
    for (const node of cluster.nodeIds) {
      const { prefix, bytes } = readReplica(cluster, node, `${TOPIC}:0`);
      const log = decodeCommitted(Buffer.concat([prefix, bytes]), 0, []);
      if (log === null) report('R3', `node ${node} has a corrupt batch of ${TOPIC}`);
      else this.#checker.scanned(`node ${node}`, log.records, this.#checker.ackedCount);
    }
  }

  async #write(): Promise<void> {
    const { cluster, progress, random } = this.#options;
    const written = progress.operation('writes to the compacted topic', 'stops');
    const client = new RetryingClient(cluster.bootstrap, [TOPIC], 'compaction');
    const producerId = await client.retry(() => newProducerId(client));
    if (typeof producerId === 'string') throw new Error(`InitProducerId: ${producerId}`);
    while (!this.#isStopped) {
      const sequence = this.#checker.ackedCount;
      const batch = Array.from({ length: RECORDS_PER_BATCH }, (_, i): KeyValue => {
        const key = Math.floor(sequence / WRITES_PER_KEY) + random.int(0, ACTIVE_KEYS);
        return [`key-${key}`, random.chance(0.3) ? null : String(sequence + i)];
      });
      this.#checker.sent(batch);
      const startMs = Date.now();
      const error = await client.retry(() => produce(client, batch, producerId, sequence));
      if (error !== 'NONE') throw new Error(`Produce to ${TOPIC} at ${sequence}: ${error}`);
      this.#checker.acked();
      written(startMs);
      await sleep(20);
    }
    await client.close();
  }

  async #keepScanning(): Promise<void> {
    for (; !this.#isStopped; await sleep(500)) await this.#scan();
  }

  /** Returns the number of records. */
  async #scan(): Promise<number> {
    const { cluster, toleratesDamage } = this.#options;
    const client = new RetryingClient(cluster.bootstrap, [TOPIC], 'scan');
    const { ackedCount } = this.#checker;
    const startMs = performance.now();
    const { records, nextOffset } = await readCommitted(client, TOPIC, 0, toleratesDamage);
    await client.close();
    // A slower consumer may miss a tombstone, and a deposed leader may serve an older log.
    if (performance.now() - startMs < DELETE_RETENTION_MS && nextOffset >= ackedCount) {
      this.#checker.scanned(`scan ${this.#scans++}`, records, ackedCount);
    }
    return records.length;
  }
}

async function newProducerId(client: RetryingClient): Promise<number | string> {
  const body = { transactionalId: null, transactionTimeoutMs: 1_000 };
  const { errorCode, producerId } = await client.send(LEADER, initProducerIdApi, 1, body);
  return errorCode === ERROR.NONE ? producerId : errorInfo(errorCode).name;
}

async function produce(
  client: RetryingClient,
  batch: readonly KeyValue[],
  producerId: number,
  baseSequence: number,
): Promise<string> {
  const records = batch.map(([key, value]) => ({
    key: Buffer.from(key),
    value: value === null ? null : Buffer.from(value),
    timestamp: Date.now(),
  }));
  const bytes = encodeBatch({ records, producerId, producerEpoch: 0, baseSequence }, crc32c);
  const partitionData = [{ index: 0, records: { bytes, start: 0, length: bytes.length } }];
  const body = { acks: -1, timeoutMs: 2_000, topicData: [{ name: TOPIC, partitionData }] };
  const { responses } = await client.send(LEADER, produceApi, 11, body);
  return errorInfo(responses[0]?.partitionResponses[0]?.errorCode ?? -1).name;
}
