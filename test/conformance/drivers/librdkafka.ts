/** Drives librdkafka through its Node binding. */
import { waitFor } from '../../support/wait-for.js';
import {
  makeConsumer,
  makeProducer,
  type RdConfig,
  type RdConsumer,
  type RdMessage,
  type RdProducer,
  settled,
} from '../rdkafka.js';
import {
  type ConsumedRecord,
  consumedRecord,
  type Driver,
  type Isolation,
  type Producer,
  type ProducerOptions,
  producerConfig,
  type Subscription,
  WAIT,
} from './driver.js';

const OFFSET_BEGINNING = -2;

export class LibrdkafkaDriver implements Driver {
  readonly #config: RdConfig;
  readonly #producers: RdProducer[] = [];

  constructor(bootstrap: readonly string[]) {
    this.#config = { 'bootstrap.servers': bootstrap.join(), log_level: 0 };
  }

  async producer(options: ProducerOptions = {}): Promise<Producer> {
    const producer = makeProducer({ ...this.#config, ...producerConfig(options), dr_cb: true });
    const reports: (Error | null)[] = [];
    producer.on('delivery-report', (error) => reports.push(error));
    await settled((done) => producer.connect({}, done));
    producer.setPollInterval(WAIT.everyMs);
    this.#producers.push(producer);
    if (options.transactionalId !== undefined) {
      await settled((done) => producer.initTransactions(WAIT.timeoutMs, done));
    }
    return {
      begin: () => settled((done) => producer.beginTransaction(done)),
      send: async (topic, records) => {
        for (const [key, value] of records) {
          producer.produce(topic, 0, value === null ? null : Buffer.from(value), key);
        }
        await waitFor('delivery reports', () => reports.length === records.length, WAIT);
        const error = reports.splice(0).find(Boolean);
        if (error) throw error;
      },
      consumeOne: (subscription) => this.#consumeOne(producer, subscription),
      commit: () => settled((done) => producer.commitTransaction(WAIT.timeoutMs, done)),
      abort: () => settled((done) => producer.abortTransaction(WAIT.timeoutMs, done)),
    };
  }

  read(topic: string, isolation: Isolation): Promise<ConsumedRecord[]> {
    const config = {
      'group.id': topic,
      'isolation.level': isolation,
      'enable.partition.eof': true,
    };
    return this.#withConsumer(config, async (consumer) => {
      let isAtEnd = false;
      consumer.on('partition.eof', () => {
        isAtEnd = true;
      });
      consumer.assign([{ topic, partition: 0, offset: OFFSET_BEGINNING }]);
      const records: ConsumedRecord[] = [];
      const readMore = async () => {
        records.push(...(await poll(consumer)).map(consumedRecord));
        return isAtEnd && records;
      };
      return waitFor(`the end of ${topic}`, readMore, WAIT);
    });
  }

  close(): Promise<unknown> {
    return Promise.all(this.#producers.map((each) => settled((done) => each.disconnect(done))));
  }

  #consumeOne(producer: RdProducer, { group, groupProtocol, topic }: Subscription) {
    const config = { 'group.id': group, 'group.protocol': groupProtocol };
    return this.#withConsumer(config, async (consumer) => {
      consumer.subscribe([topic]);
      const { offset } = await waitFor('a record', async () => (await poll(consumer))[0], WAIT);
      const next = [{ topic, partition: 0, offset: offset + 1 }];
      await settled((done) =>
        producer.sendOffsetsToTransaction(next, consumer, WAIT.timeoutMs, done),
      );
      return offset;
    });
  }

  async #withConsumer<T>(config: RdConfig, use: (consumer: RdConsumer) => Promise<T>): Promise<T> {
    const consumer = makeConsumer({
      ...this.#config,
      ...config,
      'enable.auto.commit': false,
      'fetch.wait.max.ms': 50,
      'check.crcs': true,
    });
    await settled((done) => consumer.connect({}, done));
    consumer.setDefaultConsumeTimeout(50);
    try {
      return await use(consumer);
    } finally {
      await settled((done) => consumer.disconnect(done));
    }
  }
}

function poll(consumer: RdConsumer): Promise<readonly RdMessage[]> {
  return settled((done) => consumer.consume(1_000, done));
}
