/** kafkajs against a cluster of `lograft/testing`, as a project's own tests would use it. */
import { type Consumer, Kafka, logLevel } from 'kafkajs';
import type { TestCluster } from '#src/testing/start-cluster.js';
import { waitFor } from '../support/wait-for.js';

/** As `waitFor`, with a timeout long enough for a busy machine. */
export function until(what: string, isSo: () => boolean | Promise<boolean>): Promise<boolean> {
  return waitFor(what, isSo, { timeoutMs: 120_000, everyMs: 10 });
}

/** Uses short retry delays. */
export function kafkaOf(cluster: TestCluster): Kafka {
  const retry = { initialRetryTime: 20, maxRetryTime: 200, retries: 50 };
  return new Kafka({ brokers: cluster.brokers, logLevel: logLevel.NOTHING, retry });
}

export type Reader = {
  readonly consumer: Consumer;
  /** Every value that was read, in order. */
  readonly values: string[];
};

/** Reads a topic from its beginning as a member of a group; optionally without heartbeats. */
export async function readTopic(
  kafka: Kafka,
  topic: string,
  groupId: string,
  heartbeatInterval = 3_000,
): Promise<Reader> {
  const values: string[] = [];
  const consumer = kafka.consumer({ groupId, maxWaitTimeInMs: 100, heartbeatInterval });
  await consumer.connect();
  await consumer.subscribe({ topic, fromBeginning: true });
  await consumer.run({
    eachMessage: async ({ message }) => {
      values.push(String(message.value));
    },
  });
  return { consumer, values };
}
