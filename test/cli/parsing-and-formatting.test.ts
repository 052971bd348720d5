/** Pure parts of the commands: formats, options, tables, lines, the group protocol. */
import { Readable } from 'node:stream';
import { LograftError } from '#src/base/errors.js';
import {
  assignRanges,
  decodeAssignment,
  decodeSubscription,
  encodeAssignment,
  encodeSubscription,
} from '#src/protocol/kafka/consumer-protocol.js';
import { decodeInput } from '#src/cli/input-encoding.js';
import { readBatch } from '#src/client/batch-reader.js';
import { readLines } from '#src/cli/lines.js';
import {
  addresses,
  keyValues,
  parseAcks,
  parseStartOffset,
  unescape,
  wholeNumber,
} from '#src/cli/options.js';
import { errorText, exitCodeOf, formatBytes, table } from '#src/cli/output.js';
import { compileFormat, formatJson, type RecordFormatter } from '#src/cli/record-format.js';
import { parseTime } from '#src/base/parse-time.js';
import { encodeBatch } from '#src/records/batch.js';
import { iterateRecords, type LogRecord } from '#src/records/records.js';
import { test } from 'uvu';
import * as assert from 'uvu/assert';

const RECORD: LogRecord = {
  offset: 42,
  timestamp: 1_700_000_000_123,
  key: Buffer.from('k1'),
  value: Buffer.from('wert ü'),
  headers: [
    { key: 'a', value: Buffer.from('1') },
    { key: 'b', value: null },
  ],
};
const NULLS: LogRecord = { ...RECORD, key: null, value: null, headers: [] };

function formatted(format: RecordFormatter, record: LogRecord): string {
  const pieces = [...format(record, { topic: 'orders', partition: 3 })];
  return Buffer.concat(pieces.map((piece) => Buffer.from(piece))).toString();
}

test("kcat's placeholders", () => {
  const line = compileFormat('%t [%p] at %o: %k=%v/%s %S %K %T %h %%\\n');
  const expected = 'orders [3] at 42: k1=wert ü/wert ü 7 2 1700000000123 a=1,b=NULL %\n';
  assert.is(formatted(line, RECORD), expected);
  assert.is(formatted(compileFormat('%k|%v|%K|%S|%h'), NULLS), '||-1|-1|');
  assert.is(formatted(compileFormat('%R'), RECORD), '\0\0\0\x07');
  assert.is(formatted(compileFormat('plain\\t\\x41'), RECORD), 'plain\tA');
  assert.throws(() => compileFormat('%q'), /unknown placeholder %q/);
  assert.throws(() => compileFormat('100%'), /unknown placeholder/);
});

test('records are escaped for a terminal only', () => {
  const record = { ...NULLS, value: Buffer.from('\x1b[2J') };
  assert.is(formatted(compileFormat('\\x1b[1m%v', true), record), '\x1b[1m\\u001b[2J');
  assert.is(formatted(compileFormat('%v'), record), '\x1b[2J');
});

test('a large record becomes JSON in small pieces', () => {
  const text = '\0😀ü'.repeat(50_000);
  const record = { ...NULLS, key: Buffer.alloc(100_001, 0xff), value: Buffer.from(text) };
  const pieces = [...formatJson(record, { topic: 't', partition: 0 })];
  assert.ok(pieces.every((piece) => piece.length < 65_536));
  const { keyBase64, value } = JSON.parse(pieces.join(''));
  assert.ok(value === text);
  assert.ok(keyBase64 === record.key.toString('base64'));
});

test('a batch reads the same wherever a chunk ends in a record', async () => {
  const texts = (records: LogRecord[]) => records.map((r) => formatted(formatJson, r)).join();
  for (let short = 0; short < 24; short++) {
    const records = [128 * 1024 - short, 300_000, 0].map((n) => ({
      value: Buffer.alloc(n, 'abc'),
    }));
    const batch = encodeBatch({ records }, () => 0);
    const groups = await Readable.from(readBatch(batch)).toArray();
    assert.ok(texts(groups.flat()) === texts([...iterateRecords(batch, 0)]), `${short}`);
  }
});

