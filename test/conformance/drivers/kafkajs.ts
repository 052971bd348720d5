/** Drives kafkajs, which uses the oldest versions of the transaction APIs. */
import kafkajs, { type ConsumerConfig, Kafka, logLevel, type Transaction } from 'kafkajs';
import { KafkaClient } from '../../support/kafka-client.js';
import { waitFor } from '../../support/wait-for.js';
import {
  type ConsumedRecord,
  consumedRecord,
  type Driver,
  type Isolation,
  type Producer,
  type ProducerOptions,
  WAIT,
} from './driver.js';

export class KafkajsDriver implements Driver {
  readonly #bootstrap: readonly string[];
  readonly #kafka: Kafka;
  readonly #producers: kafkajs.Producer[] = [];

  constructor(bootstrap: readonly string[]) {
    this.#bootstrap = bootstrap;
    this.#kafka = new Kafka({ brokers: [...bootstrap], logLevel: logLevel.NOTHING });
  }

  async producer(options: ProducerOptions = {}): Promise<Producer> {
    const { transactionalId, transactionTimeoutMs = WAIT.timeoutMs, codec } = options;
    const producer = this.#kafka.producer({
      ...(transactionalId !== undefined && { transactionalId, idempotent: true }),
      transactionTimeout: transactionTimeoutMs,
    });
    this.#producers.push(producer);
    await producer.connect();
    const compression = kafkajs.CompressionTypes[codec === 'gzip' ? 'GZIP' : 'None'];
    let transaction: Transaction;
    return {
      begin: async () => {
        transaction = await producer.transaction();
      },
      send: (topic, records) => {
        const messages = records.map(([key, value]) => ({ key, value }));
        const sender = transactionalId === undefined ? producer : transaction;
        return sender.send({ topic, messages, compression });
      },
      consumeOne: async ({ group, topic }) => {
        const [offset] = (await this.#consume(topic, { groupId: group }))[0] as ConsumedRecord;
        const topics = [{ topic, partitions: [{ partition: 0, offset: String(offset + 1) }] }];
        await transaction.sendOffsets({ consumerGroupId: group, topics });
        return offset;
      },
      commit: () => transaction.commit(),
      abort: () => transaction.abort(),
    };
  }

  read(topic: string, isolation: Isolation): Promise<ConsumedRecord[]> {
    const readUncommitted = isolation === 'read_uncommitted';
    return this.#consume(topic, { groupId: `${topic}-reader`, readUncommitted });
  }

  close(): Promise<unknown> {
    return Promise.all(this.#producers.map((producer) => producer.disconnect()));
  }

  async #consume(topic: string, config: ConsumerConfig): Promise<ConsumedRecord[]> {
    const endOffset = await this.#endOffset(topic, config.readUncommitted ? 0 : 1);
    const consumer = this.#kafka.consumer({ ...config, maxWaitTimeInMs: 50 });
    const records: ConsumedRecord[] = [];
    let position = 0;
    consumer.on(consumer.events.END_BATCH_PROCESS, ({ payload }) => {
      position = Number(payload.lastOffset) + 1;
    });
    try {
      await consumer.subscribe({ topic, fromBeginning: true });
      await consumer.run({
        autoCommit: false,
        eachMessage: async ({ message }) => void records.push(consumedRecord(message)),
      });
      await waitFor(`offset ${endOffset} of ${topic}`, () => position >= endOffset, WAIT);
      return records;
    } finally {
      await consumer.disconnect();
    }
  }

  /** kafkajs cannot ask for the last stable offset. */
  async #endOffset(topic: string, isolationLevel: number): Promise<number> {
    const client = new KafkaClient(this.#bootstrap, [topic], 'end-offset');
    const ask = () => client.refresh().then(() => client.latestOffset(topic, 0, isolationLevel));
    return waitFor(`the end of ${topic}`, ask, WAIT).finally(() => client.close());
  }
}
