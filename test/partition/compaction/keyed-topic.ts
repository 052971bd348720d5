/** Writes and reads the first partition of a compacted topic at a chosen node. */
import { crc32c } from '#src/native/crc32c.js';
import { fetchApi } from '#src/protocol/kafka/messages/fetch.js';
import { type BatchInput, encodeBatch, nextOffsetOf, readBatchHeader } from '#src/records/batch.js';
import { iterateRecords } from '#src/records/records.js';
import { parseAddress } from '../../support/kafka-client.js';
import { KafkaConnection } from '../../support/kafka-connection.js';
import { produceBytes } from '../../support/produce.js';

export const TOPIC = 'table';

export class KeyedTopic {
  readonly #brokers: readonly string[];
  readonly #nowMs: () => number;
  readonly #name: string;

  constructor(brokers: readonly string[], nowMs: () => number, name = TOPIC) {
    this.#brokers = brokers;
    this.#nowMs = nowMs;
    this.#name = name;
  }

  /** Writes a batch such as `a=1 b`, in which `b` is a tombstone. Returns its offset. */
  async write(nodeId: number, text: string, batch: Partial<BatchInput> = {}): Promise<number> {
    const records = text.split(' ').map((record) => {
      const [key = '', value = null] = record.split('=');
      return { key, value, timestamp: this.#nowMs() };
    });
    const bytes = encodeBatch({ ...batch, records }, crc32c);
    const call = { topic: this.#name, partition: 0, bytes, acks: -1, timeoutMs: 20_000 } as const;
    const { errorCode, baseOffset } = await this.#at(nodeId, (it) => produceBytes(it, call));
    if (errorCode !== 0) throw new Error(`produce failed with error ${errorCode}`);
    return baseOffset;
  }

  /** The node's own records, written as for {@link write}. A follower's rack must be its id. */
  async read(nodeId: number, offset = 0): Promise<string> {
    const found: string[] = [];
    const topics = (fetchOffset: number) => {
      const partitions = [{ partition: 0, fetchOffset, partitionMaxBytes: 1 }];
      return [{ topic: this.#name, topicId: '', partitions }];
    };
    return this.#at(nodeId, async (connection) => {
      for (let next = offset; ; ) {
        const body = { maxWaitMs: 0, minBytes: 1, rackId: String(nodeId), topics: topics(next) };
        const result = (await connection.request(fetchApi, 12, body)).responses[0]?.partitions[0];
        if (result?.errorCode !== 0) return `error ${result?.errorCode}`;
        if (result.preferredReadReplica !== -1) return 'redirected';
        if (!result.records?.length) return found.join(' ');
        const { bytes, start } = result.records;
        for (const { key, value } of iterateRecords(bytes, start)) {
          found.push([key, value].flatMap((it) => (it ? [Buffer.from(it)] : [])).join('='));
        }
        next = nextOffsetOf(readBatchHeader(bytes, start));
      }
    });
  }

  async #at<T>(nodeId: number, use: (connection: KafkaConnection) => Promise<T>): Promise<T> {
    const address = parseAddress(this.#brokers[nodeId - 1] as string);
    const connection = await KafkaConnection.open(address, 'keyed');
    try {
      return await use(connection);
    } finally {
      connection.close();
    }
  }
}
