/** NSQ's TCP protocol on an in-process cluster, through nsqjs and raw commands. */
import { once } from 'node:events';
import { writeFileSync } from 'node:fs';
import { createRequire } from 'node:module';
import { join } from 'node:path';
import { promisify } from 'node:util';
import { test } from 'uvu';
import * as assert from 'uvu/assert';
import { startCluster, type TestCluster } from '#src/testing/start-cluster.js';
import { until } from '../../service/delivery/service-cluster.js';
import { writeCertificates } from '../../support/certificates.js';
import { tempDir } from '../../support/temp-dir.js';
import { RawClient } from './raw-client.js';

const { Reader, Writer } = createRequire(import.meta.url)('nsqjs');
const SECRET = 'alice:a long password';
let cluster: TestCluster;

const open = (nodeId = 1, listener = 'nsq') =>
  new RawClient(cluster.brokersOf(listener)[nodeId - 1]);

async function subscribe(names: string, nodeId = 2, options = {}): Promise<RawClient> {
  const client = open(nodeId);
  assert.is(await client.call('IDENTIFY', JSON.stringify(options)), 'OK');
  assert.is(await client.call(`SUB ${names}\nRDY 1`), 'OK');
  return client;
}

test.before(async () => {
  const directory = tempDir();
  const passwordFile = join(directory, 'password');
  writeFileSync(passwordFile, SECRET.slice('alice:'.length), { mode: 0o600 });
  cluster = await startCluster({
    nodes: 3,
    listeners: [
      { name: 'kafka' },
      { name: 'nsq' },
      { name: 'login', protocol: 'nsq', sasl: ['PLAIN'] },
      { name: 'secure', protocol: 'nsq', tls: true, sasl: ['PLAIN'] },
    ],
    tls: (await writeCertificates(directory)).tls,
    authorization: { enabled: true, superUsers: ['User:alice', 'User:ANONYMOUS'] },
    initialUsers: ['alice', 'bob'].map((name) => ({ name, passwordFile })),
  });
});
test.after(() => cluster.close());

const SECURE = { tls: true, tlsVerification: false, authSecret: SECRET };
const TRANSPORTS = {
  plain: {},
  deflate: { deflate: true },
  snappy: { snappy: true },
  tls: SECURE,
  'tls-deflate': { ...SECURE, deflate: true },
};

for (const [topic, options] of Object.entries(TRANSPORTS)) {
  test(`nsqjs publishes on one node and consumes on another: ${topic}`, async () => {
    const [first = '', second] = cluster.brokersOf('tls' in options ? 'secure' : 'nsq');
    const writer = new Writer('127.0.0.1', Number(first.split(':')[1]), options);
    writer.connect();
    await once(writer, 'ready', { signal: AbortSignal.timeout(10_000) });
    const sent = ['a', 'b'.repeat(200_000), 'c'];
    const publish = promisify(writer.publish.bind(writer));
    await publish(topic, sent[0]);
    await publish(topic, sent.slice(1));
    const reader = new Reader(topic, 'work', { ...options, nsqdTCPAddresses: [second] });
    const received: string[] = [];
    reader.on('message', (message: { body: Buffer; finish(): void }) => {
      received.push(message.body.toString());
      message.finish();
    });
    reader.connect();
    await until('all messages', () => received.length === sent.length);
    reader.close();
    writer.close();
    assert.ok(received.join() === sent.join());
  });
}

test('a message returns after REQ and after its timeout, until FIN', async () => {
  const client = await subscribe('retries work', 2, { msg_timeout: 5_000 });
  assert.is(await open().call('DPUB retries 100', 'job'), 'OK');
  const { id } = await client.message();
  client.send(`TOUCH ${id}\nREQ ${id} 0`);
  assert.equal(await client.message(), { attempts: 2, id, body: 'job' });
  // Real time passes during the advance too, so the third attempt could time out within it.
  client.send('RDY 0');
  await cluster.clock.advance(5_500);
  client.send('RDY 1');
  assert.is((await client.message()).attempts, 3);
  assert.is(
    await client.call(`FIN ${id}\nFIN ${id}`),
    `E_FIN_FAILED FIN ${id} failed ID not in flight`,
  );
  assert.is(await client.call('CLS'), 'CLOSE_WAIT');
});

