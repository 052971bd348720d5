/** The controller's rules for queues and subscriptions, and the policies that result. */
import { test } from 'uvu';
import * as assert from 'uvu/assert';
import { decide } from '#src/control/controller/decide.js';
import type { ClusterImage } from '#src/control/image/image.js';
import { decodeImage, encodeImage } from '#src/control/image/image-codec.js';
import { findSubscription, subscriptionById } from '#src/control/image/subscriptions.js';
import { type Configs, effectiveConfigs } from '#src/control/image/topic-config.js';
import {
  type CreateSubscriptionOp,
  changesOf,
  type DecidedOp,
  type Outcome,
} from '#src/control/operations.js';
import { decisionContext, imageWithBrokers } from '../fixtures.js';

const context = decisionContext();
let image: ClusterImage;

test.before.each(() => {
  image = { ...imageWithBrokers(3), featureLevel: 3 };
});

/** Returns the error, and checks that a refused operation has written nothing. */
function run(op: DecidedOp): string {
  const decision = decide(image, `r${image.appliedOffset}`, op, context);
  const [{ error, message }] = [decision.value].flat() as [Outcome];
  assert.is(decision.values.length === 0, error !== null);
  image = decision.image;
  return error === null ? 'ok' : `${error} ${message}`;
}

function subscribe(topic: string, name: string, more: Partial<CreateSubscriptionOp> = {}): string {
  const blank = {
    newTopic: null,
    topicId: null,
    startOffsets: [],
    configs: {},
    isShareGroup: false,
  };
  return run({ kind: 'createSubscription', topic, name, ...blank, ...more });
}

function createQueue(name: string, configs: Configs = {}, topicConfigs: Configs = {}): string {
  const newTopic = { partitions: 2, replicationFactor: 3, configs: topicConfigs };
  return subscribe(name, name, { newTopic, configs });
}

function alter(topic: string, values: Record<string, string | null>): string {
  return run({
    kind: 'alterSubscription',
    topic,
    name: topic,
    changes: changesOf(values),
    topicChanges: [],
  });
}

function configureGroup(name: string, values: Configs): string {
  const resource = {
    type: 'group',
    name,
    changes: changesOf(values),
    isReplacement: false,
  } as const;
  return run({ kind: 'alterDynamicConfigs', resources: [resource], isValidateOnly: false });
}

function subscription(topic: string, name = topic) {
  const found = findSubscription(image, image.topics.get(topic)?.topicId ?? '', name);
  assert.ok(found, `${topic} has ${name}`);
  return found;
}

test('nothing is written below feature level 3', () => {
  image = { ...image, featureLevel: 2 };
  assert.match(createQueue('q'), 'UNSUPPORTED_VERSION');
  const topic = {
    name: 'q',
    partitions: 1,
    replicationFactor: 1,
    assignments: null,
    configs: { 'queue.enable': 'true' },
  };
  assert.match(run({ kind: 'createTopics', topics: [topic], isValidateOnly: false }), 'level 3');
});

test('a queue is created with its dead-letter queue, and survives a snapshot', () => {
  createQueue('q', {
    'dead.letter.topic': 'dead',
    'retry.delays': '5s, 30s,10m',
    'lease.ms': '2m',
  });
  const bytes = encodeImage(image);
  image = decodeImage(bytes);
  assert.equal(encodeImage(image), bytes);
  const { retryDelaysMs, leaseMs, attemptsMax } = subscription('q').policy;
  assert.equal([retryDelaysMs, leaseMs, attemptsMax], [[5_000, 30_000, 600_000], 120_000, 5]);
  assert.is(subscription('dead').policy.attemptsMax, null);
});

test('an invalid setting creates nothing, and the error names the cause', () => {
  const cases: [string, string, RegExp][] = [
    ['retry.delays', '5s,soon', /Delay 2 must be a duration/],
    ['retry.delays', '-1', /Delay 1/],
    ['lease.ms', '13h', /no more than/],
    ['delivery.limit', '0', /positive/],
    ['filter.sql', 'a = = 1', /character 5/],
    ['filter.tag', 'a ||', /character 5/],
    ['dead.letter.topic', 'q', /cycle: q -> q/],
    ['dead.letter.topic', 'a b', /name is invalid/],
    ['dead.letter.topic', '__consumer_offsets', /internal/],
    ['lease', '1', /Unknown subscription config/],
  ];
  for (const [name, value, cause] of cases)
    assert.match(createQueue('q', { [name]: value }), cause);
  assert.match(createQueue('q', {}, { 'retention.ms': '5' }), 'retention.ms must be -1');
  assert.match(createQueue('q', {}, { 'cleanup.policy': 'compact' }), 'must be delete');
});

test('a dead-letter cycle is refused, also through group configs', () => {
  createQueue('a', { 'dead.letter.topic': 'b' });
  alter('b', { 'dead.letter.topic': 'c' });
  const back = { 'dead.letter.topic': 'a' };
  assert.match(alter('c', back), 'c -> a -> b -> c');
  assert.match(configureGroup('c', back), 'c -> a -> b -> c');
  assert.is(configureGroup('g', back), 'ok');
  assert.match(subscribe('b', 'g'), 'b -> a -> b');
});

test('own settings precede group configs, which precede the defaults', () => {
  createQueue('q');
  subscribe('q', 'g', { isShareGroup: true, configs: { ordering: 'key' } });
  const [untouched, before] = [subscription('q'), subscription('q', 'g').policy];
  assert.equal([before.attemptsMax, before.isReadCommitted], [5, false]);
  configureGroup('g', { ordering: 'none', 'share.delivery.count.limit': '2' });
  assert.equal(subscription('q', 'g').policy, { ...before, attemptsMax: 2 });
  assert.is(subscription('q'), untouched);
});

test("neither the broker's retention nor a reset of its configs deletes a queue's messages", () => {
  createQueue('q');
  const topics = [{ name: 'q', changes: changesOf({ 'queue.enable': null }) }];
  run({ kind: 'alterConfigs', topics, isValidateOnly: false });
  const cluster = { 'log.retention.bytes': '1', 'log.cleanup.policy': 'compact' };
  const configs = effectiveConfigs(image.topics.get('q')?.configs ?? {}, {
    ...context.topicDefaults,
    cluster,
  });
  const names = ['retention.ms', 'retention.bytes', 'cleanup.policy'];
  assert.equal(
    names.map((name) => configs[name]),
    ['-1', '-1', 'delete'],
  );
});

test('deleting a topic deletes its subscriptions, even if its name is reused', () => {
  createQueue('q');
  subscribe('q', 'g');
  assert.match(subscribe('q', 'g'), 'DUPLICATE_RESOURCE');
  const { id, topicId } = subscription('q');
  run({ kind: 'deleteTopics', topics: [{ name: 'q' }] });
  assert.equal([image.subscriptions.size, image.subscriptionsByTopic.size], [0, 0]);
  createQueue('q');
  assert.is(subscriptionById(image, id), undefined);
  assert.match(subscribe('q', 'g', { topicId, startOffsets: [9] }), 'recreated');
});

test.run();
