/**
 * A client without a pause: one record in flight for each partition, sent again at once to whoever
 * leads it now. What is left of a gap is the cluster's, and not a client's back-off.
 */
import type { NodeId } from '#src/base/units.js';
import { ERROR } from '#src/protocol/kafka/errors.js';
import { recordBatch } from '#src/loadgen/requests.js';
import type { TestCluster } from '../support/cluster.js';
import { KafkaClient } from '../support/kafka-client.js';
import { ConnectionLost } from '../support/kafka-connection.js';
import { produceBytes } from '../support/produce.js';
import { sleep } from '../support/wait-for.js';
import { Witness } from './witness.js';

const RECORD_BYTES = 100;
const TIMEOUT_MS = 5_000;
const EVERY_MS = 20;
/** Where nobody else leads yet. */
const RETRY_MS = 5;

export class EagerClient {
  readonly witness: Witness;
  readonly #client: KafkaClient;
  readonly #topic: string;
  readonly #batch = recordBatch(1, RECORD_BYTES);
  readonly #lanes: Promise<void>[];
  #isStopping = false;

  constructor(name: string, { bootstrap }: TestCluster, topic: string, partitions: number) {
    this.witness = new Witness(name);
    this.#topic = topic;
    this.#client = new KafkaClient(bootstrap, [topic], 'eager');
    this.#lanes = Array.from({ length: partitions }, (_, partition) => this.#write(partition));
  }

  async stop(): Promise<void> {
    this.#isStopping = true;
    await Promise.all(this.#lanes);
    await this.#client.close();
  }

  async #write(partition: number): Promise<void> {
    while (!this.#isStopping) {
      const before = this.#leaderOf(partition);
      if (await this.#isTaken(partition)) {
        this.witness.onAck(partition);
        await sleep(EVERY_MS);
        continue;
      }
      // A refusal may have named the new one, as it does to newer clients (KIP-951).
      if (this.#leaderOf(partition) === before) await this.#client.tryRefresh();
      if (this.#leaderOf(partition) === before) await sleep(RETRY_MS);
    }
  }

  #leaderOf(partition: number): NodeId | null {
    return this.#client.leaderOf(this.#topic, partition)?.nodeId ?? null;
  }

  async #isTaken(partition: number): Promise<boolean> {
    const leaderId = this.#leaderOf(partition);
    if (leaderId === null) return false;
    const where = { topic: this.#topic, partition, bytes: this.#batch };
    try {
      const connection = await this.#client.connectionTo(leaderId);
      const call = { ...where, acks: -1, timeoutMs: TIMEOUT_MS } as const;
      const { errorCode, currentLeader } = await produceBytes(connection, call);
      const { leaderId: nodeId, leaderEpoch } = currentLeader;
      if (nodeId >= 0) this.#client.learn(this.#topic, partition, { nodeId, leaderEpoch });
      return errorCode === ERROR.NONE;
    } catch (error) {
      if (error instanceof ConnectionLost) return false;
      throw error;
    }
  }
}
