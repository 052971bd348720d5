/** A kafkajs producer, and a member of a consumer group that commits after each batch. */
import { Kafka, logLevel, Partitioners } from 'kafkajs';
import { type FlowProtocol, receive } from './flow-workload.js';

const TIMEOUT_MS = 6_000;
/** A new session takes the place of a retry, which could store a message twice. */
const NO_RETRY = { retries: 0, restartOnFailure: () => Promise.resolve(false) };

export const kafkaFlows: FlowProtocol = async (workload) => {
  const { cluster, log, progress, toleratesDamage } = workload.options;
  if (toleratesDamage) return log('skipping kafkajs: it does not verify checksums');
  const flow = workload.addFlow('kafkajs-1', { id: 'K1', isOnce: true, isOrdered: true });
  const committed = progress.operation(`offset commits of ${flow.name}`, 'continues');
  const topic = flow.name;
  await cluster.createTopic(topic, 1);
  const kafka = new Kafka({
    brokers: [...cluster.bootstrap],
    logLevel: logLevel.NOTHING,
    requestTimeout: 2 * TIMEOUT_MS,
    retry: { retries: 2, initialRetryTime: 100 },
  });
  workload.addProducer(flow, async ({ signal, onEnd }) => {
    const createPartitioner = Partitioners.DefaultPartitioner;
    const producer = kafka.producer({ createPartitioner, retry: NO_RETRY });
    await producer.connect().finally(() => onEnd(() => producer.disconnect()));
    await workload.keepSending(flow, signal, (number) =>
      producer.send({ topic, timeout: TIMEOUT_MS, messages: [{ value: String(number) }] }),
    );
  });
  workload.addConsumer(flow, async ({ signal, end, onEnd }) => {
    const consumer = kafka.consumer({
      groupId: topic,
      sessionTimeout: TIMEOUT_MS,
      rebalanceTimeout: TIMEOUT_MS,
      heartbeatInterval: 1_000,
      maxWaitTimeInMs: 500,
      retry: { ...NO_RETRY, retries: 2 },
    });
    consumer.on(consumer.events.CRASH, ({ payload }) => end(payload.error));
    try {
      await consumer.connect();
      await consumer.subscribe({ topic, fromBeginning: true });
      await consumer.run({
        autoCommit: false,
        eachBatch: async ({ batch }) => {
          if (signal.aborted) return;
          for (const { value, offset } of batch.messages) receive(flow, value, Number(offset));
          const offset = String(Number(batch.lastOffset()) + 1);
          const startMs = Date.now();
          await consumer.commitOffsets([{ topic, partition: 0, offset }]);
          committed(startMs);
        },
      });
    } finally {
      // Only now: a consumer that is disconnected while it joins would run on.
      onEnd(() => consumer.disconnect());
    }
  });
};
