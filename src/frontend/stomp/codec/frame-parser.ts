/** Cuts a client's bytes into frames, in linear time however they are split. Pure. */
import { isUtf8 } from 'node:buffer';
import { InputBuffer } from '../../input-buffer.js';
import { decodeHeaderText, type Frame, ProtocolError, quoted, type Version } from './frame.js';
import { integerHeader } from './headers.js';

const COMMANDS = [
  ...['CONNECT', 'STOMP', 'DISCONNECT', 'SEND', 'SUBSCRIBE', 'UNSUBSCRIBE'],
  ...['ACK', 'NACK', 'BEGIN', 'COMMIT', 'ABORT'],
] as const;

export const HEAD_BYTES_MAX = 64 << 10;
const HEADERS_MAX = 1_000;
const COMMAND_LINE_BYTES_MAX = 16;
const LF = 0x0a;
const CR = 0x0d;

export type Command = (typeof COMMANDS)[number];
export type ClientFrame = Frame<Command> & { readonly headBytes: number };

type Head = Omit<ClientFrame, 'body'> & { readonly contentLength: number | null };

export class FrameParser {
  /** Null until CONNECT has been handled. */
  version: Version | null = null;
  bodyBytesMax: number;
  readonly #buffer = new InputBuffer();
  /** Of the frame whose body is incomplete. */
  #head: Head | null = null;
  /** The buffer's first bytes that do not hold the end of the current head or body. */
  #scannedBytes = 0;

  constructor(bodyBytesMax: number) {
    this.bodyBytesMax = bodyBytesMax;
  }

  get bufferedBytes(): number {
    return this.#buffer.length;
  }

  /** Copies the bytes. */
  push(bytes: Uint8Array): void {
    this.#buffer.push(bytes);
  }

  /** Null until more bytes arrive. Throws ProtocolError, after which the parser is unusable. */
  next(): ClientFrame | null {
    this.#head ??= this.#readHead();
    if (this.#head === null) return null;
    const { command, headers, headBytes, contentLength } = this.#head;
    const body = this.#readBody(contentLength);
    if (body === null) return null;
    this.#head = null;
    return { command, headers, body, headBytes };
  }

  #readHead(): Head | null {
    this.#skipHeartbeats();
    if (this.#buffer.length === 0) return null;
    const bytes = this.#buffer.peek();
    const command = commandOf(bytes);
    if (command === null) return null;
    const headBytes = headEndOf(bytes, this.#scannedBytes);
    const end = headBytes ?? bytes.length;
    if (end > HEAD_BYTES_MAX) {
      throw new ProtocolError(`the headers are larger than ${HEAD_BYTES_MAX} bytes`);
    }
    if (bytes.subarray(this.#scannedBytes, end).includes(0)) {
      throw new ProtocolError(`${command} ends before the empty line that follows its headers`);
    }
    this.#scannedBytes = headBytes === null ? Math.max(0, end - 2) : 0;
    if (headBytes === null) return null;
    const headers = this.#parseHeaders(command, this.#buffer.take(headBytes) as Buffer);
    return { command, headers, headBytes, contentLength: integerHeader(headers, 'content-length') };
  }

  #skipHeartbeats(): void {
    const bytes = this.#buffer.peek();
    let count = 0;
    while (bytes[count] === LF || bytes[count] === CR) count++;
    if (count > 0) this.#buffer.take(count);
  }

  /** The first of several headers of one name counts. */
  #parseHeaders(command: Command, head: Buffer): Map<string, string> {
    if (!isUtf8(head)) throw new ProtocolError('the headers are not valid UTF-8');
    const [commandLine = '', ...lines] = head.toString().split('\n').slice(0, -2);
    if (lines.length > HEADERS_MAX) throw new ProtocolError(`more than ${HEADERS_MAX} headers`);
    const hasCrLf = this.version !== '1.1' || commandLine.endsWith('\r');
    // CONNECT has no escapes, so that any version can read it. Its alias STOMP has.
    const version = this.version ?? (command === 'CONNECT' ? null : '1.2');
    const decode = (text: string) => (version === null ? text : decodeHeaderText(text, version));
    const headers = new Map<string, string>();
    for (const line of lines) {
      const colon = line.indexOf(':');
      if (colon < 1) throw new ProtocolError(`the header ${quoted(line)} is not name:value`);
      const name = decode(line.slice(0, colon));
      const end = hasCrLf && line.endsWith('\r') ? -1 : line.length;
      if (!headers.has(name)) headers.set(name, decode(line.slice(colon + 1, end)));
    }
    return headers;
  }

  #readBody(contentLength: number | null): Buffer | null {
    const bytes = this.#buffer.peek();
    const length = contentLength ?? bytes.indexOf(0, this.#scannedBytes);
    if ((length < 0 ? bytes.length : length) > this.bodyBytesMax) {
      throw new ProtocolError(`the body is larger than ${this.bodyBytesMax} bytes`);
    }
    this.#scannedBytes = length < 0 ? bytes.length : 0;
    if (length < 0 || length >= bytes.length) return null;
    if (bytes[length] !== 0) {
      throw new ProtocolError(`no NUL follows the ${length} bytes of content-length`);
    }
    this.#buffer.take(length + 1);
    return bytes.subarray(0, length);
  }
}

/** Null if its line is incomplete. */
function commandOf(bytes: Buffer): Command | null {
  const start = bytes.toString('latin1', 0, COMMAND_LINE_BYTES_MAX);
  const end = start.indexOf('\n');
  const text = (end < 0 ? start : start.slice(0, end)).trimEnd();
  const mayContinue = end < 0 && start.length < COMMAND_LINE_BYTES_MAX;
  if (mayContinue && COMMANDS.some((command) => command.startsWith(text))) return null;
  const command = end < 0 ? undefined : COMMANDS.find((known) => known === text);
  if (command === undefined) throw new ProtocolError(`unknown STOMP command ${quoted(text)}`);
  return command;
}

/** The position after the empty line. */
function headEndOf(bytes: Buffer, from: number): number | null {
  for (let at = bytes.indexOf(LF, from); at >= 0; at = bytes.indexOf(LF, at + 1)) {
    if (bytes[at + 1] === LF) return at + 2;
    if (bytes[at + 1] === CR && bytes[at + 2] === LF) return at + 3;
  }
  return null;
}
