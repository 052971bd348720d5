/** Real clients against the TLS listeners of one node with two shards. */
import { X509Certificate } from 'node:crypto';
import { once } from 'node:events';
import { readFileSync } from 'node:fs';
import type { IncomingMessage } from 'node:http';
import { get } from 'node:https';
import { connect as connectPlain } from 'node:net';
import { join } from 'node:path';
import { connect } from 'node:tls';
import kafkajs from 'kafkajs';
import { test } from 'uvu';
import * as assert from 'uvu/assert';
import { Peer, patterned } from '../../native/socket-kit.js';
import { writeCertificates } from '../../support/certificates.js';
import { TestCluster } from '../../support/cluster.js';
import { runCommand } from '../../support/command.js';
import { missingCommand, testWith } from '../../support/requires.js';
import { tempDir } from '../../support/temp-dir.js';
import { waitFor } from '../../support/wait-for.js';

const kcatTest = testWith(missingCommand('kcat', 'apt-get install kcat'));
const curlTest = testWith(missingCommand('curl', 'apt-get install curl'));
const pki = await writeCertificates(tempDir(), [1]);
const ca = pki.ca.cert;
const alice = await pki.issue('alice');
const cluster = await TestCluster.start({
  nodes: 1,
  settings: ['num.shards=2'],
  config: {
    tls: { cert: pki.tls.cert, key: pki.tls.key, clientCa: pki.caFile },
    authorization: { enabled: true, superUsers: ['User:ANONYMOUS', 'User:CN=alice'] },
    listeners: [
      { name: 'kafka', protocol: 'kafka' },
      { name: 'http', protocol: 'http' },
      { name: 'mutual', protocol: 'kafka', tls: true, clientAuth: 'required' },
      { name: 'https', protocol: 'http', tls: true, clientAuth: 'requested' },
    ],
  },
});
const at = (listener: string) => `127.0.0.1:${cluster.address(listener).port}`;
const https = `https://${at('https')}`;
const logged = (text: string) =>
  readFileSync(join(cluster.dataDir, 'node-1/lograft.log'), 'utf8').split(text).length - 1;
const curl = async (args: string[], input = '') =>
  (await runCommand('curl', ['-s', '--noproxy', '*', '--cacert', pki.caFile, ...args], { input }))
    .stdout;
const kcat = (args: string[], input = '') =>
  runCommand(
    'kcat',
    [
      '-b',
      at('mutual'),
      '-Xsecurity.protocol=ssl',
      `-Xssl.ca.location=${pki.caFile}`,
      `-Xssl.certificate.location=${alice.certFile}`,
      `-Xssl.key.location=${alice.keyFile}`,
      ...args,
    ],
    { input },
  );
const LINES = Array.from(
  { length: 40 },
  (_, i) => `${patterned(50_000, i).toString('hex')}\n`,
).join('');

// Opened first, so that their deadline passes during the other tests.
const stalled = [
  await Peer.open(cluster.address('https').port),
  await Peer.open(cluster.address('mutual').port),
];
stalled[1]?.send(Buffer.from('160301', 'hex'));

test.after(() => cluster.down());

kcatTest('kcat produces and consumes with a client certificate', async () => {
  await cluster.createTopic('kcat', 1);
  assert.is((await kcat(['-P', '-t', 'kcat'], LINES)).status, 0);
  assert.ok((await kcat(['-C', '-t', 'kcat', '-e'])).stdout === LINES);
});

curlTest("ACLs apply to a certificate's subject", async () => {
  await cluster.createTopic('private', 1);
  const statuses: string[] = [];
  for (const { certFile, keyFile } of [alice, await pki.issue('bob')]) {
    const args = ['--cert', certFile, '--key', keyFile, '-o', '/dev/null', '-w', '%{http_code}'];
    statuses.push(await curl([...args, '-d', 'x', `${https}/topics/private/records`]));
    statuses.push(await curl([...args, `${https}/topics/private/partitions/0/offsets`]));
  }
  assert.equal(statuses, ['200', '200', '403', '403']);
});

curlTest('HTTPS responses equal those of HTTP, on the fast path and after it', async () => {
  await cluster.createTopic('web', 1);
  for (const extra of [[], [], ['-H', 'transfer-encoding: chunked']]) {
    const args = [...extra, '--data-binary', '@-', `${https}/topics/web/records`];
    assert.match(await curl(args, LINES.slice(0, 500_000)), '"offset"');
  }
  const paths = ['stream', 'records?offset=0', 'offsets', 'stream'];
  const read = (base: string) =>
    curl(paths.map((path) => `${base}/topics/web/partitions/0/${path}`));
  const expected = await read(`http://${at('http')}`);
  assert.ok(expected.length > 3_000_000);
  // Connections alternate between the shards, and only one of them has the partition.
  for (const shard of [0, 1]) assert.ok((await read(https)) === expected, `shard ${shard}`);
  assert.is(JSON.parse(await curl([`${https}/openapi.json`])).servers[0].url, https);
});

test('a renewal reaches every shard and keeps connections open', async () => {
  await cluster.createTopic('renewal', 1);
  const ssl = { ca, cert: alice.cert, key: alice.key };
  const producer = new kafkajs.Kafka({ brokers: [at('mutual')], ssl, logLevel: 0 }).producer();
  await producer.connect();
  const request = get(`${https}/topics/renewal/partitions/0/events`, { ca });
  const [response] = (await once(request, 'response')) as [IncomingMessage];
  let events = '';
  response.on('data', (chunk) => (events += chunk)).on('error', () => {});
  const renewed = new X509Certificate(
    (await pki.issue('node-1', { hosts: ['127.0.0.1'], days: 3 })).cert,
  );
  const isRenewed = async (): Promise<boolean> => {
    const socket = connect({ ...cluster.address('https'), ca });
    await once(socket, 'session');
    const { raw } = socket.getPeerCertificate();
    socket.end().resume();
    return raw.equals(renewed.raw);
  };
  await waitFor('the reload', () => logged('reloaded the TLS files') > 0);
  await waitFor('both shards', async () => (await isRenewed()) && isRenewed());
  await producer.send({ topic: 'renewal', messages: [{ value: 'after' }] });
  await waitFor('the event', () => events.includes('after'));
  request.destroy();
  await producer.disconnect();
  const metrics = await (await fetch(`http://${at('http')}/metrics`)).text();
  assert.match(
    metrics,
    `expiry_timestamp_seconds{file="cert"} ${Date.parse(renewed.validTo) / 1_000}`,
  );
});

test('idle connections and incomplete handshakes are closed', async () => {
  await waitFor('the deadline', () => stalled.every(({ isEnded }) => isEnded));
  await waitFor('the log lines', () => logged('no TLS handshake within') === 2);
});

test('TLS on a plaintext port is closed and logged', async () => {
  for (const name of ['kafka', 'http'])
    await once(connect({ ...cluster.address(name), ca }), 'error');
  await waitFor('the log lines', () => logged('TLS on a plaintext port') === 2);
});

test('plaintext on a TLS port is refused, with a limited number of log lines', async () => {
  const response = await fetch(`http://${at('https')}/livez`);
  assert.equal(
    [response.status, await response.text()],
    [400, 'This port requires TLS: use https://\n'],
  );
  for (let i = 0; i < 100; i++) {
    const socket = connectPlain(cluster.address('mutual')).resume();
    socket.write(Buffer.from('0000000a00120000000000010000', 'hex'));
    await once(socket, 'close');
  }
  const lines = logged('plaintext on a TLS port');
  assert.ok(lines > 0 && lines <= 60, `${lines} lines`);
});

test.run();
