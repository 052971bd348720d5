/** AMQP messages as records, and records of any origin as AMQP messages. */
import { test } from 'uvu';
import * as assert from 'uvu/assert';
import { readAttributes } from '#src/delivery/attributes.js';
import type { FieldValue } from '#src/protocol/amqp/field-table.js';
import { longField, tableFromJson, tableToJson } from '#src/protocol/amqp/field-values.js';
import {
  decodeProperties,
  encodeProperties,
  type Properties,
} from '#src/protocol/amqp/properties.js';
import type { RecordHeader } from '#src/records/record-writer.js';
import { encodeEnvelope } from '#src/service/amqp/envelope.js';
import { publishedMessage, routingKeysOf } from '#src/service/amqp/message.js';
import {
  ENVELOPE_HEADER,
  fitToFrame,
  messageOf,
  recordHeadersOf,
} from '#src/service/amqp/record-mapping.js';

const body = Buffer.from('body');
const published = (properties: Properties) =>
  publishedMessage('ex', 'key', { properties, rawProperties: encodeProperties(properties), body });
const read = (headers: readonly RecordHeader[], key: Buffer | null = null) =>
  messageOf({ key, value: body, headers, timestamp: 5_500 }, 'queue');
const headersOf = (values: Record<string, string>) =>
  Object.entries(values).map(([key, value]) => ({ key, value: Buffer.from(value) }));

const typed = published({
  contentType: 'text/plain',
  priority: 3,
  expiration: '60000',
  headers: new Map<string, FieldValue>([
    ['short', { type: 's', value: -2 }],
    ['long', longField(2n ** 62n + 1n)],
    ['decimal', { type: 'D', value: { scale: 2, digits: 150 } }],
    ...tableFromJson({ nested: { a: [true] }, 'lograft-moved': '1', CC: ['cc'], BCC: ['bcc', 1] }),
  ]),
});

test('properties round-trip exactly, and BCC routes without being a header', () => {
  const message = read(recordHeadersOf(typed));
  assert.equal(message.rawProperties, typed.rawProperties);
  assert.equal([message.exchange, ...routingKeysOf(message)], ['ex', 'key', 'cc', 'bcc']);
  assert.not(message.properties.headers?.has('BCC'));
});

test('other protocols read text, and a publisher cannot set an internal header', () => {
  const headers = recordHeadersOf(typed).filter(({ key }) => key !== ENVELOPE_HEADER);
  assert.equal(readAttributes(headers), { priority: 3, ttlMs: 60_000 });
  assert.equal(Object.fromEntries(headers.map(({ key, value }) => [key, String(value)])), {
    short: '-2',
    long: '4611686018427387905',
    decimal: '1.5',
    nested: '{"a":[true]}',
    CC: '["cc"]',
    'content-type': 'text/plain',
    'amqp-exchange': 'ex',
    'amqp-routing-key': 'key',
    'lograft-priority': '3',
    'lograft-ttl-ms': '60000',
  });
});

test('a record of another protocol gets properties from its headers', () => {
  const given = { 'Content-Type': 'a/b', 'lograft-id': 'id', trace: 't', 'x-death': 'text' };
  const message = read(headersOf({ ...given, ['n'.repeat(256)]: '' }), Buffer.from('k'));
  const { headers = new Map(), ...rest } = decodeProperties(message.rawProperties);
  assert.equal([message.exchange, message.routingKey], ['', 'queue']);
  assert.equal(rest, { contentType: 'a/b', deliveryMode: 2, messageId: 'id', timestamp: 5n });
  assert.equal(tableToJson(headers), { trace: 't', 'x-record-key': 'k' });
});

test('a truncated or altered envelope still yields a valid message', () => {
  const envelope = encodeEnvelope(typed);
  for (const at of envelope.keys()) {
    assert.is(
      read([{ key: ENVELOPE_HEADER, value: envelope.subarray(0, at) }]).routingKey,
      'queue',
    );
    for (const byte of [0, 0x41, 0xff]) {
      const value = Buffer.from(envelope).fill(byte, at, at + 1);
      const message = read([{ key: ENVELOPE_HEADER, value }]);
      decodeProperties(message.rawProperties);
      assert.equal(read(recordHeadersOf(message)).rawProperties, message.rawProperties);
    }
  }
});

test('headers that exceed the frame are omitted, largest first', () => {
  const message = read(headersOf({ a: 'x'.repeat(3_000), b: 'x'.repeat(2_000), c: '' }));
  assert.is(fitToFrame(message, 8_192), message);
  const { headers = new Map() } = decodeProperties(fitToFrame(message, 4_096).rawProperties);
  assert.equal(tableToJson(headers), { b: 'x'.repeat(2_000), c: '', 'x-omitted-headers': 1 });
});

test.run();
