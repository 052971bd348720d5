/** Runs a command with a Kafka client for the selected cluster, and closes it afterwards. */
import { bootstrapOf, type LocateOptions } from './cluster/locate.js';
import { explainOutage } from './cluster/outage.js';
import { KafkaClient } from '../client/client.js';
import { commandSecurity } from './security/command-security.js';

export async function withClient<T>(
  options: LocateOptions,
  use: (client: KafkaClient) => Promise<T>,
): Promise<T> {
  const client = new KafkaClient({
    bootstrap: await bootstrapOf(options),
    security: commandSecurity(),
  });
  try {
    return await use(client);
  } catch (error) {
    await explainOutage(client, error);
    throw error;
  } finally {
    client.close();
  }
}
