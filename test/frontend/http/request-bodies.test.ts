/** Request bodies are stored as their sender meant them, or refused with the cause. */
import { brotliCompressSync, deflateRawSync, deflateSync, gzipSync } from 'node:zlib';
import { test } from 'uvu';
import * as assert from 'uvu/assert';
import { HTTP_BODY_BYTES_MAX } from '#src/base/limits.js';
import { EitherCluster } from '../../support/either-cluster.js';
import { HttpClient } from './http-client.js';
import { RawClient } from './raw-client.js';

const JSON_TYPE = 'application/json';
const NDJSON = 'application/x-ndjson';
const V2 = 'application/vnd.kafka.json.v2+json';
const RECORDS = '/topics/t/records';
const VALUES = ['é€', 'b'];
const ARRAY = '[{"value":"é€"},{"value":"b"}]';
const LINES = '{"value":"é€"}\n{"value":"b"}\n';

type Request = { body: string | Buffer; type: string; path?: string; header?: string };
type Stored = { key: string | null; value: string | null; headers: unknown[] };

let cluster: EitherCluster;
let http: HttpClient;
let nextOffset = 0;

test.before(async () => {
  cluster = await EitherCluster.start({ nodes: 1 });
  http = new HttpClient(cluster);
  await cluster.createTopic('t', 1, ['message.timestamp.after.max.ms=3600000']);
});
test.after(() => cluster.close());

function encode({ body, type, path = RECORDS, header = 'Accept: */*' }: Request): Buffer {
  const head = `POST ${path} HTTP/1.1\r\nHost: localhost\r\nContent-Type: ${type}\r\n${header}\r\n`;
  const length = `Content-Length: ${Buffer.byteLength(body)}\r\n\r\n`;
  return Buffer.concat([Buffer.from(head + length), Buffer.from(body)]);
}

/** Uses a new connection, so that the fast path sees every request first. */
async function send(request: Request): Promise<Record<string, unknown>> {
  const client = new RawClient(http.port(1));
  client.write(encode(request));
  return client.json().finally(() => client.close());
}

/** The records written since the previous call. */
async function newRecords(): Promise<Stored[]> {
  const { json } = await http.ask(
    1,
    `/topics/t/partitions/0/records?max=10000&offset=${nextOffset}`,
  );
  nextOffset = json['nextOffset'] as number;
  const records = json['records'] as Stored[];
  return nextOffset === json['highWatermark'] ? records : [...records, ...(await newRecords())];
}

async function newValues(): Promise<unknown[]> {
  return (await newRecords()).map(({ value }) => value);
}

async function assertStored(request: Request, values = VALUES): Promise<void> {
  const response = await send(request);
  assert.is(response['status'], 200, JSON.stringify(response).slice(0, 300));
  assert.equal(await newValues(), values);
}

async function assertRefused(request: Request, status: number, cause: RegExp): Promise<void> {
  const response = await send(request);
  assert.match(String(response['detail'] ?? response['message']), cause);
  assert.is(response['status'], status);
  assert.equal(await newValues(), []);
}

function encoded(coding: string, body: string | Buffer, type = JSON_TYPE): Request {
  return { body, type, header: `Content-Encoding: ${coding}` };
}

function utf16(text: string): Buffer {
  return Buffer.from(text, 'utf16le');
}

function v2(records: string): Request {
  return { body: `{"records":[${records}]}`, type: V2, path: '/topics/t' };
}

test('decodes Content-Encoding', async () => {
  await assertStored(encoded('GZIP', gzipSync(ARRAY)));
  await assertStored(encoded('deflate', deflateSync(ARRAY)));
  await assertStored(encoded('deflate', deflateRawSync(ARRAY)));
  await assertStored(encoded('br', brotliCompressSync(ARRAY)));
  await assertStored(encoded('identity', ARRAY));
  await assertStored(encoded('gzip', gzipSync('one'), 'text/plain'), ['one']);
  const twoMembers = Buffer.concat([gzipSync(LINES), gzipSync(LINES)]);
  await assertStored(encoded('gzip', twoMembers, NDJSON), [...VALUES, ...VALUES]);
  const rest = v2('{"value":1}');
  await assertStored({ ...rest, ...encoded('gzip', gzipSync(rest.body), V2) }, ['1']);
  const topic = encoded('gzip', gzipSync(utf16('\ufeff{"name":"packed"}')));
  assert.is((await send({ ...topic, path: '/topics' }))['status'], 201);
});

