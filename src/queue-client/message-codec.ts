/** Converts messages to and from the JSON of the HTTP API, keeping the type of each value. */
import { randomUUID } from 'node:crypto';
import { types } from 'node:util';
import type { MessageContent, NewMessage } from './public-types.js';

const BINARY_TYPE = 'application/octet-stream';
/** `curl -d` labels everything as a form. */
const TEXT_TYPES = /^text\/|[/+](json|xml|x-www-form-urlencoded)\b/i;

export type WireMessage = {
  readonly key: string | null;
  readonly keyEncoding?: 'base64';
  readonly value: unknown;
  readonly valueEncoding?: 'base64' | 'json';
  readonly headers: readonly { key: string; value: string | null; encoding?: 'base64' }[];
};

export function withId(message: NewMessage): NewMessage & { readonly id: string } {
  return { ...message, id: message.id ?? randomUUID() };
}

/** The result shares nothing with `message`, so that a retry sends the same content. */
export function encodeMessage(message: NewMessage): object {
  const { key, value, headers = {}, ...attributes } = message;
  for (const [name, given] of Object.entries(attributes)) {
    // JSON turns NaN and invalid dates into null, which would deliver the message at once.
    if (given !== null && JSON.stringify(given) === 'null') {
      throw new TypeError(`${name} is ${given}`);
    }
  }
  const isJson = typeof value !== 'string' && maybeBytes(value) === null;
  const body = encodeField(isJson ? JSON.stringify(value) : value);
  if (body.value === undefined) throw new TypeError(`cannot send a value of type ${typeof value}`);
  const entries = Object.entries(headers);
  if (typeof value !== 'string' && !entries.some(([name]) => isContentType(name))) {
    entries.push(['content-type', isJson ? 'application/json' : BINARY_TYPE]);
  }
  const encodedKey = encodeField(key);
  return {
    ...attributes,
    key: encodedKey.value,
    keyEncoding: encodedKey.encoding,
    value: body.value,
    valueEncoding: body.encoding,
    headers: entries.map(([name, content]) => ({ key: name, ...encodeField(content) })),
  };
}

/** Other fields of `wire` pass through. */
export function decodeMessage<T, W extends WireMessage>(wire: W) {
  const { key, keyEncoding, value, valueEncoding, headers, ...rest } = wire;
  const content: MessageContent<T> = {
    key: decodeField(key, keyEncoding),
    value: decodeValue(wire) as T,
    headers: Object.fromEntries(headers.map((h) => [h.key, decodeField(h.value, h.encoding)])),
  };
  return { ...rest, ...content };
}

function decodeValue({ value, valueEncoding, headers }: WireMessage): unknown {
  if (valueEncoding === 'json' || typeof value !== 'string') return value;
  const type = headers.findLast(({ key }) => isContentType(key))?.value ?? 'text/plain';
  return TEXT_TYPES.test(type)
    ? decodeField(value, valueEncoding)
    : Buffer.from(value, valueEncoding);
}

function isContentType(name: string): boolean {
  return name.toLowerCase() === 'content-type';
}

function encodeField(value: unknown): { value: unknown; encoding?: 'base64' } {
  const bytes = maybeBytes(value);
  return bytes === null ? { value } : { value: bytes.toString('base64'), encoding: 'base64' };
}

function decodeField(text: string | null, encoding: 'base64' | undefined) {
  return text === null || encoding === undefined ? text : Buffer.from(text, encoding);
}

function maybeBytes(value: unknown): Buffer | null {
  if (types.isAnyArrayBuffer(value)) return Buffer.from(value);
  if (!ArrayBuffer.isView(value)) return null;
  return Buffer.from(value.buffer, value.byteOffset, value.byteLength);
}
