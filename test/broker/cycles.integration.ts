/**
 * A thousand partitions come, take records and go, and a thousand clients with them: the node is
 * left with the files that it had at its start, and with no more memory than it takes to breathe.
 */
import { test } from 'uvu';
import * as assert from 'uvu/assert';
import { deleteTopic } from '#src/client/admin.js';
import { withClient } from '#src/cli/with-client.js';
import { TestCluster } from '../support/cluster.js';
import { openFiles, residentBytes } from '../support/process-stats.js';
import { waitFor } from '../support/wait-for.js';
import { askNode } from './node-inspection.js';
import { Recorder } from './recorder.js';

const PARTITIONS = 100;
const ROUNDS = 10;
/** The heap grows to its working size before anything can be said of it. */
const WARM_ROUNDS = 3;
/** Files of the write-ahead log that are made when there is work. */
const SPARE_FILES_MAX = 15;
/** In 8,000 cycles it went up and down by 45 MB, and was where it had been in the end. */
const GROWTH_BYTES_MAX = 64e6;

const cluster = await TestCluster.start({ nodes: 1 });
const { pid } = cluster.process(1);

async function comeAndGo(name: string): Promise<void> {
  await cluster.createTopic(name, PARTITIONS);
  const recorder = new Recorder(cluster, [name]);
  const all = Array.from({ length: PARTITIONS }, (_, partition) => partition);
  await Promise.all(all.map((partition) => recorder.write(name, partition)));
  await recorder.client.close();
  // Each of these is a connection of its own.
  for (let i = 0; i < PARTITIONS; i++) await askNode(cluster, 1);
  const bootstrap = cluster.bootstrap.join(',');
  await withClient({ bootstrap }, (client) => deleteTopic(client, name));
  const isGone = async () => (await askNode(cluster, 1)).replicas.every((r) => r.topic !== name);
  await waitFor(`${name} is gone`, isGone);
}

test('what comes and goes a thousand times leaves nothing', async () => {
  const files = openFiles(pid) + SPARE_FILES_MAX;
  for (let i = 0; i < WARM_ROUNDS; i++) await comeAndGo(`warm-${i}`);
  const bytes = residentBytes(pid);
  for (let i = 0; i < ROUNDS; i++) await comeAndGo(`topic-${i}`);
  await waitFor(`at most ${files} files are open`, () => openFiles(pid) <= files);
  const growth = residentBytes(pid) - bytes;
  assert.ok(growth < GROWTH_BYTES_MAX, `${growth} bytes more`);
});

test.run();
