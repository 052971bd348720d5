/** Logins, TLS, ACLs and quotas over STOMP, and the WebSocket transport's refusals. */
import { once } from 'node:events';
import { writeFileSync } from 'node:fs';
import { createConnection } from 'node:net';
import { join } from 'node:path';
import { text } from 'node:stream/consumers';
import { connect } from 'node:tls';
import { test } from 'uvu';
import * as assert from 'uvu/assert';
import { type ClientOptions, WebSocket } from 'ws';
import { acl } from '../../support/acl.js';
import { type TestPki, writeCertificates } from '../../support/certificates.js';
import type { KafkaConnection } from '../../support/kafka-connection.js';
import { setAcl, setQuota, setUser, withConnection } from '../../support/security-admin.js';
import { tempDir } from '../../support/temp-dir.js';
import { stompFixture } from './fixture.js';
import { frame } from './wire.js';

const passcode = 'a:long \\password';
const as = (login: string) => ({ login, passcode });
let pki: TestPki;

const stomp = stompFixture(test, async () => {
  const directory = tempDir();
  const passwordFile = join(directory, 'password');
  writeFileSync(passwordFile, passcode, { mode: 0o600 });
  pki = await writeCertificates(directory, [1]);
  return {
    nodes: 1,
    listeners: [
      { name: 'kafka' },
      { name: 'stomp', sasl: ['PLAIN'] },
      { name: 'open', protocol: 'stomp' },
      { name: 'mutual', protocol: 'stomp', tls: true, clientAuth: 'required' },
    ],
    tls: { ...pki.tls, clientCa: pki.caFile, principal: 'cn' },
    authorization: { enabled: true, superUsers: ['User:alice', 'User:ANONYMOUS'] },
    initialUsers: ['alice', 'bob', 'carol'].map((name) => ({ name, passwordFile })),
  };
});

const portOf = (listener: string) => Number(stomp.address(0, listener).split(':')[1]);
const certificateOf = async (name: string) => ({ ...(await pki.issue(name)), ca: pki.ca.cert });

async function administer(change: (connection: KafkaConnection) => Promise<string>) {
  assert.is(await withConnection(stomp.cluster.brokers[0] as string, change), 'NONE');
  await stomp.cluster.clock.advance(100);
}

/** The first line of the response to CONNECT, or why the handshake has failed. */
async function webSocketReply(url: string, options: ClientOptions, protocols: string[] = []) {
  const socket = new WebSocket(url, protocols, options);
  try {
    await once(socket, 'open');
    for (const byte of frame('CONNECT')) socket.send(Buffer.of(byte));
    const [data, isBinary] = await once(socket, 'message');
    assert.not.ok(isBinary);
    return String(data).split('\n')[0];
  } catch (error) {
    return (error as Error).message;
  } finally {
    socket.terminate();
  }
}

test('a listener with SASL needs a password, and its messages name their sender', async () => {
  for (const given of [{}, { login: 'alice', passcode: 'wrong' }, as('nobody')]) {
    const client = stomp.dial().write('CONNECT', given);
    client.write('SEND', { destination: '/queue/private' }, 'intruder');
    assert.match(await client.fatalError(), /password|credentials/i);
  }
  const alice = await stomp.open(0, as('alice'));
  await alice.must('SEND', { destination: '/queue/private' }, 'mine');
  await alice.must('SUBSCRIBE', { id: 's', destination: '/queue/private' });
  const { body, headers } = await alice.next();
  assert.equal([`${body}`, headers['JMSXUserID']], ['mine', 'alice']);
});

test('ACLs apply, and a denied send fails its transaction', async () => {
  const bob = await stomp.open(0, as('bob'));
  for (const destination of ['/queue/private', '/queue/missing', '/topic/private']) {
    assert.match(await bob.call('SEND', { destination }), /lacks|not authorized|may not/i);
    assert.not.match(await bob.call('SUBSCRIBE', { id: 's', destination }), /^ok$/);
  }
  const granted = acl('ALL TOPIC', 'bobs', { principal: 'User:bob' });
  await administer((admin) => setAcl(admin, granted, true));
  await bob.must('BEGIN', { transaction: 't' });
  await bob.must('SEND', { destination: '/queue/bobs', transaction: 't' }, 'half');
  assert.is.not(await bob.call('SEND', { destination: '/queue/private', transaction: 't' }), 'ok');
  assert.is.not(await bob.call('COMMIT', { transaction: 't' }), 'ok');
  await bob.must('SEND', { destination: '/queue/bobs' }, 'whole');
  await bob.must('SUBSCRIBE', { id: 's', destination: '/queue/bobs' });
  assert.equal(await bob.bodies(1), ['whole']);
  await administer((admin) => setAcl(admin, granted, false));
  await stomp.cluster.clock.advance(1_000);
  assert.match(await bob.fatalError(), 'bobs');
});

