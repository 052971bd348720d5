/**
 * Parses the head of a simple HTTP/1.1 request in place: a GET, or a POST with Content-Length. The
 * result must agree with Node's parser on the same bytes. Anything doubtful is reported as 'other'
 * and left for Node to parse.
 *
 *   GET /topics/orders?x=1 HTTP/1.1 CRLF        method SP target SP version
 *   Name: value CRLF                            token ":" spaces value spaces; at most 64
 *   CRLF                                        here the head ends (`headBytes`)
 */
import { HTTP_HEAD_BYTES_MAX, HTTP_HEAD_HEADERS_MAX } from '../../../base/limits.js';

export type RequestHead = {
  readonly method: 'GET' | 'POST';
  /** The raw target up to the '?'. It decodes to UTF-8 without control characters. */
  readonly path: string;
  /** The raw text after the '?', or ''. */
  readonly query: string;
  /** Up to and including the empty line. */
  readonly headBytes: number;
  /** 0 if the header is absent, which is only allowed for GET. */
  readonly contentLength: number;
  readonly host: string;
  readonly contentType: string | null;
  readonly accept: string | null;
  readonly authorization: string | null;
  readonly range: string | null;
  readonly ifRange: string | null;
  /** Whether the client may send another request on this connection. */
  readonly isKeepAlive: boolean;
};

/** Sentinel results of the parsing steps, which otherwise return buffer positions. */
const INCOMPLETE = -1;
const OTHER = -2;

const CR = 0x0d;
const LF = 0x0a;
const SPACE = 0x20;
const PERCENT = 0x25;
const SLASH = 0x2f;
const ZERO = 0x30;
const COLON = 0x3a;
const LOWER_CASE = 0x20;

/** Character classes. CLASSES[byte] is a bit set of them. */
const IN_NAME = 1;
const IN_TARGET = 2;
const IN_VALUE = 4;
const IN_LENGTH = 8;
const IN_CONNECTION = 16;
const IS_HEX = 32;
const CLASSES = classes();

/** Bits for the recognized headers, each allowed once. The last one forces a fallback. */
const HOST = 1;
const CONTENT_LENGTH = 2;
const CONTENT_TYPE = 4;
const ACCEPT = 8;
const RANGE = 16;
const CONNECTION = 32;
const IF_RANGE = 64;
const AUTHORIZATION = 128;
const UNSUPPORTED_HEADER = 256;
const IGNORED_HEADER = 0;
const NAMES_BY_LENGTH = namesByLength([
  ['host', HOST],
  ['content-length', CONTENT_LENGTH],
  ['content-type', CONTENT_TYPE],
  ['accept', ACCEPT],
  ['range', RANGE],
  ['if-range', IF_RANGE],
  ['connection', CONNECTION],
  ['authorization', AUTHORIZATION],
  ['content-encoding', UNSUPPORTED_HEADER],
  ['expect', UNSUPPORTED_HEADER],
  // Requests from web pages need the Origin check.
  ['origin', UNSUPPORTED_HEADER],
  // Node's parser treats it as an alias of Connection.
  ['proxy-connection', UNSUPPORTED_HEADER],
  ['transfer-encoding', UNSUPPORTED_HEADER],
  ['upgrade', UNSUPPORTED_HEADER],
]);

const GET = Buffer.from('GET ');
const POST = Buffer.from('POST ');
const VERSION_LINE = Buffer.from(' HTTP/1.1\r\n');
/** More digits could exceed the safe integer range. */
const LENGTH_DIGITS_MAX = 15;

/**
 * Parses the head at `start`. Returns 'incomplete' if more input could still make it a simple
 * request within the size limit, and 'other' if not.
 */
export function readRequestHead(
  bytes: Buffer,
  start: number,
  end: number,
): RequestHead | 'incomplete' | 'other' {
  const isFull = end - start >= HTTP_HEAD_BYTES_MAX;
  const head = readHead(bytes, start, isFull ? start + HTTP_HEAD_BYTES_MAX : end);
  if (head === OTHER) return 'other';
  if (head === INCOMPLETE) return isFull ? 'other' : 'incomplete';
  return head;
}

type Verdict = typeof INCOMPLETE | typeof OTHER;

