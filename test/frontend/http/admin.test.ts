/** The routes for connections, exchanges, users and ACLs, on a cluster with logins and ACLs. */
import { once } from 'node:events';
import { writeFileSync } from 'node:fs';
import { connect, type Socket } from 'node:net';
import { join } from 'node:path';
import kafkajs from 'kafkajs';
import { test } from 'uvu';
import * as assert from 'uvu/assert';
import type { ClientConnection, ConnectionPage } from '#src/service/admin/admin-types.js';
import { tempDir } from '../../support/temp-dir.js';
import { waitFor } from '../../support/wait-for.js';
import { amqpFixture, closeOf, take } from '../amqp/fixture.js';
import { responseChecker } from './response-schemas.js';

const passwordFile = join(tempDir(), 'password');
writeFileSync(passwordFile, 'secret', { mode: 0o600 });
const amqp = amqpFixture(test, {
  nodes: 2,
  settings: { 'num.shards': 2 },
  listeners: [
    { name: 'kafka', sasl: ['SCRAM-SHA-512'] },
    { name: 'http', sasl: ['PLAIN'] },
    { name: 'amqp', sasl: ['PLAIN'] },
    { name: 'amqpHttp', sasl: ['PLAIN'] },
    { name: 'nsq' },
  ],
  authorization: { enabled: true, superUsers: ['User:admin'] },
  initialUsers: ['admin', 'ops', 'nobody'].map((name) => ({ name, passwordFile })),
});
const ADMIN = { username: 'admin', password: 'secret' };
const MARKUP = '<b>../a&b=%ü</b>';
const CLUSTER = { resourceType: 'CLUSTER', resourceName: 'kafka-cluster' };
let mustFit: ReturnType<typeof responseChecker> | undefined;

const basic = (login: string) => `Basic ${Buffer.from(login).toString('base64')}`;
const query = (fields: Record<string, string>) => `?${new URLSearchParams(fields)}`;

/** `line` is a method and a path. Checks the response against the OpenAPI document. */
async function call(line: string, body?: unknown, login = 'admin:secret') {
  const [method = '', path = ''] = line.split(' ');
  const init = { method, headers: { authorization: basic(login) }, body: JSON.stringify(body) };
  const response = await fetch(amqp.cluster.urls[0] + path, init);
  const { status, headers } = response;
  const json = JSON.parse((await response.text()) || 'null');
  const [type = ''] = (headers.get('content-type') ?? '').split(';');
  if (json !== null) mustFit?.(method, path.replace(/\?.*/, ''), { status, type, json });
  return { status, json };
}

async function ok(...request: Parameters<typeof call>) {
  const { status, json } = await call(...request);
  assert.ok(status < 300, `${request[0]}: ${JSON.stringify(json)}`);
  return json;
}

async function refused(expected: string, ...request: Parameters<typeof call>) {
  const { status, json } = await call(...request);
  assert.match(`${status} ${json?.code} ${json?.detail}`, expected);
  return JSON.stringify(json);
}

function open(listener: string, nodeIndex: number): Socket {
  const { hostname, port } = new URL(`tcp://${amqp.cluster.brokersOf(listener)[nodeIndex]}`);
  return connect(Number(port), hostname)
    .on('error', () => {})
    .resume();
}

async function connection(search: string): Promise<ClientConnection> {
  const find = async () => (await ok(`GET /connections${query({ search })}`)).items[0];
  await waitFor(search, async () => (await find()) !== undefined);
  return find();
}

test.before(async () => {
  mustFit = responseChecker(await ok('GET /openapi.json'));
});

