/** Secures Apache Kafka like lograft: TLS and SCRAM for clients, and mutual TLS between nodes. */
import { KafkaClient } from '#src/client/client.js';
import { setPassword } from '#src/client/user-admin.js';
import { SCRAM_ITERATIONS_MIN } from '#src/security/sasl/scram.js';
import { checkBroker, retry } from './kafka-calls.js';
import type { Secrets } from './secrets.js';
import type { Broker, Settings } from './system.js';

const HOST = '127.0.0.1';

type Ports = Readonly<Record<'client' | 'replication' | 'controller', number>>;

export function securedProperties(secrets: Secrets, ports: Ports): Settings {
  const { mechanism } = secrets.client.sasl;
  const advertised = `CLIENT://${HOST}:${ports.client},REPLICATION://${HOST}:${ports.replication}`;
  return {
    listeners: `${advertised},CONTROLLER://${HOST}:${ports.controller}`,
    'advertised.listeners': advertised,
    'listener.security.protocol.map': 'CLIENT:SASL_SSL,REPLICATION:SSL,CONTROLLER:SSL',
    'inter.broker.listener.name': 'REPLICATION',
    'listener.name.replication.ssl.client.auth': 'required',
    'listener.name.controller.ssl.client.auth': 'required',
    'ssl.keystore.type': 'PEM',
    'ssl.keystore.location': secrets.nodeFile,
    'ssl.truststore.type': 'PEM',
    'ssl.truststore.location': secrets.caFile,
    'sasl.enabled.mechanisms': mechanism,
    [`listener.name.client.${mechanism.toLowerCase()}.sasl.jaas.config`]:
      'org.apache.kafka.common.security.scram.ScramLoginModule required;',
  };
}

/** Uses the replication listener, because `kafka-storage` takes passwords only as arguments. */
export async function createUser(
  secrets: Secrets,
  replicationPort: number,
  brokers: readonly Broker[],
): Promise<void> {
  const { mechanism, username, password } = secrets.client.sasl;
  const user = { user: username, credentials: [{ mechanism, iterations: SCRAM_ITERATIONS_MIN }] };
  const bootstrap = [{ host: HOST, port: replicationPort }];
  const client = new KafkaClient({ bootstrap, security: { tls: secrets.nodeTls } });
  try {
    await retry("Kafka's user", () => setPassword(client, user, password));
  } finally {
    client.close();
  }
  for (const broker of brokers) await retry('a login', () => checkBroker(broker));
}
