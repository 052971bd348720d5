/** OpenWire's encodings, and the bodies that other protocols see. */
import { deflateSync } from 'node:zlib';
import { test } from 'uvu';
import * as assert from 'uvu/assert';
import { inflate, toBody, toContent } from '#src/frontend/openwire/body-mapping.js';
import { decodeFrame } from '#src/frontend/openwire/codec/marshal.js';
import { decodeModified, encodeModified } from '#src/frontend/openwire/codec/modified-utf8.js';
import {
  decodeMap,
  decodeStream,
  encodeMap,
  type Primitive,
} from '#src/frontend/openwire/codec/primitives.js';
import type { Draft } from '#src/frontend/openwire/codec/structures.js';
import { isReadableName, readableName } from '#src/frontend/openwire/destination-names.js';
import { parseMessageId } from '#src/frontend/openwire/message-mapping.js';
import { frameOf } from './raw-client.js';

const hex = (text: string) => Buffer.from(text.replaceAll(' ', ''), 'hex');

test('modified UTF-8 encodes code units, and U+0000 in two bytes', () => {
  const [text, bytes] = ['a\0é😀\ud800', hex('61 c080 c3a9 eda0bd edb880 eda080')];
  assert.ok(encodeModified(text).equals(bytes));
  assert.is(decodeModified(bytes), text);
  for (const invalid of ['80', 'e282', 'c341', 'ff', 'f7bfbfbf']) {
    assert.throws(() => decodeModified(hex(invalid)), /not modified UTF-8/);
  }
});

test('a name that the Java client cannot parse is escaped, and no other', () => {
  for (const name of ['a.b', ' a', 'a,b', 'a,', 'a,topic://b', 'a?x=%20', '100%', '队列']) {
    assert.is(readableName(name), name);
  }
  const names = ['', ' \t', 'tank?max=100%', 'a, queue:// ', 'a,temp-topic://?x=1'];
  const escaped = ['%20', '%20%09', 'tank%3Fmax=100%', 'a%2C%20queue://%20'];
  assert.equal(names.map(readableName), [...escaped, 'a%2Ctemp-topic://%3Fx=1']);
  assert.ok(isReadableName(readableName(`a?${'%20'.repeat(30_000)}`)));
});

test('a command has the loose layout', () => {
  const objectId = { kind: 'SessionId', connectionId: 'c', value: 2 } as const;
  const command = { commandId: 7, isResponseRequired: true, objectId, lastDeliveredSequenceId: -1 };
  const bytes = hex('0000001c 0c 00000007 01 01 79 01 0001 63 0000000000000002 ffffffffffffffff');
  assert.ok(frameOf({ kind: 'RemoveInfo', ...command }).equals(bytes));
  assert.equal(decodeFrame(bytes.subarray(4)), { kind: 'RemoveInfo', ...command });
});

test('nesting, counts and field types are bounded', () => {
  let nested: Draft = { kind: 'KeepAliveInfo' };
  for (let i = 0; i < 40; i++) nested = { kind: 'RemoveInfo', objectId: nested };
  assert.throws(() => decodeFrame(frameOf(nested).subarray(4)), /nest over 32/);
  assert.throws(() => decodeStream(hex('0c00000001'.repeat(40))), /nest over 32/);
  assert.throws(() => decodeMap(hex('7fffffff')), /truncated/);
  assert.throws(() => decodeFrame(hex('13 00000001 00 01 64 00 00000000')), /expected ProducerId/);
  assert.throws(() => inflate('text', deflateSync(Buffer.alloc(17 << 20))), /expands/);
});

test('text is stored as valid UTF-8, and lone surrogates come back', () => {
  const bytes = encodeModified('\udc00\ufffd😀\0\ud800');
  const content = Buffer.concat([hex('00000011'), bytes]);
  const extras = new Map<string, Primitive>();
  const body = toBody('text', content, extras) as Buffer;
  assert.ok(body.equals(Buffer.from('\ufffd\ufffd😀\0\ufffd')));
  assert.ok(toContent('text', body, extras).equals(content));
});

test('a map is stored as JSON, and comes back with its types', () => {
  const map = new Map<string, Primitive>([
    ['10', { type: 'long', value: 2n ** 63n - 1n }],
    ['9', { type: 'float', value: Math.fround(0.1) }],
    ['__proto__', { type: 'bytes', value: Buffer.from('hi') }],
    ['list', { type: 'list', value: [{ type: 'double', value: -0 }] }],
    ['short', { type: 'short', value: -2 }],
  ]);
  const extras = new Map<string, Primitive>();
  const body = toBody('map', encodeMap(map), extras) as Buffer;
  const json = '{"10":"9223372036854775807","9":0.1,"__proto__":"aGk=","list":["-0"],"short":-2}';
  assert.is(body.toString(), json);
  assert.ok(toContent('map', body, extras).equals(encodeMap(map)));
  assert.throws(() => toContent('map', Buffer.from('[1]'), extras), /does not match/);
});

test('a message id of another form keeps its text', () => {
  assert.is(parseMessageId('ID:host-1:1:2:3:4', 0).producerSequence, 4);
  assert.is(parseMessageId('ID:host-1:1:2:3:04', 0).text, 'ID:host-1:1:2:3:04');
});

test.run();
