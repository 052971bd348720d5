/** How dynamic group configs and broker settings combine for a consumer group. */
import { test } from 'uvu';
import * as assert from 'uvu/assert';
import { consumerSettings } from '#src/broker/runtime/consumer-settings.js';
import { defaultSettings } from '#src/config/settings.js';
import { EMPTY_IMAGE } from '#src/control/image/image.js';

test('group configs override the broker settings within their bounds', () => {
  const groupConfigs = EMPTY_IMAGE.groupConfigs.with('g', {
    'consumer.session.timeout.ms': '50000',
    'consumer.heartbeat.interval.ms': '20000',
  });
  const timesOf = (groupId: string): number[] => {
    const settings = consumerSettings(defaultSettings(), { ...EMPTY_IMAGE, groupConfigs }, groupId);
    return [settings.sessionTimeoutMs, settings.heartbeatIntervalMs];
  };
  assert.equal(timesOf('g'), [50_000, 15_000]);
  assert.equal(timesOf('other'), [45_000, 5_000]);
});

test.run();
