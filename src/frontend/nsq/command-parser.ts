/** Splits a client's input into commands. See codec.ts for the format. */
import { MAGIC } from './codec.js';
import { InputBuffer } from '../input-buffer.js';
import { BODY_BYTES_MAX, MESSAGE_BYTES_MAX } from './limits.js';
import { invalid, NsqError } from './nsq-error.js';

const LINE_BYTES_MAX = 1024;
/** For the bodies that unauthenticated clients may send. */
const HANDSHAKE_BYTES_MAX = 16 * 1024;
const NO_BODY = Buffer.alloc(0);
const BODY_LIMITS = new Map([
  ['PUB', MESSAGE_BYTES_MAX],
  ['DPUB', MESSAGE_BYTES_MAX],
  ['MPUB', BODY_BYTES_MAX],
  ['IDENTIFY', HANDSHAKE_BYTES_MAX],
  ['AUTH', HANDSHAKE_BYTES_MAX],
]);

export type Command = { readonly name: string; readonly params: readonly string[]; body: Buffer };

export class CommandParser {
  readonly input = new InputBuffer();
  readonly #admit: (command: Command) => void;
  #needsMagic: boolean;
  #command: Command | null = null;
  #bodyBytes: number | null = null;

  /** `admit` may throw, to refuse a command before its body is buffered. */
  constructor(needsMagic: boolean, admit: (command: Command) => void) {
    this.#needsMagic = needsMagic;
    this.#admit = admit;
  }

  /** Null until a command is complete. Throws NsqError. */
  next(): Command | null {
    if (this.#needsMagic) {
      const magic = this.input.take(MAGIC.length);
      if (magic === null) return null;
      if (magic.toString('latin1') !== MAGIC) throw new NsqError('E_BAD_PROTOCOL');
      this.#needsMagic = false;
    }
    this.#command ??= this.#readLine();
    const command = this.#command;
    if (command === null) return null;
    const bytesMax = BODY_LIMITS.get(command.name);
    if (bytesMax !== undefined) {
      this.#bodyBytes ??= this.#readSize(command.name, bytesMax);
      const body = this.#bodyBytes === null ? null : this.input.take(this.#bodyBytes);
      if (body === null) return null;
      command.body = body;
    }
    this.#command = null;
    this.#bodyBytes = null;
    return command;
  }

  #readLine(): Command | null {
    const bytes = this.input.peek();
    const end = bytes.indexOf(0x0a);
    if ((end < 0 ? bytes.length : end) > LINE_BYTES_MAX) throw invalid('command too long');
    if (end < 0) return null;
    this.input.take(end + 1);
    const params = bytes.toString('latin1', 0, bytes[end - 1] === 0x0d ? end - 1 : end).split(' ');
    const command = { name: params.shift() as string, params, body: NO_BODY };
    this.#admit(command);
    return command;
  }

  #readSize(name: string, bytesMax: number): number | null {
    const size = this.input.take(4)?.readInt32BE() ?? null;
    if (size === null || (size > 0 && size <= bytesMax)) return size;
    const isMessage = name === 'PUB' || name === 'DPUB';
    const problem =
      size > 0
        ? `${isMessage ? 'message' : 'body'} too big ${size} > ${bytesMax}`
        : `invalid ${isMessage ? 'message body' : 'body'} size ${size}`;
    throw new NsqError(isMessage ? 'E_BAD_MESSAGE' : 'E_BAD_BODY', `${name} ${problem}`);
  }
}

/** Throws NsqError. */
export function parseCount(text: string, command: string, what: string): number {
  if (!/^\d+$/.test(text)) throw invalid(`${command} could not parse ${what} ${text}`);
  return Number(text);
}