test('records as JSON, bytes that are no text as base64', () => {
  assert.equal(JSON.parse(formatted(formatJson, RECORD)), {
    topic: 'orders',
    partition: 3,
    offset: 42,
    timestamp: 1_700_000_000_123,
    key: 'k1',
    value: 'wert ü',
    headers: [
      { key: 'a', value: '1' },
      { key: 'b', value: null },
    ],
  });
  const binary = { ...NULLS, value: Buffer.from([0xff, 0x00]) };
  const parsed = JSON.parse(formatted(formatJson, binary)) as Record<string, unknown>;
  assert.is(parsed['value'], null);
  assert.is(parsed['valueBase64'], '/wA=');
});

test('escapes', () => {
  assert.is(unescape('a\\n\\t\\r\\\\\\x2c\\q'), 'a\n\t\r\\,\\q');
});

test('start offsets', () => {
  assert.equal(parseStartOffset('beginning'), { kind: 'earliest' });
  assert.equal(parseStartOffset('end'), { kind: 'latest' });
  assert.equal(parseStartOffset('17'), { kind: 'offset', offset: 17 });
  assert.equal(parseStartOffset('-5'), { kind: 'offset', offset: -5 });
  assert.equal(parseStartOffset('@1700'), { kind: 'time', timestamp: 1700 });
  for (const bad of ['', '@', '@-1', '1.5', 'start?', '99999999999999999999']) {
    assert.throws(() => parseStartOffset(bad), /expected beginning/);
  }
});

test('acks, numbers, pairs and addresses', () => {
  assert.equal(['all', '-1', '1', '0'].map(parseAcks), [-1, -1, 1, 0]);
  assert.throws(() => parseAcks('2'), /expected all, 1 or 0/);
  assert.is(wholeNumber('-p', 0)('7'), 7);
  for (const bad of ['x', '-1', '1.5', '']) assert.throws(() => wholeNumber('-p', 0)(bad), /-p/);
  assert.equal(keyValues('-c', ['a=1', 'b=x=y', 'c=']), { a: '1', b: 'x=y', c: '' });
  assert.throws(() => keyValues('-c', ['=1']), /expected KEY=VALUE/);
  assert.equal(addresses('a:1, b,[::1]:3', 9092), [
    { host: 'a', port: 1 },
    { host: 'b', port: 9092 },
    { host: '::1', port: 3 },
  ]);
  for (const bad of ['', 'a:0', 'a:b', 'a:99999', 'a:1:2']) {
    assert.throws(() => addresses(bad, 9092), /--bootstrap/);
  }
});

test('a table is aligned, numbers to the right', () => {
  const text = table(
    ['NAME', 'COUNT'],
    [
      ['a', '1'],
      ['long one', '-20'],
    ],
  );
  assert.is(text, 'NAME      COUNT\na             1\nlong one    -20');
  assert.is(formatBytes(0), '0 B');
  assert.is(formatBytes(1536), '1.5 KiB');
});

test('errors have an exit code and a shape', () => {
  const error = new LograftError('NOT_RUNNING', 'no cluster', 'start one');
  assert.is(exitCodeOf(error), 3);
  assert.is(exitCodeOf(new LograftError('CONFIG_INVALID', 'x')), 2);
  assert.is(exitCodeOf(new LograftError('TIMED_OUT', 'x')), 4);
  assert.is(exitCodeOf(new Error('x')), 1);
  assert.is(errorText(error, 'text'), 'lograft: no cluster\n  start one');
  assert.equal(JSON.parse(errorText(error, 'json')), {
    error: { code: 'NOT_RUNNING', message: 'no cluster', hint: 'start one' },
  });
});

test('lines are found across chunks, the last one without its newline too', async () => {
  const chunks = ['a\nbc', 'd', 'e\n\nf', 'g'].map((text) => Buffer.from(text));
  const lines: string[] = [];
  for await (const group of readLines(Readable.from(chunks), 4)) lines.push(...group.map(String));
  assert.equal(lines, ['a', 'bcde', '', 'fg']);
});

test('a long line is refused before its end arrives, and the next one is read', async () => {
  const chunks = ['a\nbcd', 'ef', 'ghijk', 'l\nm\n12345'].map((text) => Buffer.from(text));
  const groups: string[][] = [];
  for await (const group of readLines(Readable.from(chunks), 4)) groups.push(group.map(String));
  assert.equal(groups, [['a'], ['null'], ['m', 'null']]);
});

