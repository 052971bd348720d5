/** Messages survive a round trip through records, and any record maps to a message. */
import { test } from 'uvu';
import * as assert from 'uvu/assert';
import { isDeepStrictEqual } from 'node:util';
import { Prng } from '#src/base/prng.js';
import { checkPublishHeaders } from '#src/delivery/attributes.js';
import type { LogRecord } from '#src/records/records.js';
import { matchesPattern, partsOf } from '#src/service/destinations/destination.js';
import { BODY_KINDS, type Message, type Property } from '#src/service/destinations/message.js';
import { messageOf, recordOf } from '#src/service/destinations/record-mapping.js';
import { scheduleOf } from '#src/service/destinations/schedule.js';
import { logNameOf, topicOf } from '#src/service/destinations/topic-names.js';
import { int, textMessage } from './messages.js';

const NOW_MS = 1_700_000_000_000;
const FROM = { topicId: 'T', partition: 0, isTopic: false };
const ENVELOPE = {
  destination: { kind: 'queue', name: 'q' },
  user: 'ann',
  sender: null,
  isTyped: true,
  nowMs: NOW_MS,
  dueAtMs: null,
  isRepeat: false,
} as const;
const TEXTS = ['a', '5', 'true', ' ', '<b>', 'é😀', 'a:b\n\0', '__proto__', 'x'.repeat(300)];

function randomBytes(random: Prng): Buffer {
  return Buffer.from(Array.from({ length: random.int(0, 6) }, () => random.int(0, 256)));
}

function randomProperty(random: Prng): Property {
  return random.pick<Property>([
    { type: 'string', value: random.pick(['', ...TEXTS]) },
    { type: 'char', value: random.pick(['a', 'é', '\0']) },
    { type: 'boolean', value: random.pick([true, false]) },
    { type: 'byte', value: random.int(-128, 128) },
    { type: 'short', value: random.pick([-32_768, 32_767]) },
    { type: 'int', value: random.pick([-(2 ** 31), 2 ** 31 - 1, 0]) },
    { type: 'long', value: random.pick([-(2n ** 63n), 2n ** 63n - 1n]) },
    { type: 'float', value: Math.fround(random.pick([0.1, 3.4e38])) },
    { type: 'double', value: random.pick([Number.NaN, -Infinity, -0, 5e-324, 1e21, 1.5]) },
    { type: random.pick(['bytes', 'nested'] as const), value: randomBytes(random) },
    { type: 'null', value: null },
  ]);
}

function randomMessage(random: Prng): Message {
  const maybe = <T>(value: T) => random.pick([value, null]);
  const names = Array.from({ length: random.int(0, 5) }, () =>
    random.pick([...TEXTS, 'x-record-key', 'content-type', 'amqp-type']),
  );
  return {
    id: random.pick(TEXTS),
    bodyKind: random.pick(BODY_KINDS),
    body: maybe(randomBytes(random)),
    properties: new Map(names.map((name) => [name, randomProperty(random)])),
    correlationId: maybe(random.pick(['', ...TEXTS])),
    replyTo: maybe({
      kind: random.pick(['queue', 'topic', 'temp-queue', 'temp-topic'] as const),
      name: random.pick(['a.b', 'topic://c', 'ID:host-1:1:1']),
    }),
    type: maybe(random.pick(TEXTS)),
    groupId: maybe(random.pick(TEXTS.slice(0, -1))),
    groupSequence: random.int(-1, 3),
    priority: random.int(0, 10),
    timestampMs: random.pick([0, NOW_MS - 5]),
    expiresAtMs: random.pick([0, NOW_MS - 1, NOW_MS + 60_000, 9e15]),
    isPersistent: random.pick([true, false]),
    extras: maybe({ protocol: 'openwire', bytes: randomBytes(random) }),
  };
}

function stored(message: Message): LogRecord {
  const { key = null, value, headers } = recordOf(message, ENVELOPE);
  return { offset: 7, timestamp: NOW_MS, key, value, headers };
}

function foreign(value: Buffer | null, texts: Record<string, string> = {}, key?: string) {
  const headers = Object.entries(texts).map(([key, text]) => ({ key, value: Buffer.from(text) }));
  const record = { offset: 7, timestamp: NOW_MS, value, headers };
  return messageOf({ ...record, key: key === undefined ? null : Buffer.from(key) }, FROM);
}

test('a message comes back exactly, from a record that passes the publish rules', () => {
  for (let seed = 1; seed <= 2_000; seed++) {
    const message = randomMessage(new Prng(seed));
    const record = stored(message);
    checkPublishHeaders(record.headers);
    const expected = { ...message, user: 'ann', originalDestination: null };
    assert.ok(isDeepStrictEqual(messageOf(record, FROM), expected), `seed ${seed}`);
  }
});