test('a certificate names the principal, over TCP and WebSocket', async () => {
  const sendAs = async (name: string) => {
    const socket = connect(portOf('mutual'), '127.0.0.1', await certificateOf(name));
    return (await stomp.open(socket)).call('SEND', { destination: '/queue/private' });
  };
  assert.is(await sendAs('alice'), 'ok');
  assert.is.not(await sendAs('bob'), 'ok');
  const url = `wss://${stomp.address(0, 'mutual')}`;
  const tls = await certificateOf('alice');
  assert.is(await webSocketReply(url, tls), 'CONNECTED');
  assert.match(`${await webSocketReply(url, { ...tls, origin: 'https://a.example' })}`, '403');
});

test('a user is held to max_connections, and disconnected when deleted', async () => {
  await administer((admin) => setQuota(admin, { user: 'carol' }, 'max_connections', 1));
  const first = await stomp.open(0, as('carol'));
  assert.match(await stomp.dial().write('CONNECT', as('carol')).fatalError(), 'max_connections');
  await administer((admin) => setUser(admin, 'carol', false));
  assert.match(await first.fatalError(), "user 'carol' is deleted");
});

test('a page of a foreign origin reaches only a listener that asks for a password', async () => {
  const url = `ws://${stomp.address(0, 'open')}/ws`;
  for (const origin of ['http://localhost:5173', 'http://127.0.0.1:1']) {
    assert.is(await webSocketReply(url, { origin }, ['stomp']), 'CONNECTED');
  }
  const foreign = [{ origin: 'https://a.example' }, { origin: 'null' }];
  for (const options of [...foreign, { headers: { host: 'a.example' } }]) {
    assert.match(`${await webSocketReply(url, options)}`, '403');
  }
  assert.match(`${await webSocketReply(url, {}, ['mqtt'])}`, '400');
  assert.is(await webSocketReply(`ws://${stomp.address()}`, { ...foreign[0] }), 'ERROR');
});

test('a WebSocket message is limited before the login, and must be valid', async () => {
  const closeCodeAfter = async (data: Buffer, binary: boolean) => {
    const socket = new WebSocket(`ws://${stomp.address()}`);
    await once(socket, 'open');
    socket.send(data, { binary });
    return (await once(socket, 'close'))[0];
  };
  assert.is(await closeCodeAfter(Buffer.alloc(2 << 20, '\n'), true), 1009);
  assert.is(await closeCodeAfter(Buffer.of(0xff), false), 1007);
});

test('other protocols get a clear refusal', async () => {
  const upgrade = 'GET / HTTP/1.1\r\nHost: localhost\r\nUpgrade: websocket\r\n';
  const cases: [string, RegExp][] = [
    ['GET / HTTP/1.1\r\nHost: localhost\r\n\r\n', /^HTTP\/1.1 426.*serves STOMP/s],
    ['POST / HTTP/1.1\r\n\r\nCONNECT\n\n\0', /^HTTP\/1.1 426/],
    ['GET /\r\n\r\n', /^HTTP\/1.1 400/],
    [`${upgrade}\r\n`, /^HTTP\/1.1 400.*Sec-WebSocket-Key/s],
    [`${upgrade}a: ${'b'.repeat(20_000)}`, /^HTTP\/1.1 431/],
    ['AMQP\0\x01\0\0', /AMQP 1.0 is not supported/],
  ];
  for (const [request, response] of cases) {
    const socket = createConnection(portOf('open'), '127.0.0.1');
    socket.write(request);
    assert.match(await text(socket), response);
  }
});

test.run();
