/** SASL on the Kafka protocol, against an in-process cluster whose clock can be advanced. */
import { writeFileSync } from 'node:fs';
import { Kafka, logLevel, type SASLOptions } from 'kafkajs';
import { test } from 'uvu';
import * as assert from 'uvu/assert';
import { LOGIN_BYTES_MAX } from '#src/frontend/kafka/sasl-connection.js';
import { crc32c } from '#src/native/crc32c.js';
import { ERROR } from '#src/protocol/kafka/errors.js';
import { alterCredentialsApi } from '#src/protocol/kafka/messages/alter-credentials.js';
import { describeCredentialsApi } from '#src/protocol/kafka/messages/describe-credentials.js';
import { lograftStatusApi } from '#src/protocol/kafka/messages/lograft-status.js';
import { saslAuthenticateApi } from '#src/protocol/kafka/messages/sasl-authenticate.js';
import { saslHandshakeApi } from '#src/protocol/kafka/messages/sasl-handshake.js';
import { encodeBatch } from '#src/records/batch.js';
import { startCluster, type TestCluster } from '#src/testing/start-cluster.js';
import { codeOf, logIn, setPassword } from '../../security/sasl/users.js';
import { runCommand } from '../../support/command.js';
import { IdentityProvider, TOKEN_RULES } from '../../support/identity-provider.js';
import { KafkaConnection } from '../../support/kafka-connection.js';
import { produceBytes } from '../../support/produce.js';
import { missingCommand, testWith } from '../../support/requires.js';
import { tempDir } from '../../support/temp-dir.js';
import { until } from '../../testing/kafka.js';
import { framed, RawSocket, request } from './raw-socket.js';

const MECHANISMS = ['SCRAM-SHA-256', 'SCRAM-SHA-512', 'PLAIN', 'OAUTHBEARER'] as const;
const FAILED = ERROR.SASL_AUTHENTICATION_FAILED;
const USER = 'zoë,ou=日本';
const PASSWORD = 'pässwörd ½';
const REAUTH_MS = 20_000;
const provider = new IdentityProvider();
const log: string[] = [];
let cluster: TestCluster;
let admin: KafkaConnection;
/** Opened early, because the login deadline runs in real time. */
let idle: RawSocket;
let loggedIn: KafkaConnection;

const portOf = (node = 1, listener = 'secure') =>
  Number(cluster.brokersOf(listener)[node - 1]?.split(':')[1]);
const open = (port = portOf()) => KafkaConnection.open({ host: '127.0.0.1', port }, 'test');
const plain = (connection: KafkaConnection, user = USER, password = PASSWORD) =>
  codeOf(logIn(connection, 'PLAIN', `\0${user}\0${password}`));
const status = (connection: KafkaConnection) => codeOf(connection.request(lograftStatusApi, 0, {}));

test.before(async () => {
  const passwordFile = `${tempDir()}/password`;
  writeFileSync(passwordFile, PASSWORD, { mode: 0o600 });
  cluster = await startCluster({
    listeners: [
      { name: 'kafka', protocol: 'kafka' },
      { name: 'secure', protocol: 'kafka', sasl: MECHANISMS },
    ],
    oauth: { jwksUrl: await provider.listen(), ...TOKEN_RULES },
    initialUsers: [{ name: 'initial', passwordFile }],
    settings: { 'connections.max.reauth.ms': REAUTH_MS },
    onLog: (line) => log.push(JSON.stringify(line)),
  });
  admin = await open(portOf(1, 'kafka'));
  await setPassword(admin, USER, PASSWORD);
  loggedIn = await open();
  await plain(loggedIn);
  idle = await RawSocket.open(portOf());
});
test.after(() => cluster.close());

test('kafkajs produces with every mechanism, and a wrong secret is fatal', async () => {
  const send = async (mechanism: string, password: string, value: string) => {
    const oauthBearerProvider = async () => ({ value });
    const sasl = { mechanism, username: USER, password, oauthBearerProvider } as SASLOptions;
    const brokers = cluster.brokersOf('secure');
    const producer = new Kafka({ brokers, sasl, logLevel: logLevel.NOTHING }).producer();
    await producer.connect();
    await producer.send({ topic: 'events', messages: [{ value: mechanism }] });
    await producer.disconnect();
    return 'sent';
  };
  for (const mechanism of MECHANISMS) {
    assert.is(await send(mechanism, PASSWORD, await provider.sign()), 'sent');
    assert.match(
      await send(mechanism, 'wrong', 'wrong').catch(String),
      /SASLAuth.*failed: invalid/,
    );
  }
});