test('converts JSON to UTF-8', async () => {
  for (const [text, type] of [
    [ARRAY, JSON_TYPE],
    [LINES, NDJSON],
  ] as const) {
    for (const marked of [text, `\ufeff${text}`]) {
      for (const body of [marked, utf16(marked), utf16(marked).swap16()]) {
        await assertStored({ body, type });
      }
    }
    const body = Buffer.from(text.replace('€', '\x80'), 'latin1');
    await assertStored({ body, type: `${type}; charset="Windows-1252"` });
    await assertStored({ body: text, type: `${type}; charset=ISO-8859-1` });
    await assertRefused({ body, type }, 400, /not UTF-8/);
  }
  await send({ body: utf16('\ufeff{"a":"é"}'), type: `${JSON_TYPE}; charset=utf-16` });
  const [single] = await newRecords();
  assert.is(single?.value, '{"a":"é"}');
  assert.equal(single?.headers, [{ key: 'content-type', value: JSON_TYPE }]);
});

test('accepts JSON Lines media types, blank lines, quoted numbers and null fields', async () => {
  for (const subtype of ['jsonl', 'ndjson', 'jsonlines', 'x-jsonlines', 'json-lines', 'x-ldjson']) {
    await assertStored({ body: LINES, type: `application/${subtype}` });
  }
  await assertStored({ body: ' '.repeat(100) + ARRAY, type: 'text/json' });
  await assertStored({ body: LINES.replaceAll('\n', '\r\n \t\r\n'), type: NDJSON });
  await assertStored({ body: '{"value":"a","partition":"0"}', type: NDJSON }, ['a']);
  const nulls = '"key":null,"timestamp":null,"partition":null,"headers":null,"valueEncoding":null';
  await assertStored({ body: `{"value":"a",${nulls}}`, type: NDJSON }, ['a']);
});

test('the key parameter applies to records without a key', async () => {
  await send({ body: '{"key":"own"}\n{"value":1}', type: NDJSON, path: `${RECORDS}?key=k` });
  assert.equal(
    (await newRecords()).map(({ key }) => key),
    ['own', 'k'],
  );
});

test('refuses what it would misread', async () => {
  const twoStreams = Buffer.concat([deflateSync(LINES), deflateSync(LINES)]);
  const cases: [Request, number, RegExp][] = [
    [encoded('zstd', ARRAY), 415, /"zstd"/],
    [encoded('gzip', gzipSync(ARRAY).subarray(0, -4)), 400, /Content-Encoding gzip/],
    [encoded('deflate', twoStreams, NDJSON), 400, /data follows/],
    [{ body: gzipSync(ARRAY), type: JSON_TYPE }, 400, /gzip data/],
    [{ body: ARRAY, type: `${JSON_TYPE}; charset=utf-7` }, 415, /"utf-7"/],
    [{ body: utf16(ARRAY).subarray(0, -1), type: JSON_TYPE }, 400, /utf-16le/],
    [{ body: '', type: JSON_TYPE }, 400, /empty/],
    [{ body: ARRAY, type: NDJSON }, 400, /send it as application\/json/],
    [{ body: LINES.replaceAll('\n', '\r'), type: NDJSON }, 400, /LF or CRLF/],
    [{ body: LINES, type: JSON_TYPE }, 400, /several JSON documents/],
    [{ body: `// comment\n${ARRAY}`, type: JSON_TYPE }, 400, /not JSON/],
    [{ body: '--x\r\n\r\na\r\n--x--', type: 'multipart/form-data; boundary=x' }, 415, /multipart/],
    [{ body: '\x1e{}\n', type: 'application/json-seq' }, 415, /json-seq/],
    [{ ...v2('{}'), path: RECORDS }, 415, /v2 requests/],
    [{ body: '{"value":"hello","valueEncoding":"base64"}', type: NDJSON }, 400, /base64/],
    [{ body: 'a', type: 'text/plain', path: `${RECORDS}?key=%E9` }, 400, /percent-encoded/],
    [v2('{"headers":[{"key":"h","value":"a b"}]}'), 422, /header 0 of record 0 is not base64/],
  ];
  for (const refusal of cases) await assertRefused(...refusal);
});

