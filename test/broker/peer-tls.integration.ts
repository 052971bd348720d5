/** A cluster whose nodes use mutual TLS: forwarding, failover, a bad certificate and catch-up. */
import { readFileSync, rmSync } from 'node:fs';
import { join } from 'node:path';
import { test } from 'uvu';
import * as assert from 'uvu/assert';
import type { Diagnosis } from '#src/cli/cluster/diagnosis.js';
import { HttpClient } from '../frontend/http/http-client.js';
import { KeyedTopic, TOPIC } from '../partition/compaction/keyed-topic.js';
import { writeCertificates } from '../support/certificates.js';
import { TestCluster } from '../support/cluster.js';
import { tempDir } from '../support/temp-dir.js';
import { transferLeader } from '../support/transfer-leader.js';
import { waitFor } from '../support/wait-for.js';
import { killNode } from './admin.js';

const PATIENT = { timeoutMs: 30_000 };
const LARGE = JSON.stringify('x'.repeat(500_000));

const pki = await writeCertificates(tempDir());
const cluster = await TestCluster.start({
  config: { tls: pki.tls, peers: { security: 'tls' } },
  settings: ['num.shards=2', 'log.cleaner.backoff.ms=100', 'auto.leader.rebalance.enable=false'],
});
const http = new HttpClient(cluster);
const table = new KeyedTopic(cluster.bootstrap, Date.now);

const logOf = (id: number) => readFileSync(join(cluster.dataDir, `node-${id}/lograft.log`), 'utf8');

test('after a leader is killed, both survivors accept writes', async () => {
  await cluster.createTopic('orders', 1);
  await cluster.createTopic(TOPIC, 1, ['cleanup.policy=compact', 'max.compaction.lag.ms=300']);
  await transferLeader(cluster, TOPIC, 1);
  await table.write(1, 'a=1 b=1 a=2');
  await waitFor('a cleaning', async () => (await table.read(1)) === 'b=1 a=2', PATIENT);
  await transferLeader(cluster, 'orders', 3);
  await killNode(cluster, 3);
  const hasLeader = async () => [1, 2].includes(await cluster.leaderOf('orders', 0));
  await waitFor('a new leader', hasLeader, PATIENT);
  for (const via of [1, 2]) {
    const { status, json } = await http.post(via, '/topics/orders/records', LARGE);
    assert.ok(status < 300, JSON.stringify(json));
  }
});

test('a certificate for another host shows in doctor, the logs and a metric', async () => {
  rmSync(join(cluster.dataDir, 'node-3'), { recursive: true });
  await pki.issue('node-3', { hosts: ['other.test'] });
  assert.is.not((await cluster.run(['start', '3', '--timeout', '1'])).status, 0);
  const isLogged = (id: number) => /"identity".*peer authentication failed/.test(logOf(id));
  await waitFor('log lines', () => cluster.nodeIds.every(isLogged), PATIENT);
  const isDiagnosed = async () => {
    const { stdout } = await cluster.run(['doctor', '--format', 'json']);
    const { problems } = JSON.parse(stdout) as Diagnosis;
    return problems.some(({ what }) => /with node 3 fails: .*DNS:other.test/.test(what));
  };
  await waitFor('the diagnosis', isDiagnosed, PATIENT);
  const { text } = (await http.ask(1, '/metrics')).json;
  assert.match(String(text), /peer_authentication_failures_total\{cause="identity"\} [1-9]/);
});

test('after a certificate reload, a new disk catches up and downloads the prefix', async () => {
  await pki.issue('node-3', { hosts: ['127.0.0.1'] });
  await waitFor('a link', () => logOf(3).includes('not admitted'), PATIENT);
  await cluster.mustRun(['node', 'replace', '3']);
  await waitFor('the download', () => logOf(3).includes('prefix installed'), PATIENT);
  for (const topic of [TOPIC, 'orders']) await transferLeader(cluster, topic, 3);
  assert.is(await table.read(3), 'b=1 a=2');
  assert.equal(await cluster.consumed('orders'), [LARGE, LARGE]);
});

test.after(() => cluster.down());

test.run();
