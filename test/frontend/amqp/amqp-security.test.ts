/** Logins, TLS, ACLs and quotas over AMQP. */
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { credentials } from 'amqplib';
import { test } from 'uvu';
import * as assert from 'uvu/assert';
import { HANDLERS } from '#src/frontend/amqp/handlers.js';
import { PROTOCOL_HEADER } from '#src/protocol/amqp/frames.js';
import { METHODS, type MethodName } from '#src/protocol/amqp/methods.js';
import { type TestPki, writeCertificates } from '../../support/certificates.js';
import { IdentityProvider, TOKEN_RULES } from '../../support/identity-provider.js';
import type { KafkaConnection } from '../../support/kafka-connection.js';
import { setQuota, setUser, withConnection } from '../../support/security-admin.js';
import { tempDir } from '../../support/temp-dir.js';
import { amqpFixture, closeOf, refusal, take } from './fixture.js';
import { handshake, method, publish, RawClient } from './raw-client.js';

const password = 'a long password';
const ALICE = { username: 'alice', password };
const provider = new IdentityProvider();
let pki: TestPki;

const amqp = amqpFixture(test, async () => {
  const directory = tempDir();
  const passwordFile = join(directory, 'password');
  writeFileSync(passwordFile, password, { mode: 0o600 });
  pki = await writeCertificates(directory, [1]);
  return {
    nodes: 1,
    listeners: [
      { name: 'kafka' },
      { name: 'amqp', sasl: ['PLAIN', 'OAUTHBEARER'] },
      { name: 'mutual', protocol: 'amqp', tls: true, clientAuth: 'required' },
    ],
    tls: { ...pki.tls, clientCa: pki.caFile, principal: 'cn' },
    oauth: { jwksUrl: await provider.listen(), ...TOKEN_RULES },
    authorization: { enabled: true, superUsers: ['User:alice', 'User:ANONYMOUS'] },
    initialUsers: ['alice', 'bob', 'carol'].map((name) => ({ name, passwordFile })),
  };
});

async function administer(change: (connection: KafkaConnection) => Promise<string>) {
  assert.is(await withConnection(amqp.cluster.brokers[0] as string, change), 'NONE');
  await amqp.cluster.clock.advance(100);
}

/** These touch only the channel, or what an authorized method has given it. */
const NEEDS_NO_PERMISSION = [
  ...['channel.open', 'channel.close-ok', 'channel.flow', 'access.request', 'confirm.select'],
  ...['tx.select', 'tx.commit', 'tx.rollback', 'basic.qos', 'basic.cancel', 'basic.cancel-ok'],
  ...['basic.ack', 'basic.nack', 'basic.reject', 'basic.recover', 'basic.recover-async'],
];

test('every other method needs a permission, whether or not its target exists', async () => {
  const owner = await amqp.channel(0, ALICE);
  await owner.assertQueue('private');
  await owner.assertExchange('private', 'direct');
  await owner.bindQueue('private', 'private', 'private');
  const attempts = new Map([['default exchange', publish({ routingKey: 'private' })]]);
  for (const name of Object.keys(HANDLERS) as MethodName[]) {
    if (NEEDS_NO_PERMISSION.includes(name)) continue;
    for (const it of ['private', 'missing']) {
      const names = { queue: it, exchange: it, source: it, destination: it, routingKey: it };
      const args = { ...names, type: 'direct', durable: true };
      attempts.set(`${name} ${it}`, name === 'basic.publish' ? publish(args) : method(name, args));
      if (!('passive' in METHODS[name][2])) continue;
      attempts.set(`passive ${name} ${it}`, method(name, { ...args, passive: true }));
    }
  }
  for (const [what, frames] of attempts) {
    const client = await RawClient.open(amqp.url(), `bob:${password}`);
    const reply = await client.send(frames, method('connection.close')).next();
    assert.match(reply, 'channel.close 403', `${what}: ${reply}`);
  }
  assert.is((await owner.checkQueue('private')).messageCount, 0);
});