test('a user without permissions is denied, and sees no exchange', async () => {
  const binding = { source: 'amq.topic', destinationType: 'exchange', destination: 'amq.direct' };
  for (const [line, body] of [
    ...['security', 'users', 'acls', 'connections'].map((path) => [`GET /${path}`] as const),
    ['DELETE /connections/a'],
    ['POST /users', { name: 'a', password: 'b' }],
    ['POST /users/password', { name: 'nobody', password: 'b' }],
    ['POST /users/secret-key', { name: 'nobody', generateSecretKey: true }],
    ['DELETE /users/secret-key?name=ops'],
    ['DELETE /users?name=ops'],
    ['POST /acls', { rules: [{ principal: 'User:nobody', ...CLUSTER, operations: ['ALL'] }] }],
    ['DELETE /acls'],
    ['GET /exchanges?vhost=absent'],
    ['POST /exchanges', { name: 'a', type: 'topic' }],
    ['DELETE /exchanges?name=a'],
    ['GET /bindings?exchange=amq.topic'],
    ['POST /bindings', binding],
    ['POST /bindings/delete', binding],
  ] as const) {
    await refused('403 ', line, body, 'nobody:secret');
    await refused('401 ', line, body, 'nobody:wrong');
  }
  assert.is((await ok('GET /exchanges', undefined, 'nobody:secret')).total, 0);
});

test('exchanges and bindings route messages, whatever their names', async () => {
  const channel = await amqp.channel(1, ADMIN);
  await channel.assertQueue('a:b');
  const binding = { source: MARKUP, destinationType: 'queue', destination: 'a:b' };
  const byHeader = { ...binding, arguments: { region: 'eu' } };
  await ok('POST /exchanges', { name: MARKUP, type: 'headers' });
  await refused('400 INVALID_REQUEST inequivalent', 'POST /exchanges', {
    name: MARKUP,
    type: 'topic',
  });
  await refused('400 ', 'POST /exchanges', { name: 'a', type: 'nope' });
  await refused('400 ', 'POST /exchanges', { name: 'a'.repeat(256), type: 'topic' });
  await refused('404 ', 'POST /bindings', { ...binding, destination: 'absent' });
  await refused('404 ', 'GET /exchanges?vhost=absent');
  await ok('POST /bindings', byHeader);
  await ok('POST /bindings', {
    source: 'amq.topic',
    destinationType: 'exchange',
    destination: MARKUP,
  });
  channel.publish(MARKUP, '', Buffer.from('a'), { headers: { region: 'eu' } });
  assert.is(String((await take(channel, 'a:b', 1))[0]?.content), 'a');

  const { total, items } = await ok('GET /exchanges?search=<B>');
  assert.equal([total, items[0].name, items[0].bindingCount], [1, MARKUP, 1]);
  assert.is((await ok('GET /exchanges?offset=5&limit=9')).items.length, 2);
  const from = `GET /bindings${query({ exchange: MARKUP })}`;
  assert.match((await ok(from)).items[0].topic, /^a-b-\w{12}$/);
  assert.is((await ok(`${from}&direction=to`)).items[0].source, 'amq.topic');
  assert.is((await ok('GET /bindings?exchange=')).items[0].routingKey, 'a:b');

  await ok('POST /bindings/delete', byHeader);
  assert.is((await ok(from)).total, 0);
  await ok(`DELETE /exchanges${query({ name: MARKUP })}`);
  await refused('404 ', from);
});

