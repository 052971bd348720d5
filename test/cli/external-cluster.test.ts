/** Commands find a cluster that has no cluster.json: by cluster.yml, or by one node's address. */
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { describeCluster, observeAll } from '#src/cli/cluster/cluster-status.js';
import { diagnose } from '#src/cli/cluster/diagnosis.js';
import { anotherNode, bootstrapOf, findCluster, locateCluster } from '#src/cli/cluster/locate.js';
import { checkPorts } from '#src/cli/cluster/ports.js';
import { plainNode } from '#src/config/node.js';
import { startCluster } from '#src/testing/start-cluster.js';
import { test } from 'uvu';
import * as assert from 'uvu/assert';
import { multiHostExample } from '../packages/deployment.js';
import { tempDir } from '../support/temp-dir.js';

function configFile(text: string): string {
  const path = join(tempDir('external'), 'cluster.yml');
  writeFileSync(path, text);
  return path;
}

test('the multi-host example of cluster.yml loads and names its brokers', async () => {
  const config = configFile(multiHostExample());
  assert.equal(
    await bootstrapOf({ config }),
    [1, 2, 3].map((id) => ({ host: `node${id}.example.internal`, port: 9092 })),
  );
  assert.match(await locateCluster({ config }).then(String, String), 'needs a cluster that');
});

test('nodes with equal ports are not started on one machine', async () => {
  const checked = checkPorts([1, 2].map((id) => plainNode(id, '127.0.0.1', 9092)));
  assert.match(await checked.then(String, String), 'cannot share this machine');
});

test('a loopback cluster that never ran is not looked for on its ports', async () => {
  const found = bootstrapOf({ config: configFile('') });
  assert.match(await found.then(String, String), 'there is no cluster in');
});

test('one address reveals all members, including one that is down', async () => {
  const nodes = await startCluster({ nodes: 3 });
  try {
    nodes.kill(1);
    const cluster = await findCluster({ bootstrap: nodes.brokers[1] as string });
    const observed = await observeAll(cluster.state, 30_000);
    const status = describeCluster(cluster.dataDir, cluster.state, observed);
    assert.equal(
      status.nodes.map(({ kafka, state }) => [kafka, state]),
      nodes.brokers.map((address, i) => [address, i === 0 ? 'stopped' : 'running']),
    );
    const [problem] = diagnose(cluster.dataDir, status, observed).problems;
    assert.match(problem?.help ?? '', 'lograft broker --id 1');
    assert.is((await anotherNode(cluster, 2)).id, 3);
  } finally {
    await nodes.close();
  }
});

test.run();
