/** Logins, TLS, ACLs and quotas over MQTT. */
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { test } from 'uvu';
import * as assert from 'uvu/assert';
import { acl } from '../../support/acl.js';
import { type TestPki, writeCertificates } from '../../support/certificates.js';
import { IdentityProvider, TOKEN_RULES } from '../../support/identity-provider.js';
import type { KafkaConnection } from '../../support/kafka-connection.js';
import { setAcl, setQuota, setUser, withConnection } from '../../support/security-admin.js';
import { tempDir } from '../../support/temp-dir.js';
import { mqttFixture } from './fixture.js';
import { type ConnectOptions, PERSISTENT, publishPacket } from './raw-client.js';

const password = Buffer.from('a long password');
const provider = new IdentityProvider();
let pki: TestPki;

const mqtt = mqttFixture(test, async () => {
  const directory = tempDir();
  const passwordFile = join(directory, 'password');
  writeFileSync(passwordFile, password, { mode: 0o600 });
  pki = await writeCertificates(directory, [1]);
  return {
    nodes: 1,
    listeners: [
      { name: 'kafka' },
      { name: 'mqtt', sasl: ['PLAIN', 'OAUTHBEARER'] },
      { name: 'mutual', protocol: 'mqtt', tls: true, clientAuth: 'required' },
    ],
    tls: { ...pki.tls, clientCa: pki.caFile, principal: 'cn' },
    oauth: { jwksUrl: await provider.listen(), ...TOKEN_RULES },
    authorization: { enabled: true, superUsers: ['User:alice', 'User:ANONYMOUS'] },
    initialUsers: ['alice', 'bob', 'carol'].map((name) => ({ name, passwordFile })),
  };
});

const as = (username: string, options: ConnectOptions = {}) =>
  mqtt.raw(0, { username, password, ...options });

async function administer(change: (connection: KafkaConnection) => Promise<string>) {
  assert.is(await withConnection(mqtt.cluster.brokers[0] as string, change), 'NONE');
  await mqtt.cluster.clock.advance(100);
}

test('a listener with SASL takes a password, or a token until it expires', async () => {
  const wrong = { password: Buffer.from('wrong') };
  assert.is((await as('alice')).connack?.reasonCode, 0);
  assert.is((await mqtt.raw()).connack?.reasonCode, 0x86);
  assert.is((await as('alice', { ...wrong, protocolVersion: 4 })).connack?.returnCode, 4);
  const { clock } = mqtt.cluster;
  const token = await provider.sign({ exp: clock.now() / 1_000 + 5 });
  const client = await as('ignored', { password: Buffer.from(token) });
  assert.is(client.connack?.reasonCode, 0);
  await clock.advance(6_000);
  assert.is(await client.closure(), 0x87);
});

test('ACLs cover subtrees of topic names, queues, wills and sessions', async () => {
  const changes = { principal: 'User:bob', patternType: 'PREFIXED' } as const;
  await administer((admin) => setAcl(admin, acl('ALL TOPIC', 'pubsub/bob/', changes), true));
  const alice = await as('alice', { clientId: 'alice', ...PERSISTENT });
  const bob = await as('bob');
  assert.is(await bob.publish('bob/a', ''), 0);
  for (const name of ['secret', '$queue/secret']) {
    assert.is(await bob.publish(name, ''), 0x87, name);
    assert.is(
      (await bob.send(publishPacket(name, '', { qos: 2 })).next('pubrec')).reasonCode,
      0x87,
    );
    assert.is(await bob.subscribe(name), 0x87, name);
  }
  assert.is(await bob.subscribe('$share/g/#'), 0x87);
  await alice.publish('secret', 'retained', { retain: true });
  assert.is(await bob.subscribe('#'), 1);
  for (const name of ['secret', 'bob/b']) await alice.publish(name, name);
  assert.equal(await bob.texts(1), ['bob/b']);

  const will = { topic: 'secret', payload: Buffer.alloc(0) };
  assert.is((await as('bob', { will })).connack?.reasonCode, 0x87);
  assert.is((await as('bob', { clientId: 'alice' })).connack?.reasonCode, 0x87);
  await alice.ping();
  // MQTT 3.1.1 has no negative acknowledgement.
  await (await as('bob', { protocolVersion: 4 })).send(publishPacket('secret', '')).next('end');
});

test('a client certificate names the principal, also over wss', async () => {
  const open = async (scheme: string, name: string) => {
    const tls = { ...(await pki.issue(name)), ca: pki.ca.cert, protocolVersion: 5 } as const;
    return (await mqtt.library(`${scheme}://${mqtt.address(0, 'mutual')}`, tls)).client;
  };
  await (await open('wss', 'alice')).publishAsync('secret', '', { qos: 1 });
  const denied = (await open('mqtts', 'bob')).publishAsync('secret', '', { qos: 1 });
  assert.is(await denied.catch(({ code }) => code), 0x87);
});

test('a user is held to max_connections, and disconnected when deleted', async () => {
  await administer((admin) => setQuota(admin, { user: 'carol' }, 'max_connections', 1));
  const first = await as('carol');
  assert.is((await as('carol')).connack?.reasonCode, 0x97);
  await administer((admin) => setUser(admin, 'carol', false));
  assert.is(await first.closure(), 0x87);
});

test('a publisher above its quota waits', async () => {
  const limit = (rate: number | null) =>
    administer((admin) => setQuota(admin, { user: 'bob' }, 'producer_byte_rate', rate));
  const [sender, observer] = [await as('bob'), await as('alice')];
  await limit(100);
  await sender.publish('bob/limited', Buffer.alloc(100_000));
  await observer.subscribe('bob/limited');
  sender.send(publishPacket('bob/limited', 'held'));
  await mqtt.cluster.clock.advance(1_000);
  await observer.ping();
  await limit(null);
  await mqtt.cluster.clock.advance(1_000);
  assert.equal(await observer.texts(1), ['held']);
});

test.run();