test('a record with forged headers still maps to a valid message', () => {
  for (let seed = 1; seed <= 2_000; seed++) {
    const random = new Prng(seed);
    const record = stored(randomMessage(random));
    const headers = record.headers.map(({ key, value }) => {
      const other = random.pick(record.headers).value;
      return { key, value: random.pick([value, other, null, randomBytes(random)]) };
    });
    const message = messageOf({ ...record, headers }, FROM);
    const { priority, timestampMs, expiresAtMs, groupSequence } = message;
    assert.ok(BODY_KINDS.includes(message.bodyKind) && priority >= 0 && priority <= 9);
    assert.ok([timestampMs, expiresAtMs, groupSequence].every(Number.isInteger), `seed ${seed}`);
  }
});

test("another protocol's record is text if its content type or its bytes say so", () => {
  const kindOf = (value: Buffer | null, type?: string) =>
    foreign(value, type === undefined ? {} : { 'content-type': type }).bodyKind;
  assert.is(kindOf(null), 'none');
  assert.is(kindOf(Buffer.from('é\r\n')), 'text');
  assert.is(kindOf(Buffer.from('a\0')), 'bytes');
  assert.is(kindOf(Buffer.from([0xff]), 'text/plain'), 'bytes');
  assert.is(kindOf(Buffer.from('{}'), 'application/ld+json; charset=utf-8'), 'text');
  assert.is(kindOf(Buffer.from('{}'), 'application/octet-stream'), 'bytes');
});

test('the key, headers and AMQP properties cross protocols', () => {
  const message = foreign(null, { color: 'red', 'amqp-reply-to': 'r', 'lograft-id': 'x' }, 'k');
  assert.is(message.id, 'ID:lograft-T-0:1:1:1:7');
  assert.equal(message.replyTo, { kind: 'queue', name: 'r' });
  assert.equal(Object.fromEntries(message.properties), {
    color: { type: 'string', value: 'red' },
    'x-record-key': { type: 'string', value: 'k' },
  });
  assert.equal(stored(message).key, Buffer.from('k'));
  assert.throws(() => stored(textMessage('', {}, { 'jms-user': int(1) })), /reserved/);
});

test("the key of a dead letter from the shared log is its topic's name", () => {
  const moved = { 'lograft-moved': 'dead-letter', 'lograft-dead-letter-reason': 'expired' };
  const letter = foreign(null, { ...moved, 'lograft-origin-topic': 'pubsub' }, 'a/b');
  assert.equal(letter.originalDestination, { kind: 'topic', name: 'a.b' });
  assert.equal([...letter.properties.keys()], ['dlqDeliveryFailureCause']);
});

test('a schedule gives the due time of each copy, and has bounds', () => {
  const schedule = (properties: Record<string, Property>) =>
    scheduleOf(textMessage('', {}, properties), 1_000);
  const repeated = schedule({ AMQ_SCHEDULED_PERIOD: int(10), AMQ_SCHEDULED_REPEAT: int(2) });
  assert.equal(repeated.dueTimesMs, [null, 1_010, 1_020]);
  assert.is(repeated.message.properties.size, 0);
  assert.throws(() => schedule({ AMQ_SCHEDULED_REPEAT: int(-1) }), /from 0 to 1000/);
  assert.throws(() => schedule({ AMQ_SCHEDULED_CRON: { type: 'string', value: '*' } }), /CRON/);
});

test('names: composites, wildcards, and their form in the shared log', () => {
  assert.equal(partsOf({ kind: 'queue', name: 'a, topic://b,a' }), [
    { kind: 'queue', name: 'a' },
    { kind: 'topic', name: 'b' },
  ]);
  for (const name of ['', ',', 'a\n', 'é'.repeat(128)]) {
    assert.throws(() => partsOf({ kind: 'queue', name }), /name/);
  }
  const matching = (pattern: string) =>
    ['a', 'a.b', 'a.b.c', 'ab'].filter((name) => matchesPattern(pattern, name));
  assert.equal(matching('a.*'), ['a.b']);
  assert.equal(matching('a.>'), ['a', 'a.b', 'a.b.c']);
  assert.is(logNameOf({ kind: 'topic', name: 'a/b+.*.>' }), 'a.b*/+/#');
  assert.equal(topicOf('a.b*/c'), { kind: 'topic', name: 'a/b+.c' });
  assert.throws(() => logNameOf({ kind: 'topic', name: 'a*' }), /whole words/);
});

test.run();