testWith(missingCommand('kcat', 'apt-get install kcat'))(
  'kcat logs in with a password',
  async () => {
    for (const mechanism of MECHANISMS.slice(0, 3)) {
      const settings = [
        'security.protocol=SASL_PLAINTEXT',
        `sasl.mechanism=${mechanism}`,
        `sasl.username=${USER}`,
        `sasl.password=${PASSWORD}`,
      ];
      const args = ['-L', '-b', `127.0.0.1:${portOf()}`, ...settings.flatMap((one) => ['-X', one])];
      const { stdout, stderr } = await runCommand('kcat', args);
      assert.match(stdout, 'topic "events"', stderr);
    }
  },
);

test('SaslHandshake v0 is followed by raw tokens', async () => {
  for (const password of [PASSWORD, 'wrong']) {
    const socket = await RawSocket.open(portOf());
    socket.sendFrame(request(17, 0, 1, Buffer.from('\0\x05PLAIN')));
    socket.sendFrame(Buffer.from(`\0${USER}\0${password}`));
    socket.sendFrame(request(16, 0, 7));
    if (password === PASSWORD) assert.is((await socket.frame(2)).readInt32BE(0), 7);
    else await socket.closed();
    assert.is(socket.frames[1]?.length, password === PASSWORD ? 0 : undefined);
  }
});

test('a request is served only behind a successful login, also when pipelined', async () => {
  assert.is(await status(await open()), 'closed');
  const [good, bad] = [await open(), await open()];
  assert.equal(await Promise.all([plain(good), status(good)]), [0, 0]);
  const startMs = cluster.clock.now();
  assert.equal(await Promise.all([plain(bad, USER, 'x'), status(bad)]), [FAILED, 'closed']);
  assert.ok(cluster.clock.now() - startMs >= 90, 'the failure is delayed');
});

test("SASL requests out of order get Kafka's error codes", async () => {
  const handshake = (connection: KafkaConnection, mechanism = 'PLAIN') =>
    connection.request(saslHandshakeApi, 1, { mechanism });
  const errorCode = ERROR.UNSUPPORTED_SASL_MECHANISM;
  assert.equal(await handshake(await open(), 'GSSAPI'), { errorCode, mechanisms: MECHANISMS });
  const [twice, early] = [await open(), await open()];
  await handshake(twice);
  const responses = [
    handshake(twice),
    handshake(admin),
    early.request(saslAuthenticateApi, 0, { authBytes: Buffer.from('x') }),
  ];
  for (const response of responses) assert.is(await codeOf(response), ERROR.ILLEGAL_SASL_STATE);
});

test('all nodes give an unknown user the same salt', async () => {
  const salts = new Set<string | undefined>();
  for (const node of cluster.nodeIds) {
    const { authBytes } = await logIn(await open(portOf(node)), 'SCRAM-SHA-512', 'n,,n=nobody,r=C');
    salts.add(/,s=.+,i=4096$/.exec(String(authBytes))?.[0] ?? `none from ${node}`);
  }
  assert.is(salts.size, 1);
});

test('before the login, input and time are limited', async () => {
  await RawSocket.refused(portOf(), framed(Buffer.alloc(1), LOGIN_BYTES_MAX + 1));
  await RawSocket.refused(portOf(), Buffer.concat(Array(40).fill(framed(request(18, 0, 1)))));
  idle.sendFrame(request(18, 0, 1));
  await idle.closed(20_000);
  assert.ok(loggedIn.isOpen);
});

test('a session ends unless the same user renews it, also for a repeated Produce', async () => {
  const port = portOf(cluster.leaderOf('events', 0) as number);
  const [renewed, expired, other] = [await open(port), await open(port), await open(port)];
  const records = [{ value: Buffer.alloc(2 * LOGIN_BYTES_MAX), timestamp: cluster.clock.now() }];
  const bytes = encodeBatch({ records }, crc32c);
  const produce = (connection: KafkaConnection) =>
    codeOf(
      produceBytes(connection, {
        topic: 'events',
        partition: 0,
        bytes,
        acks: -1,
        timeoutMs: 9_000,
      }),
    );
  for (const one of [renewed, expired, other])
    assert.equal([await plain(one), await produce(one)], [0, 0]);
  assert.equal(await Promise.all([produce(other), plain(other), produce(other)]), [0, 0, 0]);
  await cluster.clock.advance(REAUTH_MS);
  assert.is(await produce(expired), 'closed');
  assert.equal([await plain(renewed), await produce(renewed)], [0, 0]);
  assert.is(await plain(other, 'initial'), FAILED);
});

