/** IncrementalAlterConfigs, which kafkajs lacks. */
import { errorInfo } from '#src/protocol/kafka/errors.js';
import { incrementalAlterConfigsApi } from '#src/protocol/kafka/messages/incremental-alter-configs.js';
import { RESOURCE_BROKER } from '#src/frontend/kafka/handlers/configs/config-codes.js';
import { parseAddress } from './kafka-client.js';
import { KafkaConnection } from './kafka-connection.js';

/** Sets a config, by default for all brokers; null deletes it. Returns the name of the error. */
export async function alterConfig(
  address: string,
  name: string,
  value: string | null,
  resource = { resourceType: RESOURCE_BROKER, resourceName: '' },
): Promise<string> {
  const connection = await KafkaConnection.open(parseAddress(address), 'alter-config');
  try {
    const configs = [{ name, value, configOperation: value === null ? 1 : 0 }];
    const body = { resources: [{ ...resource, configs }], validateOnly: false };
    const { responses } = await connection.request(incrementalAlterConfigsApi, 1, body);
    return errorInfo(responses[0]?.errorCode ?? -1).name;
  } finally {
    connection.close();
  }
}
