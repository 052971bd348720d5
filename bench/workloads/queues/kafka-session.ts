/** A connection to a queue's leader that produces, and consumes as a member of a share group. */
import { randomUuid } from '#src/base/uuid.js';
import { KafkaClient } from '#src/client/client.js';
import type { Connection } from '#src/client/connection.js';
import { throwIfError } from '#src/client/errors.js';
import { metadataApi } from '#src/protocol/kafka/messages/metadata.js';
import { produceApi } from '#src/protocol/kafka/messages/produce.js';
import {
  ACKNOWLEDGE_TYPE,
  SESSION_CLOSE_EPOCH,
  shareAcknowledgeApi,
} from '#src/protocol/kafka/messages/share-acknowledge.js';
import { shareFetchApi } from '#src/protocol/kafka/messages/share-fetch.js';
import { SHARE_FETCH_DEFAULTS } from '../../generator/share-job.js';
import type { Queue } from './queue.js';

const PRODUCE_TIMEOUT_MS = 15_000;

export class KafkaSession {
  readonly #connection: Connection;
  readonly #name: string;
  readonly #topicId: string;
  readonly #memberId = randomUuid();
  #sessionEpoch = 0;
  #held: readonly { readonly firstOffset: number; readonly lastOffset: number }[] = [];

  private constructor(connection: Connection, name: string, topicId: string) {
    this.#connection = connection;
    this.#name = name;
    this.#topicId = topicId;
  }

  /** When `task` ends, the session accepts what it still holds. */
  static async run<T>(queue: Queue, task: (session: KafkaSession) => Promise<T>): Promise<T> {
    const { name, cluster } = queue;
    const client = new KafkaClient({ bootstrap: cluster.bootstrap });
    try {
      const request = { topics: [{ name }], allowAutoTopicCreation: false };
      const [topic] = (await client.any(metadataApi, request)).topics;
      const leader = cluster.bootstrap[(topic?.partitions[0]?.leaderId ?? 0) - 1];
      if (topic === undefined || leader === undefined) throw new Error(`${name} has no leader`);
      const session = new KafkaSession(await client.toAddress(leader), name, topic.topicId);
      const result = await task(session);
      await session.#finish();
      return result;
    } finally {
      client.close();
    }
  }

  async produce(bytes: Buffer): Promise<void> {
    const records = { bytes, start: 0, length: bytes.length };
    const topicData = [{ name: this.#name, partitionData: [{ index: 0, records }] }];
    const body = { acks: -1, timeoutMs: PRODUCE_TIMEOUT_MS, topicData };
    const { responses } = await this.#connection.request(produceApi, body);
    this.#check(responses[0]?.partitionResponses[0]?.errorCode);
  }

  /** Accepts the previous records, and returns the number of new ones. */
  async fetch(maxRecords: number): Promise<number> {
    const body = { ...SHARE_FETCH_DEFAULTS, ...this.#accept(this.#sessionEpoch++), maxRecords };
    const { errorCode, responses } = await this.#connection.request(shareFetchApi, body);
    const result = responses[0]?.partitions[0];
    this.#check(errorCode, result?.errorCode, result?.acknowledgeErrorCode);
    this.#held = result?.acquiredRecords ?? [];
    return this.#held.reduce((sum, run) => sum + run.lastOffset - run.firstOffset + 1, 0);
  }

  async #finish(): Promise<void> {
    if (this.#sessionEpoch === 0) return;
    const body = this.#accept(SESSION_CLOSE_EPOCH);
    const { errorCode, responses } = await this.#connection.request(shareAcknowledgeApi, body);
    this.#check(errorCode, responses[0]?.partitions[0]?.errorCode);
  }

  #accept(shareSessionEpoch: number) {
    const acknowledgementBatches = this.#held.map(({ firstOffset, lastOffset }) => ({
      firstOffset,
      lastOffset,
      acknowledgeTypes: [ACKNOWLEDGE_TYPE.accept],
    }));
    const partitions = [{ partitionIndex: 0, acknowledgementBatches }];
    const topics = [{ topicId: this.#topicId, partitions }];
    return { groupId: this.#name, memberId: this.#memberId, shareSessionEpoch, topics };
  }

  #check(...errorCodes: (number | undefined)[]): void {
    for (const code of errorCodes) throwIfError(code ?? 0, this.#name);
  }
}
