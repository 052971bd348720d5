/**
 * Decides how `produce` reads its input. Input that is declared to be text, by a byte order mark or
 * by `--encoding`, is converted to UTF-8 with LF line endings. Anything else passes byte for byte,
 * unless it is recognizably a format that splitting at newlines would destroy.
 */
import { TextDecoder } from 'node:util';
import { detectEncoding } from '../base/text-encoding.js';
import { usage } from './options.js';

const BOM_BYTES_MAX = 4;
const SAMPLE_BYTES = 4_096;
const GZIP_MAGIC = Buffer.from([0x1f, 0x8b, 0x08]);
const BINARY_HINT = '--encoding binary stores the bytes unchanged';

type Note = (text: string) => void;

/** Throws LograftError USAGE for an unknown encoding and for input that does not match it. */
export async function* decodeInput(
  input: AsyncIterable<Buffer>,
  encoding: string | undefined,
  note: Note,
): AsyncGenerator<Buffer> {
  if (encoding?.toLowerCase() === 'binary') return yield* input;
  let converter = encoding === undefined ? null : new TextConverter(encoding);
  let isFirst = true;
  for await (const chunk of withWholeMark(input)) {
    if (isFirst) {
      converter = converterForMark(chunk, note) ?? converter;
      if (converter === null) checkUndeclared(chunk.subarray(0, SAMPLE_BYTES), note);
      isFirst = false;
    }
    yield converter?.convert(chunk) ?? chunk;
  }
  if (converter !== null) yield converter.convert();
}

class TextConverter {
  readonly #decoder: TextDecoder;
  #isAfterReturn = false;
  #convertedBytes = 0;

  constructor(encoding: string) {
    try {
      this.#decoder = new TextDecoder(encoding.replace(/^utf16/i, 'utf-16'), { fatal: true });
    } catch {
      throw usage(
        `input in the encoding ${encoding} is not supported`,
        `convert it to UTF-8, for example with iconv; ${BINARY_HINT}`,
      );
    }
  }

  /** Call without a chunk at the end of the input. */
  convert(chunk?: Buffer): Buffer {
    const text = this.#decode(chunk);
    // A CRLF may span two chunks.
    const start = this.#isAfterReturn && text.startsWith('\n') ? 1 : 0;
    if (text !== '') this.#isAfterReturn = text.endsWith('\r');
    return Buffer.from(text.slice(start).replaceAll(/\r\n?/g, '\n'));
  }

  #decode(chunk: Buffer | undefined): string {
    const from = this.#convertedBytes;
    this.#convertedBytes += chunk?.length ?? 0;
    try {
      return this.#decoder.decode(chunk, { stream: chunk !== undefined });
    } catch {
      const where =
        chunk === undefined ? 'at its end' : `between bytes ${from} and ${this.#convertedBytes}`;
      throw usage(`the input is not valid ${this.#decoder.encoding} ${where}`, BINARY_HINT);
    }
  }
}

/** Joins the first chunks until they can hold a byte order mark. A typed line never waits. */
async function* withWholeMark(input: AsyncIterable<Buffer>): AsyncGenerator<Buffer> {
  let head: Buffer | null = Buffer.alloc(0);
  for await (const chunk of input) {
    if (head === null) {
      yield chunk;
      continue;
    }
    head = Buffer.concat([head, chunk]);
    if (head.length < BOM_BYTES_MAX && !head.includes('\n')) continue;
    yield head;
    head = null;
  }
  if (head !== null) yield head;
}

function converterForMark(head: Buffer, note: Note): TextConverter | null {
  const detected = detectEncoding(head);
  if (detected === null || detected.bomBytes === 0) return null;
  const converter = new TextConverter(detected.encoding);
  if (detected.encoding !== 'utf-8')
    note(`converting the input from ${detected.encoding} to utf-8`);
  return converter;
}

function checkUndeclared(sample: Buffer, note: Note): void {
  if (sample.subarray(0, GZIP_MAGIC.length).equals(GZIP_MAGIC)) {
    throw usage('the input is compressed with gzip', `pipe it through gunzip; ${BINARY_HINT}`);
  }
  const encoding = ['utf-16le', 'utf-16be'].find((name) => looksLikeUtf16(sample, name));
  if (encoding !== undefined) {
    throw usage(
      `the input looks like ${encoding} text without a byte order mark`,
      `--encoding ${encoding} converts it; ${BINARY_HINT}`,
    );
  }
  if (sample.includes(0)) {
    note('the input contains zero bytes and may not be UTF-8 text; it is stored unchanged');
  } else if (sample.includes('\r')) {
    note('carriage returns are kept in the records; --encoding utf-8 treats them as line endings');
  }
}

function looksLikeUtf16(sample: Buffer, encoding: string): boolean {
  const text = new TextDecoder(encoding).decode(sample, { stream: true });
  const isPrintable = !/(?![\t\r\n])[\p{Cc}\ufffd]/u.test(text);
  return isPrintable && (text.includes('\n') || detectEncoding(sample)?.encoding === encoding);
}