test('only the first channel inherits the backlog', async () => {
  assert.is(await open().call('PUB backlog', 'old'), 'OK');
  const first = await subscribe('backlog first');
  const second = await subscribe('backlog second');
  await open().call('PUB backlog', 'new');
  assert.equal([(await first.message()).body, (await second.message()).body], ['old', 'new']);
});

test('a consumer that does not read leaves the rest to others', async () => {
  const stalled = await subscribe('large work');
  stalled.socket.pause();
  stalled.send('RDY 100');
  const writer = open();
  for (let i = 0; i < 10; i++)
    assert.is(await writer.call('PUB large', Buffer.alloc(1 << 20)), 'OK');
  const { attempts, body } = await (await subscribe('large work')).message();
  assert.equal([attempts, body.length], [1, 1 << 20]);
  stalled.socket.destroy();
});

test('commands are served after the client has ended its side', async () => {
  const client = open();
  client.send('PUB ended', 'last');
  client.socket.end();
  assert.is(await client.frame(), 'OK');
  await until('the close', () => client.socket.closed);
});

test('a bad command gets its error, and the connection closes', async () => {
  const cases: [string, string | undefined, string][] = [
    ['WHAT', undefined, 'E_INVALID invalid command WHAT'],
    ['RDY 1', undefined, 'E_INVALID cannot RDY in current state'],
    ['PUB a/b', undefined, 'E_BAD_TOPIC PUB topic name "a/b" is not valid'],
    ['SUB a b!', undefined, 'E_BAD_CHANNEL SUB channel name "b!" is not valid'],
    ['PUB plain', '', 'E_BAD_MESSAGE PUB invalid message body size 0'],
    ['MPUB plain', '\0\0\0\0', 'E_BAD_BODY MPUB invalid message count 0'],
    ['AUTH', SECRET, 'E_AUTH_DISABLED AUTH disabled'],
    [
      'IDENTIFY',
      '{"heartbeat_interval":100}',
      'E_BAD_BODY IDENTIFY heartbeat interval (100) is invalid',
    ],
  ];
  for (const [line, body, error] of cases) {
    const client = open();
    assert.is(await client.call(line, body), error);
    await until('the close', () => client.socket.closed);
  }
});

test('TLS, the login and the ACLs are enforced', async () => {
  assert.match(await open(1, 'secure').call('AUTH', SECRET), 'TLS required');
  assert.match(await open(1, 'login').call('PUB plain'), 'E_AUTH_FIRST');
  assert.match(await open(1, 'login').call('AUTH', 'alice:wrong'), 'E_AUTH_FAILED');
  for (const line of ['PUB plain', 'PUB missing', 'MPUB plain', 'SUB plain work']) {
    const client = open(1, 'login');
    assert.match(await client.call('AUTH', SECRET.replace('alice', 'bob')), '"identity":"bob"');
    assert.match(await client.call(line, '\0\0\0\x01\0\0\0\x01x'), 'E_UNAUTHORIZED');
  }
});

test('a client that ignores heartbeats is disconnected', async () => {
  const client = open();
  await client.call('IDENTIFY', '{"heartbeat_interval":1000}');
  await cluster.clock.advance(3_500);
  assert.is(await client.frame(), '_heartbeat_');
  await until('the close', () => client.socket.closed);
});

test('an ephemeral topic goes with its last consumer, also if its node dies', async () => {
  const exists = (name: string) => {
    try {
      cluster.leaderOf(`${name}.__ephemeral`, 0);
      return true;
    } catch {
      return false;
    }
  };
  await subscribe('shared#ephemeral c#ephemeral', 3);
  (await subscribe('shared#ephemeral c#ephemeral')).socket.destroy();
  (await subscribe('own#ephemeral c#ephemeral')).socket.destroy();
  await until('the deletion', () => !exists('own'));
  assert.ok(exists('shared'));
  cluster.kill(3);
  await cluster.clock.advance(8_000);
  await until('the deletion', () => !exists('shared'));
});

test.run();
