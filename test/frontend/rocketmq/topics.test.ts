/** Creating a topic for a RocketMQ request. */
import { test } from 'uvu';
import * as assert from 'uvu/assert';
import { CONTROL_TIMEOUT_MS, createTopic } from '#src/frontend/rocketmq/topics.js';
import type { ShardService } from '#src/service/service.js';

test('a creation that succeeds late is not reported as failed', async () => {
  const topic = { name: 'orders', isInternal: false };
  const topics = new Map<string, object>();
  let nowMs = 0;
  const service = {
    clock: { monotonicMs: () => nowMs },
    access: { require: () => undefined },
    image: () => ({ topics }),
    control: async () => {
      nowMs += CONTROL_TIMEOUT_MS;
      topics.set(topic.name, topic);
      return { value: [] };
    },
  } as unknown as ShardService;
  assert.is(await createTopic(service, topic.name, 1), topic);
});

test.run();
