/** Each version's escapes and line ends, and the parser's refusals. */
import { test } from 'uvu';
import * as assert from 'uvu/assert';
import { encodeFrame, NO_BODY, type Version } from '#src/frontend/stomp/codec/frame.js';
import { FrameParser } from '#src/frontend/stomp/codec/frame-parser.js';

function parse(version: Version | null, input: string) {
  const parser = new FrameParser(10);
  parser.version = version;
  parser.push(Buffer.from(input, 'latin1'));
  const frame = parser.next();
  return frame && { ...Object.fromEntries(frame.headers), body: `${frame.body}` };
}

test('each version has its own escapes, padding and line ends', () => {
  const input = '\r\n\nSEND\na\\c: b\\n\\\\:\r\na\\c:second\n\nx\0';
  assert.equal(parse('1.0', input), { 'a\\c': 'b\\n\\\\:', body: 'x' });
  assert.equal(parse('1.1', input), { 'a:': ' b\n\\:\r', body: 'x' });
  assert.equal(parse('1.2', input), { 'a:': ' b\n\\:', body: 'x' });
  assert.equal(parse('1.2', 'SEND\r\na:\\r\r\n\r\n\0'), { a: '\r', body: '' });
  assert.throws(() => parse('1.1', 'SEND\na:\\r\n\n\0'), /1.1 has no escape/);
});

test('CONNECT has no escapes, but STOMP has', () => {
  assert.equal(parse(null, 'CONNECT\npasscode:a\\c\\\n\n\0'), { passcode: 'a\\c\\', body: '' });
  assert.equal(parse(null, 'STOMP\npasscode:a\\c\n\n\0'), { passcode: 'a:', body: '' });
});

test('content-length lets a body hold NUL', () => {
  assert.is(parse('1.2', 'SEND\ncontent-length:3\n\na\0b'), null);
  assert.is(parse('1.2', 'SEND\ncontent-length:3\n\na\0b\0')?.body, 'a\0b');
});

test('malformed input is refused as soon as it shows', () => {
  const cases: [string, RegExp][] = [
    ['HELLO', /unknown STOMP command 'HELLO'/],
    ['SEND             ', /unknown STOMP command/],
    ['MESSAGE\n', /unknown STOMP command/],
    ['SEND\na:b\n\0', /ends before the empty line/],
    ['SEND\nno colon\n\n\0', /is not name:value/],
    ['SEND\n:b\n\n\0', /is not name:value/],
    ['SEND\na:\\t\n\n\0', /no escape sequence/],
    ['SEND\na:b\\\n\n\0', /no escape sequence/],
    ['SEND\na:\xff\n\n\0', /not valid UTF-8/],
    [`SEND\na:${'b'.repeat(70_000)}`, /headers are larger/],
    [`SEND\n${'a:b\n'.repeat(1_001)}\n`, /more than 1000 headers/],
    ['SEND\ncontent-length:-1\n\n', /non-negative integer/],
    ['SEND\ncontent-length:1e1\n\n', /non-negative integer/],
    ['SEND\ncontent-length:11\n\n', /body is larger than 10/],
    ['SEND\n\n12345678901', /body is larger than 10/],
    ['SEND\ncontent-length:1\n\nab\0', /no NUL follows/],
  ];
  for (const [input, error] of cases) assert.throws(() => parse('1.2', input), error, input);
});

test('no header can end its line or its frame', () => {
  const frame = { command: 'MESSAGE', headers: new Map([['a:\n', '\r\n:\\\0']]), body: NO_BODY };
  const lineOf = (version: Version) => encodeFrame(frame, version).toString().slice(8, -3);
  assert.is(lineOf('1.0'), 'a\\c\\n:\\r\\n:\\\ufffd');
  assert.is(lineOf('1.1'), 'a\\c\\n:\r\\n\\c\\\\\ufffd');
  assert.is(lineOf('1.2'), 'a\\c\\n:\\r\\n\\c\\\\\ufffd');
});

test.run();
