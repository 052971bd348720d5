/** Imports definitions.json, an export of RabbitMQ 4.2, into a cluster with logins and ACLs. */
import { readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { test } from 'uvu';
import * as assert from 'uvu/assert';
import type { ImportReport } from '#src/service/definitions/report.js';
import { LOGRAFT } from '../../../support/cluster.js';
import { runCommand } from '../../../support/command.js';
import { tempDir } from '../../../support/temp-dir.js';
import { amqpFixture, closeOf, refusal, take } from '../fixture.js';
import { managementApi } from './api.js';

const FILE = fileURLToPath(
  new URL('../../../../../test/frontend/amqp/http/definitions.json', import.meta.url),
);
const definitions = JSON.parse(readFileSync(FILE, 'utf8'));
const passwordFile = join(tempDir(), 'password');
writeFileSync(passwordFile, 'secret', { mode: 0o600 });
const amqp = amqpFixture(test, {
  nodes: 1,
  listeners: [
    { name: 'kafka' },
    { name: 'http' },
    { name: 'amqp', sasl: ['PLAIN'] },
    { name: 'amqpHttp', sasl: ['PLAIN'] },
  ],
  authorization: { enabled: true, superUsers: ['User:ANONYMOUS', 'User:admin', 'User:root'] },
  initialUsers: [{ name: 'admin', passwordFile }],
});
const admin = managementApi(amqp, 'admin:secret');
const CHECKOUT = { username: 'checkout', password: 'sécret', vhost: 'shop' };

async function importJson(document: unknown, query = ''): Promise<ImportReport> {
  const request = { method: 'POST', body: JSON.stringify(document) };
  const response = await fetch(`${amqp.cluster.urls[0]}/import/rabbitmq${query}`, request);
  return (await response.json()) as ImportReport;
}

test('a dry run predicts the import, which names its losses and can be repeated', async () => {
  const predicted = await importJson(definitions, '?dryRun=true');
  assert.equal(await admin.get('/vhosts?columns=name'), [{ name: '/' }]);
  const args = ['import', 'rabbitmq', FILE, '--format=json', `--url=${amqp.cluster.urls[0]}`];
  const result = await runCommand(process.execPath, [LOGRAFT, ...args]);
  assert.is(result.status, 0, result.stderr + result.stdout);
  const { items }: ImportReport = JSON.parse(result.stdout);
  assert.equal(items, predicted.items);
  const losses = items.filter(({ notes }) => notes.length > 0);
  assert.equal(losses.map(({ section, name, status }) => `${section} ${name} ${status}`).sort(), [
    'exchanges nearby skipped',
    'parameters cap skipped',
    'parameters limits skipped',
    'permissions guest skipped',
    'permissions guest skipped',
    'permissions ops created',
    'policies expiry created',
    'topic_permissions ops skipped',
    'users guest skipped',
    'users ops created',
    'users scanner skipped',
  ]);
  const repeated = (await importJson(definitions)).items.map(({ status }) => status);
  assert.equal(new Set(repeated), new Set(['unchanged', 'skipped']));
});

test('an imported user publishes through imported bindings and policies', async () => {
  const channel = await amqp.channel(0, CHECKOUT);
  channel.publish('orders', 'new.book', Buffer.from('a'), { headers: { region: 'eu' } });
  await channel.waitForConfirms();
  assert.is(String((await take(channel, 'orders.eu', 1))[0]?.content), 'a');
  await channel.assertQueue('orders.later');
  await amqp.cluster.clock.advance(7_000);
  const reader = await amqp.channel(0, { ...CHECKOUT, username: 'admin', password: 'secret' });
  assert.is(String((await take(reader, 'expired', 1))[0]?.content), 'a');
  assert.is((await refusal(channel.get('expired'))).code, 403);
});

test('the management API applies logins and imported permissions', async () => {
  assert.is(await managementApi(amqp, 'checkout:wrong').status('GET /whoami'), 401);
  assert.is(await managementApi(amqp).status('GET /health/checks/alarms'), 401);
  const ops = managementApi(amqp, 'ops:ops-secret');
  assert.equal(await ops.get('/whoami'), { name: 'ops', tags: ['management'] });
  assert.equal(await ops.get('/queues?columns=name'), [
    { name: 'invoices' },
    { name: 'Rechnung:übersicht' },
  ]);
  assert.is((await ops.get('/overview')).object_totals.queues, 2);
  const denied = [
    'GET /queues/shop',
    'GET /queues/none',
    'GET /nodes',
    'GET /connections',
    'DELETE /connections/a',
    'PUT /vhosts/a',
    'POST /definitions',
  ];
  for (const line of denied) assert.is(await ops.status(line), 403, line);
  const channel = await amqp.channel(0, {
    username: 'ops',
    password: 'ops-secret',
    vhost: 'billing/eu',
  });
  channel.publish('amq.topic', 'other', Buffer.from('a'));
  assert.is((await closeOf(channel)).code, 403);
});

test('an import creates no super user, and grants nothing to everyone', async () => {
  const { items } = await importJson({
    vhosts: [],
    users: [{ name: 'root', password: 'a' }],
    permissions: [{ user: '*', vhost: 'shop', configure: '', write: '', read: '.*' }],
  });
  assert.equal(
    items.map(({ status }) => status),
    ['skipped', 'skipped'],
  );
});

test('an exported vhost imports into another one', async () => {
  const exported = await admin.get('/definitions/shop');
  assert.ok((await importJson(exported, '?vhost=copy')).isComplete);
  assert.equal(await admin.get('/definitions/copy'), { ...exported, original_vhost_name: 'copy' });
  assert.is(await admin.status('POST /definitions', await admin.get('/definitions')), 204);
});

test('a policy without supported settings still overrides a lower one', async () => {
  const policies = [
    { name: 'ttl', pattern: '', definition: { 'message-ttl': 1 } },
    { name: 'ha', pattern: '^invoices', priority: 1, definition: { 'ha-mode': 'all' } },
  ];
  await importJson({ policies });
  assert.is((await admin.get('/queues/%2F/invoices')).policy, 'ha');
});

test('a malformed document changes nothing, and a conflict is named', async () => {
  const reasonFor = async (queues: unknown) =>
    (await admin.call('POST /definitions', { queues })).json.reason;
  assert.is(await reasonFor([{ name: 'a' }, { name: 1 }]), 'queues[1]: "name" must be a string');
  assert.is(await admin.status('GET /queues/%2F/a'), 404);
  assert.match(
    await reasonFor([{ name: 'invoices', durable: false }]),
    "inequivalent arg 'durable'",
  );
});

test.run();
