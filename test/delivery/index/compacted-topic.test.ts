/** The index on three nodes, across a cleaning and a leader change. */
import { test } from 'uvu';
import * as assert from 'uvu/assert';
import { findSubscription } from '#src/control/image/subscriptions.js';
import { KeyedTopic, TOPIC } from '../../partition/compaction/keyed-topic.js';
import {
  ServiceCluster,
  TIMEOUT_MS,
  until,
  valuesOf,
} from '../../service/delivery/service-cluster.js';

test('a new leader delivers what compaction has left of the records that it indexed', async () => {
  const nodes = await ServiceCluster.start();
  const { cluster } = nodes;
  try {
    const configs = {
      'cleanup.policy': 'compact',
      'segment.ms': '2000',
      'min.cleanable.dirty.ratio': '0',
    };
    const topics = [
      { name: TOPIC, partitions: 1, replicationFactor: 3, assignments: null, configs },
    ];
    await nodes
      .node(1)
      .control({ kind: 'createTopics', topics, isValidateOnly: false }, TIMEOUT_MS);
    const rest = { topicId: null, startOffsets: [], configs: {}, isShareGroup: false };
    await nodes
      .node(1)
      .control(
        { kind: 'createSubscription', topic: TOPIC, name: 's', newTopic: null, ...rest },
        TIMEOUT_MS,
      );
    await cluster.settle();
    const leader = () => until('a leader', () => cluster.leaderOf(TOPIC, 0));
    const topic = new KeyedTopic(cluster.brokers, () => cluster.clock.now());
    await topic.write(await leader(), `a=1 ${'b=0 '.repeat(200)}b=2 c=0`);
    await topic.write(await leader(), 'c=3');
    await cluster.clock.advance(3_000);
    await topic.write(await leader(), 'd=4');
    const compacted = () =>
      until('compaction', async () => {
        await cluster.clock.advance(5_000);
        return (await topic.read(await leader())) === 'a=1 b=2 c=3 d=4';
      });
    await compacted();
    const stopped = await leader();
    const service = nodes.node((stopped % 3) + 1);
    await cluster.stop(stopped);
    await nodes.restart(stopped);
    await compacted();
    const image = service.image();
    const subscription = findSubscription(image, image.topics.get(TOPIC)?.topicId ?? '', 's');
    assert.ok(subscription);
    const received = await service.delivery.receive(subscription, {
      countMax: 4,
      waitMs: TIMEOUT_MS,
    });
    assert.equal(valuesOf(received), ['1', '2', '3', '4']);
  } finally {
    await cluster.close();
  }
});

test.run();