function readHead(bytes: Buffer, start: number, end: number): RequestHead | Verdict {
  if (start === end) return INCOMPLETE;
  const isPost = bytes[start] === POST[0];
  const targetAt = expect(isPost ? POST : GET, bytes, start, end);
  if (targetAt < 0) return targetAt as Verdict;
  const targetEnd = targetEndOf(bytes, targetAt, end);
  if (targetEnd < 0) return targetEnd as Verdict;
  const target = textOf(bytes, targetAt, targetEnd);
  if (target.includes('%') && !isDecodable(target)) return OTHER;
  const headersAt = expect(VERSION_LINE, bytes, targetEnd, end);
  if (headersAt < 0) return headersAt as Verdict;
  const head = newHead(isPost, target);
  const headEnd = readHeaders(bytes, headersAt, end, head);
  if (headEnd < 0) return headEnd as Verdict;
  head.headBytes = headEnd - start;
  return head;
}

type MutableHead = { -readonly [Field in keyof RequestHead]: RequestHead[Field] };

function newHead(isPost: boolean, target: string): MutableHead {
  const mark = target.indexOf('?');
  return {
    method: isPost ? 'POST' : 'GET',
    path: mark < 0 ? target : target.slice(0, mark),
    query: mark < 0 ? '' : target.slice(mark + 1),
    headBytes: 0,
    contentLength: 0,
    host: '',
    contentType: null,
    accept: null,
    authorization: null,
    range: null,
    ifRange: null,
    isKeepAlive: true,
  };
}

/** Matches `expected` at `at` and returns the position after it. */
function expect(expected: Buffer, bytes: Buffer, at: number, end: number): number {
  const { length } = expected;
  for (let i = 0; i < length; i++) {
    if (at + i === end) return INCOMPLETE;
    if (bytes[at + i] !== expected[i]) return OTHER;
  }
  return at + length;
}

/** The position of the space after an origin-form target. */
function targetEndOf(bytes: Buffer, from: number, end: number): number {
  if (from === end) return INCOMPLETE;
  if (bytes[from] !== SLASH) return OTHER;
  for (let at = from; at < end; at++) {
    const byte = bytes[at] as number;
    if (!isIn(byte, IN_TARGET)) return byte === SPACE ? at : OTHER;
    if (byte !== PERCENT) continue;
    for (let digit = 0; digit < 2; digit++) {
      if (++at === end) return INCOMPLETE;
      if (!isIn(bytes[at] as number, IS_HEX)) return OTHER;
    }
  }
  return INCOMPLETE;
}

/** Whether the target percent-decodes to UTF-8 without control characters. */
function isDecodable(target: string): boolean {
  try {
    return !/\p{Cc}/u.test(decodeURIComponent(target));
  } catch {
    return false;
  }
}

/** Parses the headers into `head` and returns the position after the empty line. */
function readHeaders(bytes: Buffer, from: number, end: number, head: MutableHead): number {
  let seen = 0;
  let count = 0;
  for (let at = from; at < end; count++) {
    if (bytes[at] === CR) {
      const isPlain = (seen & HOST) !== 0 && (head.method === 'GET' || seen & CONTENT_LENGTH) !== 0;
      if (!isPlain) return OTHER;
      return lineEndOf(bytes, at, end);
    }
    if (count === HTTP_HEAD_HEADERS_MAX) return OTHER;
    const colon = nameEndOf(bytes, at, end);
    if (colon < 0) return colon;
    const name = nameOf(bytes, at, colon);
    if (name === UNSUPPORTED_HEADER || (seen & name) !== 0) return OTHER;
    seen |= name;
    const valueEnd = valueEndOf(bytes, colon + 1, end, allowedIn(name));
    if (valueEnd < 0) return valueEnd;
    if (name !== IGNORED_HEADER && !take(name, bytes, colon + 1, valueEnd, head)) return OTHER;
    at = lineEndOf(bytes, valueEnd, end);
    if (at < 0) return at;
  }
  return INCOMPLETE;
}

/** The position after the CRLF whose CR is at `at`. */
function lineEndOf(bytes: Buffer, at: number, end: number): number {
  if (at + 1 === end) return INCOMPLETE;
  return bytes[at + 1] === LF ? at + 2 : OTHER;
}

function nameEndOf(bytes: Buffer, from: number, end: number): number {
  for (let at = from; at < end; at++) {
    const byte = bytes[at] as number;
    if (!isIn(byte, IN_NAME)) return byte === COLON && at > from ? at : OTHER;
  }
  return INCOMPLETE;
}

