/** Topic names, message ids and the record mapping of the RocketMQ front end. */
import fc from 'fast-check';
import { test } from 'uvu';
import * as assert from 'uvu/assert';
import { refuseTopicName } from '#src/control/image/topic-name.js';
import { decodeProperties, encodeProperties } from '#src/frontend/rocketmq/codec/message.js';
import {
  encodeHost,
  formatHost,
  messageId,
  restoreOffset,
  splitBrokerOffset,
} from '#src/frontend/rocketmq/codec/message-id.js';
import { messageOf, recordOf } from '#src/frontend/rocketmq/record-mapping.js';
import { rocketNameOf, topicNameOf } from '#src/service/access/rocketmq-names.js';
import { brokerOffsetOf } from './wire.js';

const SEEDED = { seed: 34, numRuns: 500 };

test('every accepted name maps to a legal topic, and back', () => {
  assert.equal(['a-b_c', '%RETRY%ns%g', '%DLQ%g', 'ns%t', 'a|b'].map(topicNameOf), [
    ...['a-b_c', 'rocketmq.retry.ns.g', 'rocketmq.dlq.g', 'ns.t', 'a.-.b'],
  ]);
  assert.equal(['', 'a.b', '../x', 'é', 'rocketmq%retry%g', 'a%-%b'].filter(topicNameOf), []);
  const part = fc.constantFrom('%', '|', '-', 'a', '%RETRY%', '%DLQ%', 'rocketmq', 'retry');
  const property = fc.property(fc.array(part, { maxLength: 6 }), (parts) => {
    const name = `${parts.join('')}x`;
    const topic = topicNameOf(name);
    return topic === null || (refuseTopicName(topic) === null && rocketNameOf(topic) === name);
  });
  fc.assert(property, SEEDED);
});

test('a message id finds its offset, also beyond 2^40', () => {
  const numbers = fc.integer({ min: 1, max: 2 ** 23 - 1 });
  const offsets = fc.integer({ min: 0, max: 2 ** 50 });
  const retained = fc.integer({ min: 1, max: 2 ** 40 });
  const property = fc.property(numbers, offsets, retained, (partitionNumber, offset, count) => {
    const id = messageId(encodeHost('10.0.0.1', 9876), { partitionNumber, offset });
    assert.match(id, /^0A00000100002694[0-7][\dA-F]{15}$/);
    const split = splitBrokerOffset(BigInt(brokerOffsetOf(id)));
    assert.is(split.partitionNumber, partitionNumber);
    assert.is(restoreOffset(split.offset, offset + count), offset);
  });
  fc.assert(property, SEEDED);
});

test('hosts of both families are encoded', () => {
  const hex = (host: string) => encodeHost(host, 1).subarray(0, -4).toString('hex');
  assert.is(hex('::ffff:127.0.0.1'), '7f000001');
  assert.is(hex('::1'), `${'0'.repeat(31)}1`);
  assert.is(hex('fe80::%eth0'), `fe80${'0'.repeat(28)}`);
  assert.is(hex('example.test'), '00000000');
  assert.is(formatHost(encodeHost('1::2', 9)), '0001:0000:0000:0000:0000:0000:0000:0002:9');
});

test('a message survives its record', () => {
  const given = { KEYS: 'a b', TAGS: 't'.repeat(300), UNIQ_KEY: 'id', ['__proto__']: '日本' };
  const message = {
    ...{ body: Buffer.from('x'), flag: -7, bornAtMs: 5, reconsumeTimes: 2 },
    bornHost: encodeHost('1::2', 65_535),
    properties: new Map([['CLUSTER', 'DefaultCluster'], ...Object.entries(given)]),
  };
  assert.equal(messageOf(recordOf(message, 9)), message);
});

test("another protocol's headers cannot forge or overflow the properties", () => {
  const header = (key: string, text: string) => ({ key, value: Buffer.from(text) });
  const headers = [
    ...[header('a', 'x\x02TAGS\x01forged'), header('big', 'y'.repeat(40_000))],
    ...[header('rocketmq-born', 'junk'), header('lograft-moved', 'redrive'), header('z', '1')],
  ];
  const { properties, bornAtMs } = messageOf({ key: null, value: null, headers, timestamp: 3 });
  assert.equal([...decodeProperties(encodeProperties(properties)).keys()], ['CLUSTER', 'a', 'z']);
  assert.is(bornAtMs, 3);
});

test.run();