test('enforces the limits on depth, counts and decompressed size', async () => {
  const deep = '['.repeat(500_000);
  const bomb = encoded('gzip', gzipSync(Buffer.alloc(HTTP_BODY_BYTES_MAX + 1)));
  const headers = (count: number) => `{"headers":[${'{"key":""},'.repeat(count - 1)}{"key":""}]}`;
  const cases: [Request, number, RegExp][] = [
    [{ body: deep, type: JSON_TYPE }, 400, /nested too deeply/],
    [{ body: deep, type: JSON_TYPE, path: '/topics' }, 400, /nested too deeply/],
    [v2(`{"value":${deep}`), 400, /nested too deeply/],
    [{ body: deep.repeat(3), type: JSON_TYPE, path: '/consumers/g' }, 413, /1048576 bytes/],
    // These arrays never end, which shows that parsing stops at the limit.
    [{ body: `[${'{},'.repeat(20_000)}`, type: JSON_TYPE }, 400, /more than 10000 records/],
    [v2('{},'.repeat(20_000)), 422, /more than 10000 records/],
    [v2(headers(1_001)), 422, /more than 1000 headers/],
    [{ body: `${headers(1_000)}\n`.repeat(251), type: NDJSON }, 400, /250000 fields/],
    [bomb, 413, /16777216 bytes after gzip/],
    [{ ...bomb, path: '/topics' }, 413, /1048576 bytes after gzip/],
  ];
  for (const refusal of cases) await assertRefused(...refusal);
});

test('splits 10,000 records of 100 bytes into batches, in order', async () => {
  const values = Array.from({ length: 10_000 }, (_, i) => `1${String(i).padStart(99, '0')}`);
  const records = values.map((value) => `{"value":${value}}`);
  await assertStored({ body: records.join('\n'), type: NDJSON }, values);
  await assertStored(v2(records.join(',')), values);
});

test('a failed batch stops its partition, and the response says what was stored', async () => {
  const value = 'x'.repeat(600_000);
  const body = JSON.stringify([{ value }, { value, timestamp: 2 ** 50 }, { value }]);
  const { code, records } = await send({ body, type: JSON_TYPE });
  assert.is(code, 'INVALID_TIMESTAMP');
  assert.equal(records, [{ partition: 0, offset: nextOffset }, null, null]);
  assert.is((await newRecords()).length, 1);
  await assertRefused(v2(`{},{"value":"${value}${value}"}`), 413, /record 1 alone/);
});

test('v2 records can have headers', async () => {
  await send(v2('{"headers":[{"key":"a","value":"aGk="},{"name":"a","value":null}]}'));
  const [record] = await newRecords();
  assert.equal(record?.headers, [
    { key: 'a', value: 'hi' },
    { key: 'a', value: null },
  ]);
});

test('a pipelined request does not overtake a compressed one', async () => {
  const client = new RawClient(http.port(1));
  const requests = [encoded('gzip', gzipSync(ARRAY)), { body: 'c', type: 'text/plain' }];
  client.write(Buffer.concat(requests.map(encode)));
  for (const _ of requests) assert.is((await client.json())['status'], 200);
  client.close();
  assert.equal(await newValues(), [...VALUES, 'c']);
});

test('a request behind Connection: close is discarded', async () => {
  // The percent-encoded key keeps the second round off the fast path.
  for (const path of [RECORDS, `${RECORDS}?key=%41`]) {
    const client = new RawClient(http.port(1));
    const first = encode({ body: 'a', type: 'text/plain', path, header: 'Connection: close' });
    client.write(Buffer.concat([first, encode({ body: 'b', type: 'text/plain', path })]));
    assert.is((await client.json())['status'], 200);
    assert.is(await client.answer(), null);
    assert.equal(await newValues(), ['a']);
  }
});

test('garbage behind a request does not replace its response', async () => {
  const client = new RawClient(http.port(1));
  client.write(`${encode(encoded('identity', ARRAY))}garbage\r\n\r\n`);
  assert.is((await client.json())['status'], 200);
  assert.is((await client.json())['status'], 400);
  client.close();
  assert.equal(await newValues(), VALUES);
});

test.run();
