/** The controller's decisions on the topology: cascades, names, policies and bounds. */
import { test } from 'uvu';
import * as assert from 'uvu/assert';
import { Prng } from '#src/base/prng.js';
import { withTimeLimit } from '#src/base/time-limit.js';
import { Draft } from '#src/control/controller/draft.js';
import { removeLostQueues } from '#src/control/controller/topology/decide-queues.js';
import { applyRecord } from '#src/control/image/image.js';
import { decodeImage, encodeImage } from '#src/control/image/image-codec.js';
import { decodeRecord, type MetadataRecord } from '#src/control/image/records.js';
import { isTopologyChange } from '#src/control/image/topology/changes.js';
import { findExchange, findQueue, queueSubscription } from '#src/control/image/topology/lookup.js';
import { matchPolicies } from '#src/control/image/topology/policies.js';
import type { Queue } from '#src/control/image/topology/topology-types.js';
import { TOPOLOGY_SIZE_MAX } from '#src/control/limits.js';
import { createRecord, idOf, imageHash, registerRecord } from '../fixtures.js';
import { TestController } from './test-controller.js';
import {
  bind,
  deleteQueue,
  exchange,
  ownerOn,
  PUT_VHOST,
  policy,
  queue,
  randomChange,
  topologyViolation,
  VHOST,
} from './topology-model.js';

let c: TestController;
test.before.each(() => {
  c = new TestController();
});

const found = (name: string, vhost = VHOST) => findQueue(c.image, vhost, name) as Queue;
const deliveryOf = (name: string) => queueSubscription(c.image, found(name))?.policy;

function commit(...records: MetadataRecord[]): void {
  c.image = records.reduce(applyRecord, c.image);
}

test('random changes keep the invariants, also on a replica restored from snapshots', () => {
  const random = new Prng(7);
  let replica = c.image;
  for (let step = 0; step < 600; step++) {
    const change = randomChange(random, c.image);
    const { error, records } = c.decide(change);
    assert.ok(error === null || records.length === 0);
    assert.equal(c.decide(change).records, [], 'a repetition writes nothing');
    replica = records.map(decodeRecord).reduce(applyRecord, replica);
    assert.is(topologyViolation(replica), null);
    if (step % 50 === 0) replica = decodeImage(encodeImage(replica));
  }
  assert.is(imageHash(replica), imageHash(c.image));
});

test('deleting a topic removes its queue and a chain of auto-delete exchanges', () => {
  const names = ['x1', 'x2', 'x3', 'x4'];
  c.apply(
    queue('a'),
    queue('b'),
    ...names.map((x) => exchange(x, 'topic', { isAutoDelete: true })),
  );
  c.apply(bind('x1', 'a'), bind('x2', 'x1'), bind('x3', 'x2'), bind('x3', 'b'));
  commit({ kind: 'delete-topic', topicId: found('a').topicId });
  assert.is(names.filter((name) => findExchange(c.image, VHOST, name)).join(), 'x3,x4');
  assert.is(topologyViolation(c.image), null);
});

test('exclusive queues end with the process of their owner', () => {
  const owner = ownerOn(c.image, 1, 1);
  c.apply(queue('a', { owner }), queue('b', { owner: ownerOn(c.image, 2, 2) }), queue('c'));
  commit(registerRecord(1));
  const draft = new Draft(c.image);
  assert.ok(removeLostQueues(draft));
  c.image = draft.image;
  assert.is(['a', 'b', 'c'].filter((name) => found(name)).join(), 'b,c');
  assert.is(c.decide(queue('a', { owner })).error, 'STALE_BROKER_EPOCH');
});

test('every queue gets its own topic, and no vhost reaches the queues of another', () => {
  c.apply(queue('jobs'));
  assert.is(found('amqp.jobs', '/'), undefined);
  const names = ['a.b', 'a_b', 'a:b', 'a b', '..', 'amqp.jobs', '__consumer_offsets'];
  c.apply(...[...names, 'n'.repeat(255)].map((name) => queue(name, { vhost: '/' })));
  assert.equal(
    names.map((name) => found(name, '/').topic.replace(/\w{12}$/, '#')),
    ['a.b', 'a_b-#', 'a-b-#', 'a-b-#', '..-#', 'amqp.jobs-#', '__consumer_offsets-#'],
  );
});

test('an ordinary topic serves as a queue, and is neither changed nor deleted', () => {
  commit(createRecord('events', idOf('other', 1), 3, [1, 2, 3]));
  const topic = c.image.topics.get('events');
  c.apply(policy('p', { 'max-age': '1s', expires: 1 }, { vhost: '/' }));
  for (const type of ['classic', 'stream']) {
    c.apply(queue('events', { vhost: '/', arguments: { 'x-queue-type': type } }));
    assert.equal(found('events', '/').settings, {});
    c.apply(deleteQueue('events', '/'));
  }
  assert.is(c.image.topics.get('events'), topic);
  assert.equal([c.image.subscriptions.size, c.image.topology.queues.size], [0, 0]);
});

