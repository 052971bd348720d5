/** A consumer of one partition. It filters aborted records as Kafka's clients do. */
import { ERROR, errorInfo } from '#src/protocol/kafka/errors.js';
import { fetchApi } from '#src/protocol/kafka/messages/fetch.js';
import { listOffsetsApi, TIMESTAMP_LATEST } from '#src/protocol/kafka/messages/list-offsets.js';
import type { Decoded } from '#src/protocol/kafka/schema.js';
import { nextOffsetOf } from '#src/records/batch.js';
import { TOPIC } from '../node-config.js';
import { type CommittedLog, outcomeOf } from './committed-log.js';
import { type ClientContext, KafkaClient } from './kafka-client.js';
import { type ReadBatch, ReadCheck } from './read-check.js';
import { sleep } from './tasks.js';

type Fetched = Decoded<typeof fetchApi.response>['responses'][number]['partitions'][number];

const READ_COMMITTED = 1;

export class Consumer {
  position = 0;
  readonly #context: ClientContext;
  readonly #log: CommittedLog;
  readonly #client: KafkaClient;
  readonly #mayBeCorrupt: (nodeId: number) => boolean;
  #leader = { leaderId: -1, leaderEpoch: -1 };
  #lastStableOffset = 0;

  constructor(context: ClientContext, log: CommittedLog, mayBeCorrupt: (id: number) => boolean) {
    this.#context = context;
    this.#log = log;
    this.#mayBeCorrupt = mayBeCorrupt;
    this.#client = new KafkaClient(context, `consumer-${log.partition}`);
  }

  /** Follows the leader, and sometimes seeks back or reads from another replica. */
  async run(): Promise<void> {
    const { world, random } = this.#context;
    while (this.#context.phase !== 'stopped') {
      if (random.chance(0.15)) this.position = random.int(0, this.position + 1);
      if (random.chance(0.15)) await this.#fetch(this.#client.anyNode(), -1);
      else if (random.chance(0.1)) await this.#listLastStableOffset();
      else await this.#fetchFromLeader();
      await sleep(world, random.int(0, 200));
    }
  }

  async readToEnd(nodeId: number): Promise<void> {
    this.position = this.#log.deletedBelow;
    while (this.position < this.#log.endOffset) {
      if ((await this.#fetch(nodeId, -1)) === null) await sleep(this.#context.world, 100);
    }
  }

  async #fetchFromLeader(): Promise<void> {
    const { leaderId, leaderEpoch } = this.#leader;
    const fetched = leaderId < 0 ? null : await this.#fetch(leaderId, leaderEpoch);
    if (fetched !== null) return this.#onLastStableOffset(fetched.lastStableOffset);
    const described = await this.#client.describe(this.#log.partition);
    if (described !== undefined && described.leaderEpoch >= leaderEpoch) this.#leader = described;
  }

  async #listLastStableOffset(): Promise<void> {
    const { leaderId, leaderEpoch: currentLeaderEpoch } = this.#leader;
    const partitionIndex = this.#log.partition;
    const partitions = [{ partitionIndex, currentLeaderEpoch, timestamp: TIMESTAMP_LATEST }];
    const topics = [{ name: TOPIC, partitions }];
    const body = { replicaId: -1, isolationLevel: READ_COMMITTED, topics };
    const response = await this.#client.send(leaderId, { api: listOffsetsApi, version: 7, body });
    const listed = response?.topics[0]?.partitions[0];
    if (listed?.errorCode === ERROR.NONE) this.#onLastStableOffset(listed.offset);
  }

