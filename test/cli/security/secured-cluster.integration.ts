/**
 * The client and the commands against one node with a listener for each kind of security.
 *
 * time limit: 180 s
 */
import { once } from 'node:events';
import { readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { connect } from 'node:tls';
import { pathToFileURL } from 'node:url';
import { test } from 'uvu';
import * as assert from 'uvu/assert';
import { requireVerifiedServer } from '#src/cli/bench/http-client.js';
import { type Address, formatAddress } from '#src/client/address.js';
import { KafkaClient } from '#src/client/client.js';
import type { ClientSecurity } from '#src/client/security.js';
import { openLaneSocket } from '#src/loadgen/lane-socket.js';
import { fetchFrame } from '#src/loadgen/requests.js';
import { metadataApi } from '#src/protocol/kafka/messages/metadata.js';
import { createCa, issueCertificate } from '#src/security/tls/certificates.js';
import { writeCertificates } from '../../support/certificates.js';
import { lograft, TestCluster } from '../../support/cluster.js';
import { IdentityProvider, TOKEN_RULES } from '../../support/identity-provider.js';
import { tempDir } from '../../support/temp-dir.js';
import { waitFor } from '../../support/wait-for.js';
import { fakeBroker } from '../fake-broker.js';

const SESSION_MS = 3_000;
const directory = tempDir('secured-cli');
const pki = await writeCertificates(directory, []);
await pki.issue('node-1', { hosts: ['127.0.0.1'] });
const provider = new IdentityProvider();
const tls = { ca: pki.ca.cert };
const sasl = { mechanism: 'SCRAM-SHA-512', username: 'admin', password: 'correct horse' } as const;
const jwks = write('jwks.json', provider.keySet);
const AS_ADA = `--sasl-user ada --sasl-password-file ${write('ada', 'lovelace\n')}`;

const cluster = await TestCluster.start({
  nodes: 1,
  settings: [`connections.max.reauth.ms=${SESSION_MS}`],
  config: {
    listeners: [
      { name: 'kafka', tls: true, sasl: ['SCRAM-SHA-512', 'PLAIN', 'OAUTHBEARER'] },
      { name: 'http', tls: true, sasl: ['PLAIN'] },
      { name: 'mutual', protocol: 'kafka', tls: true, clientAuth: 'required' },
      { name: 'open', protocol: 'kafka' },
    ],
    tls: { ...pki.tls, clientCa: pki.caFile },
    oauth: { jwksUrl: pathToFileURL(jwks).href, ...TOKEN_RULES },
    authorization: { superUsers: ['User:admin'] },
    initialUsers: [{ name: 'admin', passwordFile: write('admin', sasl.password) }],
  },
});
const [secured, mutual, open] = [
  cluster.address('kafka'),
  cluster.address('mutual'),
  cluster.address('open'),
];
const properties = write(
  'client.properties',
  `bootstrap.servers=${formatAddress(secured)}\nsecurity.protocol=SASL_SSL\n` +
    `ssl.truststore.certificates=${pki.ca.cert.replaceAll('\n', ' ')}\n` +
    `sasl.username=admin\nsasl.password=${sasl.password}\n`,
  cluster.dataDir,
);

function write(name: string, text: string, parent = directory): string {
  writeFileSync(join(parent, name), text, { mode: 0o600 });
  return join(parent, name);
}

async function outcomeOf(address: Address, security: ClientSecurity): Promise<string> {
  const client = new KafkaClient({ bootstrap: [address], security, connectTimeoutMs: 20_000 });
  return client
    .refresh([])
    .then(() => 'ok', String)
    .finally(() => client.close());
}

async function run(line: string, status = 0, input = ''): Promise<string> {
  const result = await cluster.run(line.split(' '), { input });
  assert.is(result.status, status, `${line}: ${result.stderr}`);
  return status === 0 ? result.stdout : result.stderr;
}

test('the client logs in with every mechanism and with a certificate', async () => {
  const token = await provider.sign();
  const bearer = { mechanism: 'OAUTHBEARER', token: () => token } as const;
  for (const login of [sasl, { ...sasl, mechanism: 'PLAIN' } as const, bearer]) {
    assert.is(await outcomeOf(secured, { tls, sasl: login }), 'ok');
  }
  assert.is(await outcomeOf(mutual, { tls: { ...tls, ...(await pki.issue('ada')) } }), 'ok');
});

test('each mistake is a final error that names its cause', async () => {
  const otherCa = await createCa({ subject: 'CN=other' });
  const foreign = await issueCertificate(otherCa, { subject: 'CN=ada' });
  const cases: [Address, ClientSecurity, string][] = [
    [secured, { sasl }, 'requires TLS'],
    [mutual, {}, 'requires TLS'],
    [open, { tls }, 'does not use TLS'],
    [secured, { tls: { ca: otherCa.cert }, sasl }, 'not trusted'],
    [{ ...secured, host: 'localhost' }, { tls, sasl }, 'another host name'],
    [mutual, { tls }, 'client certificate'],
    [mutual, { tls: { ...tls, ...foreign } }, 'client certificate'],
    [secured, { tls }, 'requires authentication'],
    [open, { sasl }, 'does not use SASL'],
    [secured, { tls, sasl: { ...sasl, mechanism: 'SCRAM-SHA-256' } }, 'does not accept'],
    [secured, { tls, sasl: { ...sasl, password: 'wrong' } }, 'cannot log in as admin'],
    [secured, { tls, sasl: { mechanism: 'OAUTHBEARER', token: () => 'a.b.c' } }, 'with the token'],
  ];
  for (const [address, security, cause] of cases) {
    const outcome = await outcomeOf(address, security);
    assert.match(outcome, new RegExp(`^SecurityError: .*${cause}`), `${cause}: ${outcome}`);
  }
});

test('a server that accepts any SCRAM proof gets no request', async () => {
  const broker = await fakeBroker(({ body }) => {
    const { authBytes = [] } = body as { authBytes?: Uint8Array };
    const nonce = /^n,,.*,(r=.*)/.exec(Buffer.from(authBytes).toString())?.[1];
    const reply = nonce === undefined ? 'v=AAAA' : `${nonce}x,s=AAAA,i=4096`;
    return { errorCode: 0, errorMessage: null, mechanisms: [], authBytes: Buffer.from(reply) };
  });
  const outcome = await outcomeOf(broker.address, { sasl });
  broker.close();
  assert.match(outcome, 'did not prove');
  assert.is(
    broker.asked.map(({ name }) => name).join(),
    'SaslHandshake,SaslAuthenticate,SaslAuthenticate',
  );
});

test('connections and load lanes outlive their SASL session, also after a stall', async () => {
  const client = new KafkaClient({ bootstrap: [secured], security: { tls, sasl } });
  const connection = await client.toAddress(secured);
  const sent: number[] = [];
  const received: unknown[] = [];
  const lane = await openLaneSocket(
    secured,
    { tls, sasl },
    {
      onFrame: (bytes, start) => received.push(bytes.readInt32BE(start)),
      onClosed: (reason) => received.push(reason),
    },
  );
  const request = () => connection.request(metadataApi, { topics: [] });
  // The first session expires while no timer can fire. The second is renewed under load.
  Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0, SESSION_MS + 50);
  for (const endMs = performance.now() + 0.6 * SESSION_MS; performance.now() < endMs; ) {
    lane.send(fetchFrame('absent', 0, 0, 1, sent.length));
    sent.push(sent.length);
    await Promise.all([request(), request(), sleep(50)]);
  }
  await waitFor('all responses', () => received.length >= sent.length);
  assert.equal(received, sent);
  lane.close();
  client.close();
});

