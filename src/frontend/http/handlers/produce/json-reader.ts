/**
 * A validating, single-pass JSON reader (RFC 8259) over UTF-8 bytes. Unlike JSON.parse, it returns
 * values as slices of the input. Numbers therefore keep every digit, and memory use does not depend
 * on how many arrays and objects a value contains. All methods throw Problem 400. Pure.
 */
import { HTTP_JSON_DEPTH_MAX, HTTP_JSON_FIELDS_MAX } from '../../../../base/limits.js';
import { badRequest, type Problem } from '../problem.js';

const END = -1;
const TAB = 0x09;
const LF = 0x0a;
const CR = 0x0d;
const SPACE = 0x20;
const QUOTE = 0x22;
const PLUS = 0x2b;
const COMMA = 0x2c;
const MINUS = 0x2d;
const DOT = 0x2e;
const ZERO = 0x30;
const NINE = 0x39;
const COLON = 0x3a;
const UPPER_E = 0x45;
const OPEN_ARRAY = 0x5b;
const BACKSLASH = 0x5c;
const CLOSE_ARRAY = 0x5d;
const LOWER_E = 0x65;
const LOWER_F = 0x66;
const LOWER_N = 0x6e;
const LOWER_T = 0x74;
const LOWER_U = 0x75;
const OPEN_OBJECT = 0x7b;
const CLOSE_OBJECT = 0x7d;
const IS_ESCAPE = byteSet('"\\/bfnrt');
const IS_HEX = byteSet('0123456789abcdefABCDEF');
const EXCERPT_BYTES_MAX = 60;
const UNESCAPE_CHUNK_BYTES = 16 << 10;

/** One valid JSON value. */
export class JsonValue {
  /** The value as it was written: a view of the input. */
  readonly source: Buffer;

  constructor(source: Buffer) {
    this.source = source;
  }

  get isNull(): boolean {
    return this.source[0] === LOWER_N;
  }

  /** Null unless the value is a string. */
  asString(): string | null {
    return this.source[0] === QUOTE ? (JSON.parse(this.source.toString()) as string) : null;
  }

  /** NaN unless the value is a number or quoted digits, as many encoders write 64-bit integers. */
  asNumber(): number {
    return Number(this.source.toString('latin1').replace(/^"(\d{1,16})"$/, '$1'));
  }

  /** The content of a string, or the source of any other value. */
  asBytes(): Buffer {
    const { source } = this;
    if (source[0] !== QUOTE) return source;
    const content = source.subarray(1, -1);
    return content.includes(BACKSLASH) ? unescapeString(content) : content;
  }

  /** The start of the source, for error messages. */
  get excerpt(): string {
    const text = this.source.toString('utf8', 0, EXCERPT_BYTES_MAX);
    return this.source.length > EXCERPT_BYTES_MAX ? `${text}…` : text;
  }
}

export class JsonReader {
  readonly #bytes: Buffer;
  #at = 0;
  #end: number;
  /** Names the current document in error messages. */
  #subject = 'the body';
  #fieldCount = 0;

  /** `bytes` must be valid UTF-8. */
  constructor(bytes: Buffer) {
    this.#bytes = bytes;
    this.#end = bytes.length;
  }

  get isAtArray(): boolean {
    return this.#peek() === OPEN_ARRAY;
  }

  get isAtObject(): boolean {
    return this.#peek() === OPEN_OBJECT;
  }

