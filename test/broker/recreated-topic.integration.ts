/** Offsets committed over the Kafka protocol do not carry over to a new topic of the same name. */
import { test } from 'uvu';
import * as assert from 'uvu/assert';
import { TestCluster } from '../support/cluster.js';
import { commitOffset, coordinatorOf } from '../support/group.js';
import { withAdmin } from '../support/kafkajs-admin.js';
import { waitFor } from '../support/wait-for.js';

test('a topic is re-created while the only replica of the offsets is down', async () => {
  const settings = ['offsets.topic.num.partitions=1', 'offsets.topic.replication.factor=1'];
  const cluster = await TestCluster.start({ settings });
  for (const topic of ['kept', 'again']) {
    await cluster.createTopic(topic, 1);
    await commitOffset(cluster.bootstrap, 'g', topic, 3);
  }
  const coordinator = await coordinatorOf(cluster.bootstrap, 'g');
  await cluster.mustRun(['kill', String(coordinator)]);
  await cluster.mustRun(['topic', 'delete', 'again']);
  await cluster.mustRun(['topic', 'create', 'again', '-p', '1', '-r', '2']);
  await cluster.startNode(coordinator);
  const stored = await waitFor('the offsets', () =>
    withAdmin(cluster, (admin) => admin.fetchOffsets({ groupId: 'g' })),
  );
  const offsets = stored.map(({ topic, partitions }) => [topic, partitions[0]?.offset]);
  assert.equal(offsets, [['kept', '3']]);
  await cluster.down();
});

test.run();
