/**
 * Runs lograft's authorization rules against one Apache Kafka node, to show that they are Kafka's.
 * time limit: 600 s
 */
import { test } from 'uvu';
import {
  type Clients,
  connect,
  createFixture,
  findCoordinators,
  PASSWORD,
  SETTINGS,
} from '../frontend/kafka/authorization/clients.js';
import { RULE_CHECKS } from '../frontend/kafka/authorization/rule-checks.js';
import { SCENARIOS } from '../frontend/kafka/authorization/scenarios.js';
import { missingKafkaJars } from '../support/clients.js';
import { type Kafka, launchKafka } from './kafka-node.js';
import { testWith } from '../support/requires.js';
import { tempDir } from '../support/temp-dir.js';

const LOGIN = [
  'org.apache.kafka.common.security.plain.PlainLoginModule required username="admin"',
  ...['password', 'user_admin', 'user_alice', 'user_nobody'].map((key) => `${key}="${PASSWORD}"`),
  ';',
].join(' ');
const KAFKA_SETTINGS = {
  ...SETTINGS,
  'authorizer.class.name': 'org.apache.kafka.metadata.authorizer.StandardAuthorizer',
  'super.users': 'User:admin',
  'listener.security.protocol.map': 'CONTROLLER:SASL_PLAINTEXT,PLAINTEXT:SASL_PLAINTEXT',
  'listener.name.controller.plain.sasl.jaas.config': LOGIN,
  'listener.name.plaintext.plain.sasl.jaas.config': LOGIN,
  'inter.broker.listener.name': 'PLAINTEXT',
  'sasl.enabled.mechanisms': 'PLAIN',
  'sasl.mechanism.controller.protocol': 'PLAIN',
  'sasl.mechanism.inter.broker.protocol': 'PLAIN',
  'offsets.topic.replication.factor': '1',
  'transaction.state.log.replication.factor': '1',
  'transaction.state.log.min.isr': '1',
  'share.coordinator.state.topic.num.partitions': '1',
  'share.coordinator.state.topic.replication.factor': '1',
  'share.coordinator.state.topic.min.isr': '1',
  'controller.quorum.append.linger.ms': '0',
  // Periodic no-op records would look like the effect of a denied request.
  'metadata.max.idle.interval.ms': '0',
};

const missing = missingKafkaJars();
let kafka: Kafka | undefined;
let clients: Clients;

test.before(async () => {
  if (missing !== null) return;
  kafka = await launchKafka(tempDir('kafka'), { nodeIds: [1], settings: KAFKA_SETTINGS });
  await kafka.ready;
  clients = await connect(kafka.bootstrap[0]);
  await findCoordinators(clients.admin);
});

test.after(() => kafka?.stop());

for (const { api, title, run } of RULE_CHECKS) {
  if (!api.isPrivate) testWith(missing)(title, () => run(clients));
}

for (const [title, run] of Object.entries(SCENARIOS)) {
  testWith(missing)(title, async () => run(clients, await createFixture(clients)));
}

test.run();
