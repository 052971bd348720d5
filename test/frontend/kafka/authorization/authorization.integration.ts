/** Every Kafka API as an anonymous, an unauthorized and an authorized client. */
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { test } from 'uvu';
import * as assert from 'uvu/assert';
import { API_BY_KEY } from '#src/protocol/kafka/api-keys.js';
import { fetchApi } from '#src/protocol/kafka/messages/fetch.js';
import { encodeBinding } from '#src/security/acl/acl-codes.js';
import { startCluster, type TestCluster } from '#src/testing/start-cluster.js';
import { acl } from '../../../support/acl.js';
import { parseAddress } from '../../../support/kafka-client.js';
import { ConnectionLost, KafkaConnection } from '../../../support/kafka-connection.js';
import { setQuota } from '../../../support/security-admin.js';
import { tempDir } from '../../../support/temp-dir.js';
import {
  type Clients,
  connect,
  createFixture,
  errorsOf,
  findCoordinators,
  PASSWORD,
  send,
  setAcls,
  SETTINGS,
} from './clients.js';
import { RULE_CHECKS } from './rule-checks.js';
import { ANY_ACL, fetchBody, produceBody } from './rules.js';
import { SCENARIOS, TOPIC_DENIED } from './scenarios.js';

const AUTHENTICATION_APIS = ['SaslHandshake', 'SaslAuthenticate'];
let cluster: TestCluster;
let clients: Clients;

const addressOf = (listener: string, nodeId = 1) =>
  parseAddress(cluster.brokersOf(listener)[nodeId - 1] as string);

async function start(nodes: number): Promise<void> {
  const passwordFile = join(tempDir(), 'password');
  writeFileSync(passwordFile, PASSWORD, { mode: 0o600 });
  cluster = await startCluster({
    nodes,
    settings: SETTINGS,
    listeners: [
      { name: 'kafka', protocol: 'kafka' },
      { name: 'sasl', protocol: 'kafka', sasl: ['PLAIN'] },
    ],
    authorization: { enabled: true, superUsers: ['User:admin'] },
    initialUsers: ['admin', 'alice'].map((name) => ({ name, passwordFile })),
  });
  clients = await connect(addressOf('sasl'), addressOf('kafka'));
}

test.before(() => start(1));
test.after(() => cluster.close());

test('every API has a rule', () => {
  const covered = [...AUTHENTICATION_APIS, ...RULE_CHECKS.map(({ api }) => api.name)];
  for (const { name } of API_BY_KEY.values()) assert.ok(covered.includes(name), name);
});

test('internal topics are created for an ordinary user, but not for a denied one', async () => {
  const internal = async () =>
    JSON.stringify(await send(clients.admin, 'Metadata', { topics: null })).match(/"name":"__/g);
  await send(clients.alice, 'FindCoordinator', { coordinatorKeys: ['first'] });
  assert.is(await internal(), null);
  await setAcls(clients, [acl('DESCRIBE GROUP', '*'), acl('DESCRIBE TRANSACTIONAL_ID', '*')]);
  await findCoordinators(clients.alice);
  assert.is((await internal())?.length, 2);
});

for (const { title, run } of RULE_CHECKS) test(title, () => run(clients));

for (const [title, run] of Object.entries(SCENARIOS)) {
  test(title, async () => run(clients, await createFixture(clients)));
}

test('an unknown code in an ACL or filter is rejected, and never means "any"', async () => {
  const creations = [0, 1, 99].map((operation) => ({
    ...encodeBinding(acl('READ TOPIC', 't')),
    operation,
  }));
  const filter = { ...ANY_ACL, operation: 99 };
  for (const api of ['CreateAcls', 'DeleteAcls', 'DescribeAcls']) {
    const response = await send(clients.admin, api, { creations, filters: [filter], ...filter });
    assert.equal(errorsOf(response), ['INVALID_REQUEST'], api);
  }
});

test('a revocation ends a long poll in a fetch session', async () => {
  const fixture = await createFixture(clients);
  await setAcls(clients, [acl('READ TOPIC', fixture.name)]);
  const full = { ...fetchBody(fixture, 1), sessionEpoch: 0 };
  const { sessionId } = await clients.alice.request(fetchApi, 17, full);
  // Longer than the request timeout, so a poll that is not woken fails the test.
  const next = { sessionId, sessionEpoch: 1, topics: [], minBytes: 1, maxWaitMs: 30_000 };
  const poll = send(clients.alice, 'Fetch', next);
  await cluster.clock.advance(100);
  await setAcls(clients, []);
  assert.equal(errorsOf(await poll), TOPIC_DENIED);
});

test('a revocation ends a fetch that waits for its quota', async () => {
  const fixture = await createFixture(clients);
  await setQuota(clients.admin, { user: 'alice' }, 'consumer_byte_rate', 1);
  await setAcls(clients, [acl('READ TOPIC', fixture.name)]);
  const body = { ...fetchBody(fixture, 0), minBytes: 1, maxWaitMs: 30_000 };
  assert.ok((await clients.alice.request(fetchApi, 17, body)).throttleTimeMs > 30_000);
  const poll = send(clients.alice, 'Fetch', body);
  await cluster.clock.advance(100);
  await setAcls(clients, []);
  assert.equal(errorsOf(await poll), TOPIC_DENIED);
});

test('a restarted node neither allows nor denies until it has the current ACLs', async () => {
  await cluster.close();
  await start(3);
  const produce = async (topic: string) => {
    const client = await KafkaConnection.open(addressOf('kafka', 3), 'anonymous');
    return send(client, 'Produce', produceBody(topic)).then(errorsOf, (error: unknown) => error);
  };
  const grant = (topic: string) =>
    setAcls(clients, [acl('WRITE TOPIC', topic, { principal: 'User:*' })]);
  await grant('old');
  await cluster.stop(3);
  await grant('new');
  cluster.cut(3);
  await cluster.start(3);
  await cluster.clock.advance(1_000);
  for (const topic of ['old', 'new']) assert.instance(await produce(topic), ConnectionLost);
  cluster.heal();
  await cluster.settle();
  assert.equal(await produce('old'), TOPIC_DENIED);
  assert.equal(await produce('new'), ['UNKNOWN_TOPIC_OR_PARTITION']);
});

test.run();