test('connections of each protocol show their user and name, and can be closed', async () => {
  const brokers = amqp.cluster.brokers.slice(1);
  const sasl = { mechanism: 'scram-sha-512', ...ADMIN } as const;
  const logLevel = kafkajs.logLevel.NOTHING;
  const kafka = new kafkajs.Kafka({ brokers, sasl, logLevel, clientId: 'billing' }).admin();
  await kafka.connect();
  const rabbit = await amqp.connect(1, ADMIN, { clientProperties: { connection_name: MARKUP } });
  const http = open('http', 1);
  http.write(
    `GET /topics HTTP/1.1\r\nhost: localhost\r\nauthorization: ${basic('ops:secret')}\r\n\r\n`,
  );
  const found = await Promise.all(['billing', MARKUP, 'User:ops'].map(connection));
  assert.equal(
    found.map((it) => [it.protocol, it.nodeId, it.principal, it.clientName]),
    [
      ['kafka', 2, 'User:admin', 'billing'],
      ['amqp', 2, 'User:admin', MARKUP],
      ['http', 2, 'User:ops', null],
    ],
  );
  const headers = { authorization: basic('admin:secret') };
  const url = `http://${amqp.cluster.brokersOf('amqpHttp')[0]}/api/connections?columns=protocol`;
  assert.equal(await (await fetch(url, { headers })).json(), [{ protocol: 'AMQP 0-9-1' }]);

  const closed = Promise.all([closeOf(rabbit), once(http, 'close')]);
  for (const { id } of found) await ok(`DELETE /connections/${id}`);
  assert.is((await closed)[0].code, 320);
  await refused('404 ', `DELETE /connections/${found[0]?.id}`);
  await kafka.disconnect();
});

test('pages list each connection of all nodes and shards once', async () => {
  const sockets = Array.from({ length: 23 }, (_, i) => open('nsq', i % 2));
  const page = (more: string): Promise<ConnectionPage> =>
    ok(`GET /connections?protocol=nsq${more}`);
  await waitFor('the connections', async () => (await page('')).total === sockets.length);
  const peers: string[] = [];
  for (let after: string | null = ''; after !== null; ) {
    const { items, next, counts } = await page(`&limit=5&after=${after}`);
    assert.ok(items.length <= 5 && counts['http'] !== undefined);
    peers.push(...items.map(({ peer }) => peer));
    after = next;
  }
  assert.equal(peers.sort(), sockets.map((it) => `127.0.0.1:${it.localPort}`).sort());
  assert.is((await page('&node=2')).total, 11);
  await refused('400 ', 'GET /connections?limit=501');
  for (const socket of sockets) socket.destroy();
});

test('a user is created, gets a new password and is deleted', async () => {
  const name = MARKUP;
  const status = async (password: string) =>
    (await call('GET /topics', undefined, `${name}:${password}`)).status;
  await ok('POST /users', { name, password: 'één', mechanisms: ['SCRAM-SHA-512'] });
  assert.is(await status('één'), 200);
  await refused('409 DUPLICATE_RESOURCE', 'POST /users', { name, password: 'x' });
  await ok('POST /users/password', { name, password: 'two' });
  assert.equal([await status('één'), await status('two')], [401, 200]);
  const credentials = [{ mechanism: 'SCRAM-SHA-512', iterations: 4096 }];
  assert.equal((await ok('GET /users?search=b>')).items, [
    { name, credentials, hasSecretKey: false, isSuperUser: false },
  ]);
  await ok(`DELETE /users${query({ name })}`);
  assert.is(await status('two'), 401);
  await refused('404 ', 'POST /users/password', { name, password: 'x' });
  await refused('409 WOULD_LOCK_OUT', 'DELETE /users?name=admin');
});

test('a secret key is shown only when it is generated', async () => {
  const name = 'keyed';
  const listed = async () => (await ok('GET /users?search=keyed')).items;
  const keyOnly = { name, credentials: [], hasSecretKey: true, isSuperUser: false };
  assert.equal(await ok('POST /users', { name, secretKey: 'hunter2' }), keyOnly);
  await refused('401 ', 'GET /topics', undefined, 'keyed:hunter2');
  const generated = await ok('POST /users/secret-key', { name, generateSecretKey: true });
  assert.match(generated.secretKey, /^[0-9a-f]{40}$/);
  assert.equal(await listed(), [keyOnly]);
  assert.ok((await ok('POST /users/password', { name, password: 'pw' })).hasSecretKey);
  await ok('DELETE /users/secret-key?name=keyed');
  await ok('GET /topics', undefined, 'keyed:pw');
  await refused('404 ', 'DELETE /users/secret-key?name=keyed');
  await refused('400 ', 'POST /users/secret-key', { name });
  await ok('DELETE /users?name=keyed');
  for (const password of [undefined, 'pw']) {
    assert.ok((await ok('POST /users', { name, password, generateSecretKey: true })).secretKey);
    await ok('DELETE /users?name=keyed');
    assert.equal(await listed(), []);
  }
  await refused('404 ', 'POST /users/secret-key', { name, secretKey: 'k' });
});

