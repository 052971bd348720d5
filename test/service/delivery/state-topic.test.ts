/** The name and partitioning of the delivery state topic. */
import { test } from 'uvu';
import * as assert from 'uvu/assert';
import { DELIVERY_TOPIC } from '#src/base/partition-key.js';
import { EMPTY_IMAGE, type TopicImage } from '#src/control/image/image.js';
import { PersistentMap } from '#src/control/image/persistent-map.js';
import { refuseTopicName } from '#src/control/image/topic-name.js';
import { dispatcherOf } from '#src/service/delivery/dispatcher-client.js';
import { refuseInternalTopic } from '#src/service/internal-topics.js';

test("the state topic's name cannot be a user's", () => {
  assert.is(refuseTopicName(`${DELIVERY_TOPIC}2`)?.error, 'INVALID_TOPIC_EXCEPTION');
  assert.is(refuseInternalTopic(EMPTY_IMAGE, DELIVERY_TOPIC)?.error, 'INVALID_REQUEST');
});

test('the mapping to state partitions, on which stored state depends, is unchanged', () => {
  const topic = { partitions: { length: 6 } } as TopicImage;
  const image = { ...EMPTY_IMAGE, topics: PersistentMap.from([['__delivery~state', topic]]) };
  const mapped = [0, 1, 2, 3].map((partition) => dispatcherOf(image, { topicId: 'ab', partition }));
  assert.equal(
    mapped.map((key) => key?.partition),
    [3, 4, 5, 0],
  );
});

test.run();