async function decoded(chunks: readonly Buffer[], encoding?: string): Promise<Buffer> {
  const output = decodeInput(Readable.from(chunks), encoding, () => undefined);
  return Buffer.concat(await Readable.from(output).toArray());
}

test('declared text becomes UTF-8 with LF, however it is split into chunks', async () => {
  const text = '\ufeff上 ü\r\n😀\r\n\r\nz';
  const utf16 = Buffer.from(text, 'utf16le');
  for (const bytes of [Buffer.from(text), utf16, Buffer.from(utf16).swap16()]) {
    for (const chunks of [[bytes], [...bytes].map((byte) => Buffer.of(byte))]) {
      assert.is(String(await decoded(chunks)), '上 ü\n😀\n\nz');
      assert.equal(await decoded(chunks, 'binary'), bytes);
    }
  }
  assert.is(String(await decoded([Buffer.of(0x80, 0xfc)], 'windows-1252')), '€ü');
});

test('other input passes unchanged, unless splitting would garble it', async () => {
  for (const bytes of [Buffer.from('a\r\n'), Buffer.of(1, 0, 2, 0, 0xff), Buffer.of(0xfc)]) {
    assert.equal(await decoded([bytes]), bytes);
  }
  for (const [bytes, message] of [
    [Buffer.from('ab', 'utf16le'), /looks like utf-16le/],
    [Buffer.from('上海\n', 'utf16le').swap16(), /looks like utf-16be/],
    [Buffer.of(0xff, 0xfe, 0x61, 0, 0x62), /not valid utf-16le at its end/],
    [Buffer.of(0xff, 0xfe, 0, 0), /utf-32le is not supported/],
    [Buffer.of(0x1f, 0x8b, 8, 0), /gzip/],
  ] as const) {
    assert.match(await decoded([bytes]).then(() => 'accepted', String), message);
  }
});

test('times are ISO dates or durations before now', () => {
  const noon = Date.UTC(2026, 0, 31, 12);
  for (const text of [
    '2026-01-31T12:00:00.000Z',
    '2026-01-31 12:00 utc',
    '2026-01-31 17:30:00 +0530',
    '2026-01-31T04:00-08',
    '-2h',
    '120 min ago',
  ]) {
    assert.is(parseTime(text, noon + 7_200_000), noon, text);
  }
  assert.is(parseTime('2026-01-31', 0), new Date(2026, 0, 31).getTime());
  for (const text of ['2026-02-30', '2026-13-01', '2026-01-31T25:00', '01/02/2026', '-1M']) {
    assert.is(parseTime(text, 0), undefined, text);
  }
  assert.equal(parseStartOffset('1969-12-31T23:59:59.999Z'), { kind: 'time', timestamp: 0 });
});

test('tables and errors escape control characters', () => {
  assert.is(table(['G'], [['ü\n\x1b[2J\x9b\u202e']]), 'G\nü\\n\\u001b[2J\\u009b\\u202e');
  const error = new LograftError('NOT_FOUND', 'a\r\x9b');
  assert.is(errorText(error, 'text'), 'lograft: a\\r\\u009b');
  assert.is(JSON.parse(errorText(error, 'json')).error.message, error.message);
});

test('the consumer protocol, and ranges as the Java client assigns them', () => {
  assert.equal(decodeSubscription(encodeSubscription(['a', 'b'])), ['a', 'b']);
  const assignment = new Map([['a', [0, 1]]]);
  assert.equal(decodeAssignment(encodeAssignment(assignment)), assignment);
  assert.is(decodeAssignment(Buffer.alloc(0)).size, 0);
  const members = ['m2', 'm1', 'm3'].map((memberId) => ({ memberId, topics: ['t'] }));
  const ranges = assignRanges(members, new Map([['t', 7]]));
  assert.equal(ranges.get('m1')?.get('t'), [0, 1, 2]);
  assert.equal(ranges.get('m2')?.get('t'), [3, 4]);
  assert.equal(ranges.get('m3')?.get('t'), [5, 6]);
  const few = assignRanges(members, new Map([['t', 1]]));
  assert.equal(few.get('m2')?.get('t'), undefined);
});

test.run();