  #onLastStableOffset(offset: number): void {
    const log = this.#log;
    const what = `node ${this.#leader.leaderId} reports the last stable offset ${offset}`;
    if (offset < this.#lastStableOffset) {
      throw log.violation('K6', `${what} after ${this.#lastStableOffset}`);
    }
    if (offset > log.lastStableOffset) {
      throw log.violation('T1', `${what}, but it is ${log.lastStableOffset}`);
    }
    this.#lastStableOffset = offset;
  }

  /** Without a leader epoch, a follower may serve it. */
  async #fetch(nodeId: number, currentLeaderEpoch: number): Promise<Fetched | null> {
    const { world, random } = this.#context;
    const { partition } = this.#log;
    const fetchOffset = this.position;
    const partitionMaxBytes = random.pick([1, 700, 1 << 20, 1 << 20]);
    const partitions = [{ partition, currentLeaderEpoch, fetchOffset, partitionMaxBytes }];
    const topics = [{ topic: TOPIC, partitions }];
    const rackId = currentLeaderEpoch < 0 ? String(nodeId) : '';
    const body = { maxWaitMs: 200, minBytes: 1, rackId, isolationLevel: READ_COMMITTED, topics };
    const response = await this.#client.send(nodeId, { api: fetchApi, version: 12, body });
    const fetched = response?.responses[0]?.partitions[0];
    if (fetched === undefined) return null;
    world.branch(`Fetch-${errorInfo(fetched.errorCode).name}`);
    const check = new ReadCheck(this.#context, this.#log, `fetch ${fetchOffset} at ${nodeId}`);
    if (fetched.errorCode === ERROR.OFFSET_OUT_OF_RANGE) {
      const { deletedBelow } = this.#log;
      if (fetchOffset < deletedBelow) this.position = deletedBelow;
      else if (currentLeaderEpoch >= 0) throw check.violation('K11', 'is out of range');
    }
    if (fetched.errorCode !== ERROR.NONE || fetched.preferredReadReplica >= 0) return null;
    this.#consume(fetched, this.#parse(fetched, check, nodeId), check);
    return fetched;
  }

  #parse({ records }: Fetched, check: ReadCheck, nodeId: number): ReadBatch[] {
    if (records === null) return [];
    try {
      return check.parse(records.bytes.subarray(records.start, records.start + records.length));
    } catch (error) {
      // sendfile serves flipped bits until the scrubber has found them.
      if (this.#mayBeCorrupt(nodeId)) return [];
      throw error;
    }
  }

  #consume(fetched: Fetched, batches: readonly ReadBatch[], check: ReadCheck): void {
    const { lastStableOffset, highWatermark } = fetched;
    if (lastStableOffset > highWatermark || highWatermark > this.#log.endOffset) {
      throw check.violation('K8', `has the bounds ${lastStableOffset} and ${highWatermark}`);
    }
    const last = batches.at(-1);
    if (last === undefined) return;
    const nextOffset = nextOffsetOf(last.header);
    if (nextOffset > lastStableOffset) throw check.violation('K8', 'passes the last stable offset');
    check.checkGaps(batches, this.position, nextOffset);
    this.#checkFiltering(fetched, batches, check);
    this.position = nextOffset;
  }

  #checkFiltering(fetched: Fetched, batches: readonly ReadBatch[], check: ReadCheck): void {
    const upcoming = new Set(fetched.abortedTransactions);
    const aborting = new Set<number>();
    for (const { header, entries } of batches) {
      for (const aborted of upcoming) {
        if (aborted.firstOffset >= nextOffsetOf(header)) continue;
        aborting.add(aborted.producerId);
        upcoming.delete(aborted);
      }
      if (entries[0] === undefined) continue;
      const { batch, record } = entries[0];
      if (batch.state === 'marker') {
        if (outcomeOf(record) === 'abort') aborting.delete(header.producerId);
        continue;
      }
      const seen = aborting.has(header.producerId) ? 'abort' : 'commit';
      this.#context.world.branch(`read-${seen}`);
      if (seen === batch.state) continue;
      const message = `shows ${record.offset} as ${seen}, but it is ${batch.state}`;
      throw check.violation(seen === 'commit' ? 'T1' : 'T2', message);
    }
  }
}
