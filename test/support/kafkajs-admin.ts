/** A kafkajs admin client that is connected for the duration of a callback. */
import { type Admin, Kafka, logLevel } from 'kafkajs';
import type { TestCluster } from './cluster.js';

export async function withAdmin<T>(
  cluster: TestCluster,
  use: (admin: Admin) => Promise<T>,
): Promise<T> {
  const admin = new Kafka({ brokers: [...cluster.bootstrap], logLevel: logLevel.NOTHING }).admin();
  await admin.connect();
  try {
    return await use(admin);
  } finally {
    await admin.disconnect();
  }
}
