/** A cluster on the IPv6 loopback address, with TLS between nodes and for SCRAM clients. */
import { writeFileSync } from 'node:fs';
import { networkInterfaces } from 'node:os';
import { join } from 'node:path';
import { test } from 'uvu';
import * as assert from 'uvu/assert';
import { writeCertificates } from '../support/certificates.js';
import { type ClusterStatus, lograft, TestCluster } from '../support/cluster.js';
import { testWith } from '../support/requires.js';
import { tempDir } from '../support/temp-dir.js';

const hasIpv6 = Object.values(networkInterfaces())
  .flat()
  .some((one) => one?.address === '::1');

testWith(hasIpv6 ? null : 'needs the address ::1', 'tool')('commands work over IPv6', async () => {
  const folder = tempDir();
  const { tls, caFile } = await writeCertificates(folder);
  const passwordFile = join(folder, 'password');
  writeFileSync(passwordFile, 'secret', { mode: 0o600 });
  const env = {
    ...process.env,
    LOGRAFT_CLIENT_TLS_CA: caFile,
    LOGRAFT_CLIENT_SASL_USER: 'admin',
    LOGRAFT_CLIENT_SASL_PASSWORD: 'secret',
  };
  const cluster = await TestCluster.start({
    env,
    settings: ['host=::1'],
    config: {
      tls,
      peers: { security: 'tls' },
      listeners: [{ name: 'kafka', tls: true, sasl: ['SCRAM-SHA-512'] }, { name: 'http' }],
      initialUsers: [{ name: 'admin', passwordFile }],
    },
  });
  const addresses = cluster.nodeIds.map((id) => `[::1]:${cluster.address('kafka', id).port}`);
  const remote = async (args: string[], input = '') => {
    const result = await lograft([...args, '--bootstrap', String(addresses[0])], { env, input });
    assert.is(result.status, 0, result.stderr);
    return result.stdout;
  };
  await remote(['topic', 'create', 'orders', '--partitions', '1']);
  await remote(['produce', 'orders'], 'one\n');
  const { nodes, topics } = JSON.parse(await remote(['status', '--format=json'])) as ClusterStatus;
  assert.equal(
    nodes.map(({ kafka }) => kafka),
    addresses,
  );
  assert.is(topics.find(({ name }) => name === 'orders')?.partitions[0]?.highWatermark, 1);
  assert.ok((await fetch(`http://[::1]:${cluster.address('http').port}/topics/orders`)).ok);
  await cluster.down();
});

test.run();