test('an invalid user is refused without quoting the password', async () => {
  for (const body of [
    'hunter2',
    { name: 'a', password: 'hunter2'.repeat(200) },
    { name: 'a', password: 'hunter2\0' },
    { name: 'a', password: '' },
    { name: 'a' },
    { name: 'a', secretKey: 'hunter2\0' },
    { name: 'a', password: 'b', secretKey: 'hunter2'.repeat(74) },
    { name: 'a', secretKey: 'hunter2', generateSecretKey: true },
    { name: 'a', secretKey: 'hunter2', iterations: 4096 },
    { name: 'User:a', password: 'hunter2' },
    { name: '\ud800', password: 'hunter2' },
    { name: 'a'.repeat(513), password: 'hunter2' },
    { name: 'a', password: 'hunter2', iterations: 1e9 },
  ]) {
    assert.not.match(await refused('400 ', 'POST /users', body), 'hunter2');
  }
});

test('roles expand to ACLs, which are filtered and deleted', async () => {
  const rule = { principal: 'User:nobody', resourceType: 'TOPIC', resourceName: 'orders-' };
  const rules = [{ ...rule, patternType: 'PREFIXED', roles: ['producer', 'consumer'] }];
  const { items } = await ok('POST /acls', { rules });
  assert.equal(
    items.map(({ operation }: { operation: string }) => operation),
    ['WRITE', 'DESCRIBE', 'CREATE', 'READ'],
  );
  await ok('POST /topics', { name: 'orders-eu' }, 'nobody:secret');
  assert.is((await ok('GET /acls?resourceName=orders-eu')).total, 4);
  assert.is((await ok('GET /acls?principal=User:ops')).total, 0);
  await ok(`DELETE /acls${query(items[2])}`);
  await refused('404 ', `DELETE /acls${query(items[2])}`);
  await refused('403 ', 'POST /topics', { name: 'orders-us' }, 'nobody:secret');
  for (const invalid of [
    { resourceName: 'orders-*' },
    { principal: 'nobody' },
    { host: 'example.org' },
    { operations: ['IDEMPOTENT_WRITE'] },
    { operations: [] },
  ]) {
    await refused('400 ', 'POST /acls', { rules: [{ ...rule, operations: ['READ'], ...invalid }] });
  }
});

test('a change of ACLs that locks the caller out must be forced', async () => {
  const rule = { principal: 'User:ops', ...CLUSTER, operations: ['ALTER'] };
  const remove = `DELETE /acls${query((await ok('POST /acls', { rules: [rule] })).items[0])}`;
  const denial = { rules: [{ ...rule, principal: 'User:*', permissionType: 'DENY' }] };
  await refused('409 WOULD_LOCK_OUT', 'POST /acls', denial, 'ops:secret');
  await refused('409 WOULD_LOCK_OUT', remove, undefined, 'ops:secret');
  const { mayAlter, openListeners } = await ok('GET /security', undefined, 'ops:secret');
  assert.equal([mayAlter, openListeners], [true, ['nsq']]);
  await ok(`${remove}&force=true`, undefined, 'ops:secret');
  await refused('403 ', 'GET /acls', undefined, 'ops:secret');
});

test('a listing of connections names the node that does not respond', async () => {
  amqp.cluster.kill(2);
  const { items, missingNodes }: ConnectionPage = await ok('GET /connections');
  assert.equal(missingNodes, [2]);
  assert.equal(new Set(items.map(({ nodeId }) => nodeId)), new Set([1]));
  await refused('503 TIMED_OUT', 'DELETE /connections/unknown');
});

test.run();
