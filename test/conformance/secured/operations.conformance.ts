/**
 * Operates a cluster from `lograft init` on three hosts, as an administrator who is neither an
 * initial user nor a super user. SASL sessions are short throughout. time limit: 600 s
 */
import { cpSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { test } from 'uvu';
import * as assert from 'uvu/assert';
import { BROKERS, Deployment, NODE_IDS, WAIT } from '../../packages/deployment.js';
import { hostName } from '../../packages/named-hosts.js';
import { missingJavaClient } from '../../support/clients.js';
import { missingNetwork } from '../../support/node-network.js';
import { testWith } from '../../support/requires.js';
import { waitFor } from '../../support/wait-for.js';
import { REPOSITORY } from '../../tidy/source-tree.js';
import { KafkaTools } from '../kafka-tools.js';
import { configOf, PASSWORD } from './clients.js';

const BIN = join(REPOSITORY, 'dist/bundle/main.js');
const RECORDS = 300;
const testOnHosts = testWith(missingNetwork() ?? missingJavaClient(), 'tool');

testOnHosts('re-authentication, a bad certificate, a new disk and a drain', async () => {
  await Deployment.run(BIN, async (cluster) => {
    await cluster.secure(['--set', 'connections.max.reauth.ms=5000']);
    for (const id of NODE_IDS) await cluster.hosts.assignAddress(id);
    for (const id of NODE_IDS) cluster.start(id);
    await cluster.waitUntilHealthy();
    const run = (line: string) => cluster.lograft('clients', ...line.split(' '));
    const passwordFile = join(cluster.operatorFolder, 'ops.password');
    writeFileSync(passwordFile, PASSWORD, { mode: 0o600 });
    await cluster.lograft('clients', 'user', 'create', 'ops', '--password-file', passwordFile);
    await run('acl add --user ops --operation all --cluster --topic *');
    cluster.useClientConfig(configOf(cluster, 'client.properties', 'ops'));
    await run('topic create orders -p 3 -r 3');
    await reauthenticate(cluster);
    await breakAndRenewCertificate(cluster);
    await replaceDisk(cluster);
    assert.is((await run('consume orders -e')).trimEnd().split('\n').length, RECORDS);
    await run('topic move orders --to 2,3');
    await run('acl delete --user ops --operation all --topic *');
    assert.match(await run('node drain 3'), '3 partitions moved');
    const { topics } = await cluster.status();
    assert.not(topics[0]?.partitions.some(({ replicas }) => replicas.includes(3)));
    assert.match(await run('node quorum 1,2'), 'voters: 1, 2');
  });
});

async function reauthenticate(cluster: Deployment): Promise<void> {
  const config = configOf(cluster, 'java.properties', 'ops');
  const common = ['--bootstrap-server', BROKERS, '--command-config', config];
  const tools = new KafkaTools(common, cluster.hosts.on('clients', ['java']));
  const load = '--topic orders --record-size 10 --throughput 20 --print-metrics'.split(' ');
  const produce = (count: number) =>
    tools.linesOf('producerPerformance', ...load, '--num-records', String(count));
  // A cold JVM can spend most of the run connecting, and then no session expires.
  const lines = await produce(1)
    .then(() => produce(RECORDS - 1))
    .finally(() => tools.close());
  const total = (name: string) => {
    const line = lines.find((each) => each.startsWith(`producer-metrics:${name}-total:`));
    return Number(line?.split(' ').at(-1));
  };
  assert.ok(total('successful-reauthentication') > 0, lines.join('\n'));
  for (const name of ['failed-reauthentication', 'record-error', 'connection-close']) {
    assert.is(total(name), 0, name);
  }
}

/** Node 1 is also the first bootstrap address. */
async function breakAndRenewCertificate(cluster: Deployment): Promise<void> {
  const config = join(cluster.operatorFolder, 'cluster.yml');
  const issue = async (file: string, host: string) => {
    await cluster.exec('clients', [BIN, 'cert', 'issue', '1', '--hosts', host, '--config', file]);
    for (const name of ['certs/node-1.crt', 'certs/node-1.key']) {
      cpSync(join(cluster.operatorFolder, name), cluster.path(1, name));
    }
  };
  const mistyped = join(cluster.operatorFolder, 'mistyped.yml');
  writeFileSync(mistyped, readFileSync(config, 'utf8').replace(hostName(1), 'typo.example'));
  await issue(mistyped, 'typo.example');
  const hasError = async () => (await cluster.status()).nodes[0]?.error !== undefined;
  await waitFor('node 1 to load the certificate', hasError, WAIT);
  const status = await cluster.lograft('clients', 'status');
  assert.match(status, /^node 1: .*another host name/m);
  assert.match(status, /^2\*? +running/m);
  assert.match(await cluster.lograft('clients', 'user', 'list'), 'ops');
  await issue(config, hostName(1));
  await cluster.waitUntilHealthy();
}

async function replaceDisk(cluster: Deployment): Promise<void> {
  await cluster.kill(1);
  cluster.eraseDisk(1);
  cluster.start(1);
  const isUnadmitted = async () => (await cluster.status()).nodes[0]?.state === 'stranger';
  await waitFor('node 1 to be reported as unadmitted', isUnadmitted, WAIT);
  assert.match(await cluster.lograft('clients', 'node', 'replace', '1'), 'partitions again');
  await cluster.waitUntilHealthy();
}

test.run();
