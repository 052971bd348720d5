/**
 * STOMP's frame, and how each version writes header text. Pure.
 *
 *     COMMAND EOL ( name ":" value EOL )* EOL body NUL
 *
 *            EOL            escapes          spaces around a value
 *     1.0    LF or CR LF    none             dropped
 *     1.1    LF             \n \c \\         kept
 *     1.2    LF or CR LF    \n \c \\ \r      kept
 */
import { printable } from '../../../base/printable.js';

/** Newest first. */
export const VERSIONS = ['1.2', '1.1', '1.0'] as const;
export type Version = (typeof VERSIONS)[number];

export type Headers = ReadonlyMap<string, string>;

export type Frame<Command extends string = string> = {
  readonly command: Command;
  readonly headers: Headers;
  readonly body: Uint8Array;
};

/** The client has broken the protocol, so its connection closes. */
export class ProtocolError extends Error {
  override readonly name = 'ProtocolError';
}

export const NO_BODY = new Uint8Array();
const QUOTED_CHARACTERS_MAX = 100;

/** 1.0 cannot express a line break, and no version a NUL. They get a visible stand-in. */
const ESCAPES: Readonly<Record<string, string>> = {
  '\n': '\\n',
  '\r': '\\r',
  ':': '\\c',
  '\\': '\\\\',
  '\0': '\ufffd',
};
const UNESCAPES = new Map(Object.entries(ESCAPES).map(([plain, escaped]) => [escaped, plain]));
const SPECIAL: Readonly<Record<Version, { name: RegExp; value: RegExp }>> = {
  '1.0': { name: /[\n\r:\0]/g, value: /[\n\r\0]/g },
  '1.1': { name: /[\n:\\\0]/g, value: /[\n:\\\0]/g },
  '1.2': { name: /[\n\r:\\\0]/g, value: /[\n\r:\\\0]/g },
};

/** No header text can end its line or its frame. A body with a NUL needs `content-length`. */
export function encodeFrame(frame: Frame, version: Version): Buffer {
  const { body } = frame;
  const head = headOf(frame, version);
  const bytes = Buffer.allocUnsafe(Buffer.byteLength(head) + body.length + 1);
  bytes.set(body, bytes.write(head));
  bytes[bytes.length - 1] = 0;
  return bytes;
}

/** The same bytes, without a copy of the body. */
export function encodeFrameParts(frame: Frame, version: Version): Uint8Array[] {
  return [Buffer.from(headOf(frame, version)), frame.body, Buffer.of(0)];
}

/** Throws ProtocolError. */
export function decodeHeaderText(text: string, version: Version): string {
  if (version === '1.0') return text.trim();
  if (!text.includes('\\')) return text;
  return text.replace(/\\.?/gs, (escaped) => {
    const plain = UNESCAPES.get(escaped);
    if (plain !== undefined && (plain !== '\r' || version === '1.2')) return plain;
    throw new ProtocolError(`STOMP ${version} has no escape sequence ${quoted(escaped)}`);
  });
}

/** A client's text, for an error message. */
export function quoted(text: string): string {
  const ellipsis = text.length > QUOTED_CHARACTERS_MAX ? '...' : '';
  return `'${printable(text.slice(0, QUOTED_CHARACTERS_MAX))}${ellipsis}'`;
}

function headOf({ command, headers }: Frame, version: Version): string {
  const special = SPECIAL[version];
  let head = `${command}\n`;
  for (const [name, value] of headers) {
    head += `${name.replace(special.name, escapeOf)}:${value.replace(special.value, escapeOf)}\n`;
  }
  return `${head}\n`;
}

function escapeOf(character: string): string {
  return ESCAPES[character] as string;
}