  /** Reads one document from each line that is not blank. `read` must consume one value. */
  lines(read: (subject: string) => void): void {
    const bytes = this.#bytes;
    for (let at = 0, line = 1; at < bytes.length; ) {
      const byte = bytes[at] as number;
      if (isSpace(byte)) {
        if (byte === LF) line += 1;
        at += 1;
        continue;
      }
      const lineFeed = bytes.indexOf(LF, at);
      this.#at = at;
      this.#end = lineFeed < 0 ? bytes.length : lineFeed;
      this.#subject = `line ${line}`;
      read(this.#subject);
      if (this.#peek() !== END) throw this.#unexpected('a line ending (LF or CRLF)');
      at = this.#end;
    }
  }

  /** Reads an array. `read` must consume one value, and is responsible for limiting the length. */
  array(read: (index: number) => void): void {
    this.#expect(OPEN_ARRAY, '"["');
    if (this.#take(CLOSE_ARRAY)) return;
    let index = 0;
    do read(index++);
    while (this.#take(COMMA));
    this.#expect(CLOSE_ARRAY, '"," or "]"');
  }

  /** Reads an object. `read` must consume one value. */
  object(read: (name: string) => void): void {
    this.#expect(OPEN_OBJECT, '"{"');
    if (this.#take(CLOSE_OBJECT)) return;
    do {
      if (++this.#fieldCount > HTTP_JSON_FIELDS_MAX) {
        const text = `the records and their headers have more than ${HTTP_JSON_FIELDS_MAX} fields`;
        throw badRequest(`${text}: send fewer records at once`);
      }
      const start = this.#at;
      this.#skipName();
      read(JSON.parse(this.#bytes.toString('utf8', start, this.#at - 1)) as string);
    } while (this.#take(COMMA));
    this.#expect(CLOSE_OBJECT, '"," or "}"');
  }

  /** Validates and consumes the next value. */
  value(): JsonValue {
    this.#peek();
    const start = this.#at;
    this.#skipValue(0);
    return new JsonValue(this.#bytes.subarray(start, this.#at));
  }

  /** Checks that only whitespace remains in the document. */
  finish(): void {
    if (this.#peek() !== END) throw this.#unexpected('nothing after the value');
  }

  #skipValue(depth: number): void {
    const byte = this.#peek();
    if (byte === QUOTE) this.#skipString();
    else if (byte === OPEN_ARRAY) this.#skipContainer(CLOSE_ARRAY, depth + 1);
    else if (byte === OPEN_OBJECT) this.#skipContainer(CLOSE_OBJECT, depth + 1);
    else if (byte === MINUS || isDigit(byte)) this.#skipNumber();
    else if (byte === LOWER_T) this.#skipLiteral('true');
    else if (byte === LOWER_F) this.#skipLiteral('false');
    else if (byte === LOWER_N) this.#skipLiteral('null');
    else throw this.#unexpected('a value');
  }

  #skipContainer(close: number, depth: number): void {
    if (depth > HTTP_JSON_DEPTH_MAX) {
      const limit = `the limit is ${HTTP_JSON_DEPTH_MAX} levels`;
      throw badRequest(`a value in ${this.#subject} is nested too deeply: ${limit}`);
    }
    this.#at += 1;
    if (this.#take(close)) return;
    do {
      if (close === CLOSE_OBJECT) this.#skipName();
      this.#skipValue(depth);
    } while (this.#take(COMMA));
    this.#expect(close, close === CLOSE_OBJECT ? '"," or "}"' : '"," or "]"');
  }

  /** Stops right after the colon. */
  #skipName(): void {
    if (this.#peek() !== QUOTE) throw this.#unexpected('a field name in double quotes');
    this.#skipString();
    this.#expect(COLON, '":"');
  }

  #skipString(): void {
    this.#at += 1;
    for (;;) {
      const byte = this.#current();
      if (byte < SPACE) throw this.#unexpected('a closing quote or an escape sequence');
      this.#at += 1;
      if (byte === QUOTE) return;
      if (byte === BACKSLASH) this.#skipEscape();
    }
  }

  #skipEscape(): void {
    const byte = this.#current();
    if (byte !== LOWER_U && IS_ESCAPE[byte] !== 1) throw this.#unexpected('an escape sequence');
    this.#at += 1;
    if (byte !== LOWER_U) return;
    for (let i = 0; i < 4; i++, this.#at++) {
      if (IS_HEX[this.#current()] !== 1) throw this.#unexpected('a hexadecimal digit');
    }
  }

  #skipNumber(): void {
    if (this.#current() === MINUS) this.#at += 1;
    if (this.#current() === ZERO) this.#at += 1;
    else this.#skipDigits();
    if (this.#current() === DOT) {
      this.#at += 1;
      this.#skipDigits();
    }
    const byte = this.#current();
    if (byte !== LOWER_E && byte !== UPPER_E) return;
    this.#at += 1;
    if (this.#current() === PLUS || this.#current() === MINUS) this.#at += 1;
    this.#skipDigits();
  }

  #skipDigits(): void {
    if (!isDigit(this.#current())) throw this.#unexpected('a digit');
    do this.#at += 1;
    while (isDigit(this.#current()));
  }

  #skipLiteral(literal: string): void {
    for (let i = 0; i < literal.length; i++, this.#at++) {
      if (this.#current() !== literal.charCodeAt(i)) throw this.#unexpected(literal);
    }
  }

  #current(): number {
    return this.#at < this.#end ? (this.#bytes[this.#at] as number) : END;
  }

  /** Skips whitespace and returns the next byte without consuming it. */
  #peek(): number {
    for (; ; this.#at++) {
      const byte = this.#current();
      if (byte > SPACE || !isSpace(byte)) return byte;
    }
  }

  #take(byte: number): boolean {
    if (this.#peek() !== byte) return false;
    this.#at += 1;
    return true;
  }

  #expect(byte: number, expected: string): void {
    if (!this.#take(byte)) throw this.#unexpected(expected);
  }

  #unexpected(expected: string): Problem {
    const at = this.#at;
    const found = at < this.#end ? describeCharacter(this.#bytes, at) : 'the end';
    const text = `expected ${expected} but found ${found} at byte ${at} of the body`;
    return badRequest(`${this.#subject} is not JSON: ${text}`);
  }
}

/** Quotes and shortens a field name for an error message. */
export function quoteName(name: string): string {
  const isLong = name.length > EXCERPT_BYTES_MAX;
  return JSON.stringify(isLong ? `${name.slice(0, EXCERPT_BYTES_MAX)}…` : name);
}

/** Works in chunks, because JSON.parse of the whole would need four times its size in strings. */
function unescapeString(content: Buffer): Buffer {
  const output = Buffer.allocUnsafe(content.length);
  let length = 0;
  for (let start = 0, end = 0; start < content.length; start = end) {
    const minimumEnd = Math.min(start + UNESCAPE_CHUNK_BYTES, content.length);
    while (end < minimumEnd || isContinuationByte(content[end] ?? 0)) {
      if (content[end] !== BACKSLASH) end += 1;
      else end += content[end + 1] === LOWER_U ? 6 : 2;
    }
    // Keep the second half of a surrogate pair with the first.
    if (/^\\ud[c-f]/i.test(content.toString('latin1', end, end + 4))) end += 6;
    length += output.write(JSON.parse(`"${content.toString('utf8', start, end)}"`), length);
  }
  return output.subarray(0, length);
}

function isContinuationByte(byte: number): boolean {
  return (byte & 0xc0) === 0x80;
}

/** Characters outside printable ASCII may be invisible, so they are shown as code points. */
function describeCharacter(bytes: Buffer, at: number): string {
  const code = bytes.toString('utf8', at, at + 4).codePointAt(0) ?? 0;
  if (code >= SPACE && code < 0x7f) return JSON.stringify(String.fromCharCode(code));
  return `U+${code.toString(16).toUpperCase().padStart(4, '0')}`;
}

function isSpace(byte: number): boolean {
  return byte === SPACE || byte === LF || byte === CR || byte === TAB;
}

function isDigit(byte: number): boolean {
  return byte >= ZERO && byte <= NINE;
}

function byteSet(characters: string): Uint8Array {
  const table = new Uint8Array(256);
  for (const character of characters) table[character.charCodeAt(0)] = 1;
  return table;
}