test("a cluster's client.properties is used only for that cluster and that user", async () => {
  assert.match(await run('status'), /1\* +running/);
  assert.match(await run(`status -b ${formatAddress(secured)}`, 1), /requires TLS\n.*--tls-ca/);
  assert.match(await run('status --sasl-user ada', 2), 'the password of ada is missing');
  const env = { ...process.env, LOGRAFT_CLIENT_CONFIG: properties };
  assert.match((await lograft(['log-level'], { env, cwd: directory })).stdout, 'node 1: info');
});

test('a user can do what its ACLs allow, and a denial says so', async () => {
  await run('user create ada --password-file -', 0, 'lovelace\n');
  assert.match(await run('user create ada --password-file -', 1, 'other'), 'already exists');
  await run('acl add --user ada --producer --consumer --topic ada- --group ada- --prefixed');
  assert.match(await run(`topic create ada-1 -p 1 ${AS_ADA}`), 'created ada-1: 1 partitions');
  await run(`produce ada-1 ${AS_ADA}`, 0, 'one\n');
  assert.is(await run(`consume ada-1 -e ${AS_ADA}`), 'one\n');
  await run(`queue create ada-1 -s ada-s ${AS_ADA}`);
  assert.is(await run(`queue receive ada-1 -s ada-s -e ${AS_ADA}`), 'one\n');
  const remote = `-b ${formatAddress(secured)} --tls-ca ${pki.caFile}`;
  assert.match(await run(`queue list ${remote} ${AS_ADA}`, 1), 'pass --url');
  await run('acl delete --user ada --operation write --topic ada- --prefixed');
  for (const line of [
    'produce ada-1',
    'queue send ada-1',
    'bench latency ada-1',
    'bench http ada-1 --connections 1',
    'restart 1',
  ]) {
    assert.match(await run(`${line} ${AS_ADA}`, 1, 'two\n'), 'lograft acl add', line);
  }
});

