/**
 * A cluster from `lograft init` on three hosts: Kafka's tools manage its users, ACLs and quotas,
 * and four clients keep working while each node in turn is killed. time limit: 600 s
 */
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { test } from 'uvu';
import * as assert from 'uvu/assert';
import { BROKERS, Deployment, NODE_IDS, WAIT } from '../../packages/deployment.js';
import { missingJavaClient } from '../../support/clients.js';
import { missingNetwork } from '../../support/node-network.js';
import { missingCommand, testWith } from '../../support/requires.js';
import { waitFor } from '../../support/wait-for.js';
import { REPOSITORY } from '../../tidy/source-tree.js';
import { KafkaTools } from '../kafka-tools.js';
import { CLIENTS, type Client, curl, PASSWORD } from './clients.js';

const testOnHosts = testWith(
  missingNetwork() ??
    missingJavaClient() ??
    missingCommand('kcat', 'package kcat') ??
    missingCommand('curl', 'package curl'),
  'tool',
);

const running: Pick<Client, 'close'>[] = [];
test.after(async () => {
  for (const program of running) await program.close?.();
});

testOnHosts('kcat, kafkajs, Java and curl use a secured cluster through kill -9', async () => {
  await Deployment.run(join(REPOSITORY, 'dist/bundle/main.js'), async (cluster) => {
    await cluster.secure();
    for (const id of NODE_IDS) await cluster.hosts.assignAddress(id);
    for (const id of NODE_IDS) cluster.start(id);
    await cluster.waitUntilHealthy();
    const config = join(cluster.operatorFolder, 'java.properties');
    const common = ['--bootstrap-server', BROKERS, '--command-config', config];
    const tools = new KafkaTools(common, cluster.hosts.on('clients', ['java']));
    running.push(tools);
    for (const name of Object.keys(CLIENTS)) await provision(tools, name);
    await writeThroughKills(cluster);
    await checkListings(cluster, tools);
    await revoke(cluster, tools);
    const admin = readFileSync(join(cluster.operatorFolder, 'admin.password'), 'utf8').trim();
    const output = [...cluster.log, JSON.stringify(await cluster.status())].join('\n');
    for (const secret of [admin, PASSWORD, 'PRIVATE KEY']) assert.not.match(output, secret);
  });
});

async function provision(tools: KafkaTools, name: string): Promise<void> {
  const scram = [256, 512].map((bits) => `SCRAM-SHA-${bits}=[password=${PASSWORD}]`);
  for (const config of [...scram, 'producer_byte_rate=1000000']) {
    await tools.linesOf('configs', '--alter', '--user', name, '--add-config', config);
  }
  const grant = ['--add', '--allow-principal', `User:${name}`, '--producer', '--consumer'];
  await tools.linesOf(
    'acls',
    ...grant,
    '--topic',
    name,
    '--group',
    name,
    '--transactional-id',
    name,
  );
  await tools.linesOf('topics', '--create', '--topic', name);
}

async function writeThroughKills(cluster: Deployment): Promise<void> {
  const clients = new Map<string, Client>();
  for (const [name, open] of Object.entries(CLIENTS)) {
    const client = await open(cluster);
    running.push(client);
    clients.set(name, client);
  }
  const written: string[] = [];
  const roundTrip = (value: string, via: number) => {
    written.push(value);
    const check = async ([name, client]: [string, Client]) => {
      await client.write(value, via);
      await waitFor(`${name} to read`, async () => (await client.read(via)).includes(value), WAIT);
      assert.equal(await client.read(via), written, name);
    };
    return Promise.all([...clients].map(check));
  };
  await roundTrip('first', 1);
  for (const id of NODE_IDS) {
    await cluster.kill(id);
    await roundTrip(`without ${id}`, (id % NODE_IDS.length) + 1);
    cluster.start(id);
    await cluster.waitUntilHealthy();
  }
  await roundTrip('last', 3);
}

async function checkListings(cluster: Deployment, tools: KafkaTools): Promise<void> {
  const user = (await tools.linesOf('configs', '--describe', '--user', 'java')).join('\n');
  assert.match(user, 'producer_byte_rate=1000000');
  assert.match(user, 'SCRAM-SHA-512=iterations=4096');
  const acls = (await tools.linesOf('acls', '--list', '--group', 'kcat')).join('\n');
  assert.match(acls, 'principal=User:kcat, host=*, operation=READ, permissionType=ALLOW');
  for (const command of ['user', 'acl', 'quota']) {
    assert.match(await cluster.lograft('clients', command, 'list'), 'kafkajs');
  }
}

async function revoke(cluster: Deployment, tools: KafkaTools): Promise<void> {
  const expectStatus = async (status: string, ...login: string[]) => {
    const options = [...login, '-o', '/dev/null', '-w', '%{http_code}'];
    for (const id of NODE_IDS) {
      const ask = () => curl(cluster, id, '/topics/curl/partitions/0/records?offset=0', ...options);
      await waitFor(`${status} from node ${id}`, async () => (await ask()) === status);
    }
  };
  await expectStatus('401');
  await expectStatus('401', '-u', 'curl:wrong');
  await expectStatus('403', '-u', `java:${PASSWORD}`);
  await expectStatus('200', '-u', `curl:${PASSWORD}`);
  await tools.linesOf('acls', '--remove', '--force', '--topic', 'curl');
  await expectStatus('403', '-u', `curl:${PASSWORD}`);
  for (const bits of [256, 512]) {
    await tools.linesOf(
      'configs',
      '--alter',
      '--user',
      'curl',
      '--delete-config',
      `SCRAM-SHA-${bits}`,
    );
  }
  await expectStatus('401', '-u', `curl:${PASSWORD}`);
}

test.run();
