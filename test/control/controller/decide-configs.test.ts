/** The controller's rules for dynamic broker and group configs. */
import { test } from 'uvu';
import * as assert from 'uvu/assert';
import { decide } from '#src/control/controller/decide.js';
import { groupConfig } from '#src/control/image/dynamic-configs.js';
import { applyRecord, type ClusterImage } from '#src/control/image/image.js';
import { decodeImage, encodeImage } from '#src/control/image/image-codec.js';
import { PersistentMap } from '#src/control/image/persistent-map.js';
import { CONFIGURED_GROUPS_MAX } from '#src/control/limits.js';
import type { Outcome } from '#src/control/operations.js';
import { decisionContext, imageWithBrokers } from '../fixtures.js';

const SESSION = 'consumer.session.timeout.ms';
const IMAGE: ClusterImage = { ...imageWithBrokers(3), featureLevel: 3 };

function set(
  before: ClusterImage,
  type: 'broker' | 'group',
  name: string,
  config: string,
  value: number,
) {
  const changes = [{ name: config, operation: 'set', value: String(value) }] as const;
  const resources = [{ type, name, changes, isReplacement: false }];
  const op = { kind: 'alterDynamicConfigs', resources, isValidateOnly: false } as const;
  const context = decisionContext();
  const topicDefaults = {
    ...context.topicDefaults,
    explicit: { 'group.consumer.min.session.timeout.ms': 1_000 },
  };
  const decision = decide(before, `r${before.appliedOffset}`, op, { ...context, topicDefaults });
  return { image: decision.image, ...(decision.value as [Outcome])[0] };
}

test('nothing is written below feature level 3', () => {
  const before = { ...IMAGE, featureLevel: 2 };
  for (const result of [
    set(before, 'broker', '', 'log.roll.ms', 5),
    set(before, 'group', 'g', SESSION, 50_000),
  ]) {
    assert.is(result.error, 'UNSUPPORTED_VERSION');
    assert.is(result.image, before);
  }
});

test('only a registered broker has configs', () => {
  for (const name of ['4', '01', 'x']) {
    assert.is(set(IMAGE, 'broker', name, 'log.roll.ms', 5).error, 'INVALID_REQUEST');
  }
  const { image } = set(IMAGE, 'broker', '3', 'log.roll.ms', 5);
  assert.equal(image.brokerConfigs.get('3'), { 'log.roll.ms': '5' });
  assert.is(applyRecord(image, { kind: 'unregister-broker', nodeId: 3 }).brokerConfigs.size, 0);
});

test('a session timeout is bounded by the broker settings and the heartbeat interval', () => {
  const messageFor = (ms: number) => String(set(IMAGE, 'group', 'g', SESSION, ms).message);
  assert.match(messageFor(999), 'at least 1000');
  assert.match(messageFor(60_001), 'no more than 60000');
  assert.match(messageFor(5_000), 'greater than consumer.heartbeat.interval.ms');
});

test('a snapshot keeps the configs of a group', () => {
  const { image } = set(IMAGE, 'group', '__proto__', SESSION, 6_000);
  assert.is(groupConfig(decodeImage(encodeImage(image)), '__proto__', SESSION), 6_000);
});

test('the number of groups with configs is bounded', () => {
  const groupConfigs = PersistentMap.from(
    Array.from({ length: CONFIGURED_GROUPS_MAX }, (_, i) => [`g${i}`, { [SESSION]: '7000' }]),
  );
  const full = { ...IMAGE, groupConfigs };
  assert.is(set(full, 'group', 'new', SESSION, 6_000).error, 'POLICY_VIOLATION');
  assert.is(set(full, 'group', 'g0', SESSION, 6_000).error, null);
});

test.run();