/** The position of the CR after a value. */
function valueEndOf(bytes: Buffer, from: number, end: number, allowed: number): number {
  for (let at = from; at < end; at++) {
    const byte = bytes[at] as number;
    if (!isIn(byte, allowed)) return byte === CR ? at : OTHER;
  }
  return INCOMPLETE;
}

function allowedIn(name: number): number {
  if (name === CONTENT_LENGTH) return IN_LENGTH;
  return name === CONNECTION ? IN_CONNECTION : IN_VALUE;
}

function nameOf(bytes: Buffer, from: number, end: number): number {
  const candidates = NAMES_BY_LENGTH[end - from];
  if (candidates === undefined) return IGNORED_HEADER;
  for (const { lowerCase, name } of candidates) {
    let i = 0;
    // Among token characters, setting this bit changes only capitals, '^' and '_'.
    while (i < lowerCase.length && ((bytes[from + i] as number) | LOWER_CASE) === lowerCase[i]) i++;
    if (i === lowerCase.length) return name;
  }
  return IGNORED_HEADER;
}

/** Stores the value of a recognized header. Returns false if it rules out the fast path. */
function take(name: number, bytes: Buffer, from: number, to: number, head: MutableHead): boolean {
  let start = from;
  let end = to;
  while (start < end && bytes[start] === SPACE) start++;
  while (end > start && bytes[end - 1] === SPACE) end--;
  switch (name) {
    case HOST:
      head.host = textOf(bytes, start, end);
      return start < end;
    case CONTENT_LENGTH:
      head.contentLength = lengthOf(bytes, start, end);
      return head.contentLength >= 0;
    case CONTENT_TYPE:
      head.contentType = textOf(bytes, start, end);
      return true;
    case ACCEPT:
      head.accept = textOf(bytes, start, end);
      return true;
    case AUTHORIZATION:
      head.authorization = textOf(bytes, start, end);
      return true;
    case RANGE:
      head.range = textOf(bytes, start, end);
      return true;
    case IF_RANGE:
      head.ifRange = textOf(bytes, start, end);
      return true;
    default: {
      const option = textOf(bytes, start, end).toLowerCase();
      head.isKeepAlive = option === 'keep-alive';
      return head.isKeepAlive || option === 'close';
    }
  }
}

/** Parses a decimal number, or returns -1. */
function lengthOf(bytes: Buffer, start: number, end: number): number {
  if (start === end || end - start > LENGTH_DIGITS_MAX) return -1;
  let value = 0;
  for (let at = start; at < end; at++) {
    const byte = bytes[at] as number;
    if (byte === SPACE) return -1;
    value = value * 10 + byte - ZERO;
  }
  return value;
}

function textOf(bytes: Buffer, start: number, end: number): string {
  return bytes.toString('latin1', start, end);
}

function isIn(byte: number, allowed: number): boolean {
  return ((CLASSES[byte] as number) & allowed) !== 0;
}

function classes(): Uint8Array {
  const table = new Uint8Array(256);
  const add = (characters: RegExp, where: number): void => {
    for (let byte = 0; byte < 256; byte++) {
      if (characters.test(String.fromCharCode(byte))) table[byte] = (table[byte] ?? 0) | where;
    }
  };
  add(/[\w!#$%&'*+.^`|~-]/, IN_NAME);
  add(/[!-~]/, IN_TARGET);
  table[0x23] = (table[0x23] ?? 0) & ~IN_TARGET;
  // Tabs are excluded, because Node's parser treats them as spaces only in some places.
  add(/[ -~\x80-\xff]/, IN_VALUE);
  add(/[ \d]/, IN_LENGTH);
  add(/[ a-z-]/i, IN_CONNECTION);
  add(/[\da-f]/i, IS_HEX);
  return table;
}

type KnownName = { readonly lowerCase: Buffer; readonly name: number };

function namesByLength(names: readonly (readonly [string, number])[]): KnownName[][] {
  const byLength: KnownName[][] = [];
  for (const [text, name] of names) {
    // Fill in the unused lengths, so that the array has no holes.
    while (byLength.length <= text.length) byLength.push([]);
    byLength[text.length]?.push({ lowerCase: Buffer.from(text), name });
  }
  return byLength;
}