test('the policy of the highest priority applies to old and new queues', () => {
  const limits = (name: string) => `${deliveryOf(name)?.ttlMs} ${deliveryOf(name)?.lengthMax}`;
  c.apply(queue('a', { arguments: { 'x-message-ttl': 50, 'x-max-length': 9 } }), queue('keep'));
  c.apply(policy('low', { 'message-ttl': 70, 'max-length': 5 }, { pattern: '^(?!keep)' }));
  c.apply(policy('high', { 'message-ttl': 90 }, { pattern: 'b', priority: 1 }), queue('b'));
  assert.equal(['a', 'b', 'keep'].map(limits), ['50 5', '90 null', 'null null']);
  c.apply({ type: 'deletePolicy', vhost: VHOST, name: 'high' });
  assert.is(limits('b'), '70 5');
  c.apply({ type: 'deletePolicy', vhost: VHOST, name: 'low' });
  assert.equal(['a', 'b'].map(limits), ['50 9', 'null null']);
});

test('policies reach quorum queues, streams and predeclared exchanges', () => {
  c.apply({ ...PUT_VHOST, defaultQueueType: 'quorum' }, queue('q'));
  c.apply(queue('s', { arguments: { 'x-queue-type': 'stream' } }));
  const retention = () => c.image.topics.get('amqp.s')?.configs['retention.ms'];
  assert.equal([deliveryOf('q')?.attemptsMax, retention()], [21, '-1']);
  c.apply(policy('p', { 'delivery-limit': -1, 'max-age': '2m', 'alternate-exchange': 'x' }));
  assert.equal([deliveryOf('q')?.attemptsMax, retention()], [null, '120000']);
  assert.is(findExchange(c.image, VHOST, 'amq.topic')?.alternate, 'x');
});

test('a policy that does not fit in one batch is completed by repeating it', () => {
  const large = { arguments: { note: 'n'.repeat(16_000) } };
  for (let i = 0; i < 80; i++) c.apply(queue(`q${i}`, large));
  const { error, isChanged } = c.decide(policy('p', { 'message-ttl': 1 }));
  assert.equal([error, isChanged, c.image.topology.policies.size], ['POLICY_VIOLATION', true, 0]);
  c.apply(policy('p', { 'message-ttl': 1 }));
  for (let i = 0; i < 80; i++) assert.is(deliveryOf(`q${i}`)?.ttlMs, 1);
});

test('a pattern gets 50 ms for a name, and survives slices that a pause takes', () => {
  c.apply(queue('aaa'));
  c.apply(policy('p', { expires: 1 }, { pattern: '^(?!amq\\.)(a+)+$' }));
  const { topology } = c.image;
  const match = (name: string, lostMs: number) => {
    const queues = [{ ...found('aaa'), name }];
    let usedMs = 0;
    const result = matchPolicies(topology, VHOST, queues, (ms, work) => {
      usedMs += ms;
      if (lostMs === 0) withTimeLimit(ms, work);
      else if (usedMs > lostMs) work();
    });
    return ['error' in result ? 'refused' : result[0]?.name, usedMs];
  };
  assert.equal(match(`${'a'.repeat(200)}b`, 0), ['refused', 50]);
  assert.equal(match('aaa', 30), ['p', 40]);
});

test('invalid and runaway policies are refused', () => {
  c.apply(queue(`${'a'.repeat(200)}b`));
  const problems = {
    '(': 'Invalid regular',
    '\\Aa': 'not supported',
    '^(a+)+$': 'too long',
    '(a?){999999999}': 'too long',
  };
  for (const [pattern, text] of Object.entries(problems)) {
    assert.match(c.decide(policy('p', { expires: 1 }, { pattern })).message ?? '', text);
  }
  assert.match(c.decide(policy('p', { 'ha-mode': 'all' })).message ?? '', "'ha-mode': not a");
  assert.is(c.image.topology.policies.size, 0);
});

test('the topology is bounded, and needs feature level 3', () => {
  const deep = `{"a":${'['.repeat(9)}${']'.repeat(9)}}`;
  for (const json of [deep, '{"__proto__":1}', '{"a":"\\ud800"}', `{"a":"${'a'.repeat(2e4)}"}`]) {
    assert.not(isTopologyChange(queue('a', { arguments: JSON.parse(json) })));
  }
  c.apply(queue('a'));
  c.image = { ...c.image, topology: { ...c.image.topology, size: TOPOLOGY_SIZE_MAX } };
  assert.match(c.decide(bind('amq.topic', 'a')).message ?? '', 'at their limit');
  c.apply(queue('a'), deleteQueue('a'));
  c.image = { ...c.image, featureLevel: 2 };
  assert.is(c.decide(queue('a')).error, 'UNSUPPORTED_VERSION');
});

test.run();
