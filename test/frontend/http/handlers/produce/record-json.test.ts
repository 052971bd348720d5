/** Records as JSON: round trips and validation errors. */
import { test } from 'uvu';
import * as assert from 'uvu/assert';
import { HTTP_JSON_DEPTH_MAX } from '#src/base/limits.js';
import { Problem } from '#src/frontend/http/handlers/problem.js';
import { JsonReader } from '#src/frontend/http/handlers/produce/json-reader.js';
import { readRecord, type RecordDraft } from '#src/frontend/http/handlers/produce/record-input.js';
import { recordToJson } from '#src/frontend/http/handlers/produce/record-json.js';

const BINARY = Buffer.from([0xff, 0, 0xfe]);

function draftOf(json: unknown): RecordDraft {
  return written(JSON.stringify(json));
}

function written(text: string): RecordDraft {
  return readRecord(new JsonReader(Buffer.from(text)), 'line 3');
}

function refused(json: unknown): string {
  try {
    draftOf(json);
  } catch (error) {
    assert.instance(error, Problem);
    assert.is((error as Problem).status, 400);
    return (error as Problem).message;
  }
  throw new Error(`taken: ${JSON.stringify(json)}`);
}

test('text and base64 fields round-trip', () => {
  const headers = [
    { key: 'a', value: Buffer.from('x') },
    { key: 'a', value: BINARY },
    { key: 'n', value: null },
  ];
  const record = { offset: 7, timestamp: 5, key: BINARY, value: Buffer.from('\ufeffhé'), headers };
  const json = recordToJson(record);
  assert.equal(json, {
    offset: 7,
    timestamp: 5,
    key: '/wD+',
    keyEncoding: 'base64',
    value: '\ufeffhé',
    headers: [
      { key: 'a', value: 'x' },
      { key: 'a', value: '/wD+', encoding: 'base64' },
      { key: 'n', value: null },
    ],
  });
  const { input } = draftOf(json);
  assert.equal(input.key, BINARY);
  assert.equal(input.value, record.value);
  assert.equal(input.headers, headers);
  assert.is(input.timestamp, 5);
});

test('a non-string value is stored as JSON, and null is a tombstone', () => {
  assert.equal(draftOf({ value: { a: [1] } }).input.value, Buffer.from('{"a":[1]}'));
  assert.equal(draftOf({ value: 5 }).input.value, Buffer.from('5'));
  assert.is(draftOf({ key: 'k', value: null }).input.value, null);
  assert.is(draftOf({ value: 'x', partition: 2 }).partition, 2);
  const { headers } = draftOf({ value: 'x', headers: { h: 'v' } }).input;
  assert.equal(headers, [{ key: 'h', value: Buffer.from('v') }]);
});

test('numbers keep their digits, and JSON its shape', () => {
  const { input } = written(
    '{"value": {"id": 12345678901234567890, "x":1.0} , "key":9007199254740993, "headers":' +
      '{"a":"\u0041","b" : 1e400}, "value": [ 1e2 , "\u0041"]}',
  );
  assert.equal(input.value, Buffer.from('[ 1e2 , "\u0041"]'));
  assert.equal(input.key, Buffer.from('9007199254740993'));
  assert.equal(input.headers, [
    { key: 'a', value: Buffer.from('A') },
    { key: 'b', value: Buffer.from('1e400') },
  ]);
  const list = written('{"headers":[{"key":"a","value":-0},{"key":"a","value":0.10}]}');
  assert.equal(
    list.input.headers?.map(({ value }) => Buffer.from(value ?? []).toString()),
    ['-0', '0.10'],
  );
});

test('nesting depth is limited', () => {
  const deep = (levels: number): string =>
    `{"value":${'[{"a":'.repeat(levels / 2)}"[["${'}]'.repeat(levels / 2)}}`;
  assert.is(written(deep(HTTP_JSON_DEPTH_MAX)).input.value?.length, HTTP_JSON_DEPTH_MAX * 4 + 4);
  assert.throws(() => written(deep(HTTP_JSON_DEPTH_MAX + 2)), /nested too deeply/);
});

test('an invalid record is rejected with the cause', () => {
  assert.match(refused(5), 'line 3 is 5');
  assert.match(refused({ valeu: 'x' }), '"valeu"');
  assert.match(refused(JSON.parse('{"__proto__": 1}')), '__proto__');
  assert.match(refused({ value: 'x', partition: -1 }), 'partition of line 3 is -1');
  assert.match(refused({ value: 'x', timestamp: 1.5 }), 'timestamp of line 3 is 1.5');
  assert.match(refused({ value: '!', valueEncoding: 'base64' }), 'not base64');
  assert.match(refused({ value: 'x', keyEncoding: 'hex', key: 'a' }), '"hex"');
  assert.match(refused({ headers: 5 }), 'a header of line 3 is 5');
});

test.run();