test("a token's expiry limits its session", async () => {
  const token = await provider.sign({ exp: cluster.clock.now() / 1000 + 5 });
  const message = `n,,\x01auth=Bearer ${token}\x01\x01`;
  const connection = await open();
  const { sessionLifetimeMs } = await logIn(connection, 'OAUTHBEARER', message);
  assert.ok(sessionLifetimeMs > 0 && sessionLifetimeMs <= 5_000);
  await cluster.clock.advance(5_000);
  assert.is(await status(connection), 'closed');
  assert.is(await codeOf(logIn(await open(), 'OAUTHBEARER', message)), FAILED);
});

test('a connection survives a password change, but not the deletion of its user', async () => {
  const connection = await open();
  assert.is(await plain(connection, 'initial'), 0);
  await setPassword(admin, 'initial', 'changed');
  await cluster.clock.advance(1_000);
  assert.equal([await status(connection), await plain(await open(), 'initial')], [0, FAILED]);
  await setPassword(admin, 'initial', null);
  await cluster.clock.advance(1_000);
  assert.is(await status(connection), 'closed');
});

test('a connection ends even if its user is recreated at once', async () => {
  const connection = await open();
  assert.is(await plain(connection), 0);
  await setPassword(admin, USER, null);
  await setPassword(admin, USER, PASSWORD);
  await cluster.clock.advance(1_000);
  assert.equal([await status(connection), await plain(await open())], ['closed', 0]);
});

test('the admin APIs describe users and refuse unacceptable credentials', async () => {
  const valid = {
    mechanism: 1,
    iterations: 4096,
    salt: Buffer.from('s'),
    saltedPassword: Buffer.alloc(32),
  };
  const upsertions = [
    { iterations: 4095 },
    { iterations: 16_385 },
    { mechanism: 2 },
    { mechanism: 9 },
  ].map((change, i) => ({ name: `bad-${i}`, ...valid, ...change }));
  const { results } = await admin.request(alterCredentialsApi, 0, { deletions: [], upsertions });
  const codes = Object.fromEntries(results.map(({ user, errorCode }) => [user, errorCode]));
  assert.equal(codes, { 'bad-0': 93, 'bad-1': 93, 'bad-2': 93, 'bad-3': 33 });
  const describe = async (...names: string[]) => {
    const users = names.map((name) => ({ name }));
    const described = await admin.request(describeCredentialsApi, 0, { users });
    return described.results.map((one) => one.errorCode || one.credentialInfos);
  };
  assert.equal(await describe(), [[1, 2].map((mechanism) => ({ mechanism, iterations: 4096 }))]);
  assert.equal(await describe(USER, USER, 'x'), [
    ERROR.DUPLICATE_RESOURCE,
    ERROR.RESOURCE_NOT_FOUND,
  ]);
});

test('a node restarted without a quorum admits its last users and fails nobody', async () => {
  for (const node of cluster.nodeIds) cluster.kill(node);
  const started = cluster.start(1);
  await until('a login', async () => (await plain(await open())) === 0);
  const operator = await open();
  assert.equal([await plain(operator), await status(operator)], [0, 0]);
  assert.is(await plain(await open(), 'initial'), 'closed');
  assert.is(await plain(await open(), 'initial', 'changed'), 'closed');
  await Promise.all([started, cluster.start(2), cluster.start(3)]);
  await until('current users', async () => (await plain(await open(), 'initial')) === FAILED);
  assert.ok(operator.isOpen);
});

test('failures are logged at a limited rate and without secrets', async () => {
  const failures = () => log.filter((line) => line.includes('authentication failed')).length;
  await plain(await open(), PASSWORD, USER);
  const before = failures();
  const connections = await Promise.all(Array.from({ length: 100 }, () => open()));
  await Promise.all(connections.map(status));
  assert.ok(before > 0 && failures() - before < 100);
  assert.not.match(log.join(), RegExp(`${PASSWORD}|eyJhbG`));
});

test.run();