test('deleting more than one exact rule must be asked for', async () => {
  assert.match(await run('acl delete --user ada', 2), '--all-matching');
  await run('acl delete --all-matching', 2);
  await run('acl delete --user ada --all-matching --dry-run');
  const acls = await cluster.json<{ operation: string }[]>(['acl', 'list', '--topic', 'ada-1']);
  assert.is(acls.map(({ operation }) => operation).join(), 'CREATE,DESCRIBE,READ');
  assert.is(JSON.parse(await run('acl delete --user ada --all-matching --format json')).length, 4);
});

test('a drain includes the topics that its user may not describe', async () => {
  await run('acl add --user ada --cluster --operation alter');
  assert.match(await run(`node drain 1 ${AS_ADA}`, 1), 'no other node can take one');
});

test('a password is changed, and a user deleted', async () => {
  const login = (password: string) =>
    outcomeOf(secured, { tls, sasl: { mechanism: 'PLAIN', username: 'ada', password } });
  await run('user alter ada --password-file -', 0, 'byron');
  assert.is(await login('byron'), 'ok');
  assert.match(await login('lovelace'), 'cannot log in');
  await run('user delete ada');
  assert.match(await run('user delete admin', 2), 'lock you out');
  assert.match(await run('user list'), /^USER +MECHANISMS +SECRET KEY\nadmin +\S+ +no\n$/);
});

test('quotas are set, deleted and listed', async () => {
  await run('quota set --user ada --default-client-id producer_byte_rate=1MiB/s,max_connections=5');
  await run('quota delete --user ada --default-client-id max_connections');
  assert.equal(await cluster.json(['quota', 'list']), [
    { entity: { user: 'ada', 'client-id': null }, values: { producer_byte_rate: 1_048_576 } },
  ]);
});

test('the HTTP load sends nothing to an unverified server', async () => {
  const client = {};
  requireVerifiedServer(client);
  const conn = connect({ ...cluster.address('http'), rejectUnauthorized: false });
  Object.assign(client, { conn });
  const written = new Promise((resolve) => conn.write('GET / HTTP/1.1\r\n\r\n', resolve));
  await once(conn, 'error');
  assert.instance(await written, Error);
});

test('a restarted node does not inherit the password', async () => {
  const env = { ...process.env, LOGRAFT_CLIENT_SASL_PASSWORD: sasl.password };
  await cluster.mustRun(['restart'], { env });
  if (process.platform !== 'linux') return;
  assert.not.match(readFileSync(`/proc/${cluster.pid(1)}/environ`, 'utf8'), sasl.password);
});

test.after(() => cluster.down());

test.run();
