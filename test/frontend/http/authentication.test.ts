/** Basic and Bearer authentication, which must behave alike on the fast path and in Fastify. */
import { test } from 'uvu';
import * as assert from 'uvu/assert';
import { EitherCluster } from '../../support/either-cluster.js';
import { setPassword } from '../../security/sasl/users.js';
import { IdentityProvider, TOKEN_RULES } from '../../support/identity-provider.js';
import { KafkaConnection } from '../../support/kafka-connection.js';
import { waitFor } from '../../support/wait-for.js';
import { RawClient } from './raw-client.js';

const CONNECTIONS_MAX = 60;
const PASSWORD = 'pä:ss';
const provider = new IdentityProvider();
const clients: RawClient[] = [];
let cluster: EitherCluster;
let admin: KafkaConnection;
/** Tokens that were refused because a stall outlasted them. */
let lateTokens = 0;

const basic = (user: string, password = PASSWORD) =>
  `Basic ${Buffer.from(`${user}:${password}`).toString('base64')}`;
const head = (line: string, value: string) =>
  `${line} HTTP/1.1\r\nHost: localhost\r\n${value && `Authorization: ${value}\r\n`}`;
const get = (path: string, authorization = '') => `${head(`GET ${path}`, authorization)}\r\n`;
const post = (authorization: string, body = 'x', length = body.length) =>
  `${head('POST /topics/events/records', authorization)}Content-Length: ${length}\r\n\r\n${body}`;
const stream = (authorization: string) =>
  get('/topics/events/partitions/0/stream?follow=true', authorization);

async function statusOf(client: RawClient, request: string): Promise<number | undefined> {
  client.write(request);
  return (await client.answer())?.status;
}

/** A probe moves the connection to Fastify. */
async function open(path = 'fast path'): Promise<RawClient> {
  const client = new RawClient(cluster.address('http').port);
  clients.push(client);
  if (path === 'Fastify') assert.is(await statusOf(client, get('/livez')), 200);
  return client;
}

async function followWithShortToken(path: string, lifetimeMs = 2_000): Promise<RawClient> {
  const client = await open(path);
  const expiryMs = Date.now() + lifetimeMs;
  const token = await provider.sign({ exp: expiryMs / 1_000 });
  const status = await statusOf(client, stream(`Bearer ${token}`));
  if (status === 200) return client;
  assert.ok(Date.now() >= expiryMs, `status ${status} for a valid token`);
  if (status === 401) lateTokens++;
  return followWithShortToken(path, 2 * lifetimeMs);
}

test.before(async () => {
  const listeners = [
    { name: 'kafka', protocol: 'kafka' },
    { name: 'http', protocol: 'http', sasl: ['PLAIN', 'OAUTHBEARER'] },
  ];
  const config = { listeners, oauth: { jwksUrl: await provider.listen(), ...TOKEN_RULES } };
  const settings = ['num.shards=1', `max.connections=${CONNECTIONS_MAX}`];
  cluster = await EitherCluster.start({ nodes: 1, config, settings });
  await cluster.createTopic('events', 1);
  admin = await KafkaConnection.open(cluster.address('kafka'), 'test');
  await setPassword(admin, 'alice', PASSWORD);
});
test.after.each(() => {
  for (const client of clients.splice(0)) client.close();
});
test.after(() => cluster.close());

for (const path of ['fast path', 'Fastify']) {
  test(`${path}: pipelined requests authenticate one by one and keep their order`, async () => {
    const client = await open(path);
    const bearer = `Bearer ${await provider.sign()}`;
    const headers = [
      bearer,
      basic('alice'),
      '',
      basic('alice', 'x'),
      'Bearer x',
      'Basic !',
      bearer,
    ];
    client.write(headers.map((header) => post(header)).join(''));
    const first = (await client.json())['offset'] as number;
    assert.is((await client.json())['offset'], first + 1);
    for (let i = 0; i < 4; i++) assert.is((await client.json())['code'], 'UNAUTHENTICATED');
    assert.is((await client.json())['offset'], first + 2);
  });

  test(`${path}: 401 precedes the body, which is then discarded`, async () => {
    const client = await open(path);
    const body = post(basic('alice'));
    client.write(post('Bearer x', '', body.length));
    const challenge = (await client.answer())?.headers.get('www-authenticate');
    assert.is(challenge, 'Bearer realm="lograft", error="invalid_token"');
    assert.is(await statusOf(client, body + post('')), 401);
  });

  test(`${path}: a password change invalidates a repeated header`, async () => {
    await setPassword(admin, 'bob', 'old');
    const client = await open(path);
    assert.is(await statusOf(client, post(basic('bob', 'old'))), 200);
    await setPassword(admin, 'bob', PASSWORD);
    assert.is(await statusOf(client, post(basic('bob', 'old'))), 401);
    assert.is(await statusOf(client, post(basic('bob'))), 200);
  });

  test(`${path}: a stream ends with its token or its user`, async () => {
    const follow = async (authorization: string) => {
      const client = await open(path);
      assert.is(await statusOf(client, stream(authorization)), 200);
      return client;
    };
    const [alice, bob] = [await follow(basic('alice')), await follow(basic('bob'))];
    const token = await followWithShortToken(path);
    await setPassword(admin, 'bob', null);
    await waitFor('both streams to end', () => bob.isEnded && token.isEnded);
    assert.not.ok(alice.isEnded);
  });
}

test('only the probes are open, also after a login on the fast path', async () => {
  const client = await open();
  assert.is(await statusOf(client, post(basic('alice'))), 200);
  for (const path of [
    '/topics',
    '/metrics',
    '/openapi.json',
    '/livez/../cluster',
    '/v3/clusters',
  ]) {
    assert.is(await statusOf(client, get(path)), 401, path);
  }
  assert.is(await statusOf(client, get('/readyz')), 200);
  client.write(get('/openapi.json', basic('alice')) + get('/metrics', basic('alice')));
  assert.equal((await client.json())['security'], [{ basic: [] }, { bearer: [] }]);
  const failures = RegExp(`authentications_total.*"failure".* ${8 + lateTokens}\n`);
  assert.match(String((await client.answer())?.body), failures);
});

test('unauthenticated connections make way for users, and close at their deadline', async () => {
  const idle: RawClient[] = [];
  const users: RawClient[] = [];
  for (const path of ['Fastify', 'fast path']) {
    for (let i = 0; i < CONNECTIONS_MAX + 5; i++) {
      const client = await open(path);
      assert.is(await statusOf(client, post('')), 401);
      idle.push(client);
    }
    const user = await open(path);
    assert.is(await statusOf(user, post(basic('alice'))), 200);
    users.push(user);
  }
  await waitFor('the deadline', () => idle.every(({ isEnded }) => isEnded), { timeoutMs: 20_000 });
  for (const user of users) assert.is(await statusOf(user, get('/topics', basic('alice'))), 200);
});

test.run();
