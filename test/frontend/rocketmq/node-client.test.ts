/** ali-ons, a Node client of RocketMQ, on a listener with signatures and ACLs. */
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { Worker } from 'node:worker_threads';
import { test } from 'uvu';
import * as assert from 'uvu/assert';
import { REQUEST, RESPONSE } from '#src/frontend/rocketmq/codec/codes.js';
import type { AclBinding } from '#src/security/acl/acl-binding.js';
import { startCluster, type TestCluster } from '#src/testing/start-cluster.js';
import { setAcl, withConnection } from '../../support/security-admin.js';
import { tempDir } from '../../support/temp-dir.js';
import { waitFor } from '../../support/wait-for.js';
import { RawClient } from './raw-client.js';
import { brokerOffsetOf } from './wire.js';

const secret = 'a long password';
let cluster: TestCluster;
let address: string;

test.before(async () => {
  const passwordFile = join(tempDir(), 'password');
  writeFileSync(passwordFile, secret, { mode: 0o600 });
  cluster = await startCluster({
    nodes: 1,
    listeners: [{ name: 'kafka' }, { name: 'rocketmq', sasl: ['PLAIN'] }],
    authorization: { enabled: true, superUsers: ['User:admin', 'User:ANONYMOUS'] },
    initialUsers: ['admin', 'reader', 'nobody'].map((name) => ({ name, passwordFile })),
  });
  address = cluster.brokersOf('rocketmq')[0] as string;
  await allowRead('TOPIC', 'orders');
  await allowRead('GROUP', 'billing');
});
test.after(() => cluster?.close());

async function allowRead(resourceType: 'TOPIC' | 'GROUP', resourceName: string): Promise<void> {
  const binding: AclBinding = {
    ...{ resourceType, resourceName, patternType: 'LITERAL', principal: 'User:reader' },
    ...{ host: '*', operation: 'READ', permissionType: 'ALLOW' },
  };
  await withConnection(cluster.brokers[0] as string, (kafka) => setAcl(kafka, binding, true));
}

test('a consumer gets its tags, and a failed message again', async () => {
  const admin = new RawClient(address, { user: 'admin', secret });
  await admin.must(REQUEST.UPDATE_TOPIC, { topic: 'orders', readQueueNums: 2, writeQueueNums: 2 });
  await admin.close();
  const body = 'x'.repeat(10_000);
  const workerData = { address, secret, body };
  const worker = new Worker(new URL('./ons-worker.js', import.meta.url), { workerData });
  const seen: string[] = [];
  worker.on('message', (delivery) => seen.push(delivery));
  try {
    const isRetried = () => cluster.clock.advance(seen.length * 500).then(() => seen.length > 1);
    await waitFor('the retry', isRetried, { timeoutMs: 40_000 });
    assert.equal(seen, [`0 ${body}`, `1 ${body}`]);
  } finally {
    await worker.terminate();
  }
});

test('every request needs a valid signature, and those about data a permission', async () => {
  const admin = new RawClient(address, { user: 'admin', secret });
  const unsigned = new RawClient(address);
  const wrong = new RawClient(address, { user: 'admin', secret: 'another' });
  const nobody = new RawClient(address, { user: 'nobody', secret });
  const reader = new RawClient(address, { user: 'reader', secret });
  const offset = brokerOffsetOf(await admin.send('private', 'x'));
  const fields = {
    ...{ topic: 'private', consumerGroup: 'g', group: 'g', groupName: 'g', producerGroup: 'g' },
    ...{ queueId: 0, queueOffset: 0, maxMsgNums: 1, commitOffset: 0, offset, timestamp: 0 },
    ...{ key: 'k', maxNum: 1, beginTimestamp: 0, endTimestamp: 1, cleanOffset: 'true' },
    ...{ readQueueNums: 9, writeQueueNums: 9, commitOrRollback: 8, commitLogOffset: 1 },
  };
  const body = {
    ...{ clientID: 'c', clientId: 'c', groupName: 'g', consumerGroup: 'g' },
    ...{ consumerDataSet: [{ groupName: 'g' }], mqSet: [{ topic: 'private', queueId: 0 }] },
  };
  const undenied: string[] = [];
  for (const [name, code] of Object.entries(REQUEST)) {
    assert.is((await unsigned.call(code, fields, body)).code, RESPONSE.NO_PERMISSION);
    const response = await nobody.call(code, fields, body);
    if (response.code !== RESPONSE.NO_PERMISSION) undenied.push(name);
    assert.not.match(response.body.toString(), 'private');
  }
  assert.equal(undenied, [
    ...['ALL_TOPIC_CONFIGS', 'RUNTIME_INFO', 'UNREGISTER', 'CHECK_FILTER', 'PUT_KV', 'GET_KV'],
    ...['DELETE_KV', 'CLUSTER_INFO', 'ALL_GROUP_CONFIGS', 'ALL_TOPICS', 'CLUSTER_TOPICS'],
    ...['GROUPS_OF_TOPIC', 'SYSTEM_TOPICS', 'REPLY', 'REPLY_V2'],
  ]);
  assert.is((await wrong.call(REQUEST.CLUSTER_INFO)).code, RESPONSE.NO_PERMISSION);
  const fallback = await wrong.call(REQUEST.ROUTE, { topic: 'TBW102' });
  const [{ brokerAddrs }] = JSON.parse(fallback.body.toString()).brokerDatas;
  assert.equal(Object.keys(brokerAddrs), ['0']);
  // A group's permission does not lead to other topics.
  const denials = [
    await reader.call(REQUEST.SEND_BACK, { group: 'billing', offset }),
    await reader.call(
      REQUEST.SEND_V2,
      reader.sendFields('%RETRY%billing', { RETRY_TOPIC: 'private' }),
    ),
    await reader.call(REQUEST.SEND_V2, reader.sendFields('%RETRY%g')),
  ];
  assert.equal(new Set(denials.map(({ code }) => code)), new Set([RESPONSE.NO_PERMISSION]));
  await Promise.all([admin, unsigned, wrong, nobody, reader].map((client) => client.close()));
});

test.run();