test('no method works before the login', async () => {
  for (const name of Object.keys(METHODS) as MethodName[]) {
    if (name === 'connection.close') continue;
    const client = new RawClient(amqp.url()).send(PROTOCOL_HEADER, method(name));
    assert.is(await client.next(), 'connection.start');
    assert.match(await client.next(), /^connection.close 50[34]/, name);
    client.socket.destroy();
  }
});

test('a listener with SASL takes passwords, and no guest', async () => {
  await amqp.connect(0, {}, { credentials: credentials.amqplain('alice', password) });
  assert.is((await refusal(amqp.connect())).code, 403);
  assert.is((await refusal(amqp.connect(0, { ...ALICE, password: 'wrong' }))).code, 403);
  for (const mechanism of ['EXTERNAL', 'ANONYMOUS']) {
    const client = new RawClient(amqp.url());
    client.send(PROTOCOL_HEADER, method('connection.start-ok', { mechanism }));
    assert.match(await client.until(/close|tune/), 'connection.close 503');
  }
});

test('EXTERNAL logs in as the subject of the certificate', async () => {
  const channelOf = async (name: string) => {
    const tls = {
      ...(await pki.issue(name)),
      ca: pki.ca.cert,
      credentials: credentials.external(),
    };
    const connection = await amqp.connect(0, { protocol: 'amqps', listener: 'mutual' }, tls);
    return (await connection.createChannel()).on('error', () => undefined);
  };
  const alice = await channelOf('alice');
  await alice.assertQueue('secure');
  alice.sendToQueue('secure', Buffer.alloc(300_000), { userId: 'alice' });
  assert.is((await take(alice, 'secure', 1))[0]?.content.length, 300_000);
  assert.is((await refusal((await channelOf('bob')).checkQueue('secure'))).code, 403);
});

test('time ends a pending login and a token, unless the token is replaced', async () => {
  const { clock } = amqp.cluster;
  const token = await provider.sign({ exp: clock.now() / 1_000 + 20 });
  const connect = () => amqp.connect(0, { username: '', password: token });
  const [expiring, renewed] = [await connect(), await connect()];
  const pending = new RawClient(amqp.url()).send(PROTOCOL_HEADER);
  await pending.next();
  await renewed.updateSecret(Buffer.from(await provider.sign()), 'renewal');
  const [{ text }] = await Promise.all([closeOf(expiring), clock.advance(21_000)]);
  assert.is(text, 'CONNECTION_FORCED - credential expired');
  assert.is(await pending.next(), 'end');
  await renewed.createChannel();

  const client = await RawClient.open(amqp.url(), `:${await provider.sign()}`);
  const secret = Buffer.from(await provider.sign({ sub: 'alice' }));
  assert.match(
    await client.send(method('connection.update-secret', { secret })).next(),
    /530 .* another user/,
  );
});

test('a user is held to max_connections, and disconnected when deleted', async () => {
  const carol = `carol:${password}`;
  await administer((admin) => setQuota(admin, { user: 'carol' }, 'max_connections', 1));
  const first = await RawClient.open(amqp.url(), carol);
  const second = new RawClient(amqp.url()).send(...handshake(carol));
  assert.match(await second.until(/close|open-ok/), /530 .* connection limit/);
  await administer((admin) => setUser(admin, 'carol', false));
  assert.match(await first.next(), "320 CONNECTION_FORCED - user 'carol' is deleted");
});

test('a publisher above its quota waits', async () => {
  const limit = (rate: number | null) =>
    administer((admin) => setQuota(admin, { user: 'alice' }, 'producer_byte_rate', rate));
  const [sender, observer] = [await amqp.channel(0, ALICE), await amqp.channel(0, ALICE)];
  await sender.assertQueue('limited');
  await limit(100);
  sender.sendToQueue('limited', Buffer.alloc(100_000));
  await sender.waitForConfirms();
  sender.sendToQueue('limited', Buffer.alloc(1));
  await amqp.cluster.clock.advance(1_000);
  assert.is((await observer.checkQueue('limited')).messageCount, 1);
  await limit(null);
  await sender.waitForConfirms();
  assert.is((await observer.checkQueue('limited')).messageCount, 2);
});

test.run();
