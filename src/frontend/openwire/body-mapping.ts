/**
 * Between a message's content on the wire and the body that all protocols share. Bodies are stored
 * uncompressed: text as UTF-8, maps and streams as JSON, bytes and serialized objects as they are.
 */
import { isAscii, isUtf8 } from 'node:buffer';
import { inflateSync } from 'node:zlib';
import { BODY_BYTES_MAX } from '../../service/destinations/limits.js';
import type { BodyKind } from '../../service/destinations/message.js';
import { DataInput } from './codec/data-input.js';
import { MalformedError } from './codec/malformed-error.js';
import { decodeModified, encodeModified } from './codec/modified-utf8.js';
import {
  decodeMap,
  decodeStream,
  encodeMap,
  encodeStream,
  type Primitive,
  type PrimitiveMap,
} from './codec/primitives.js';
import { fromJson, toJson } from './json-body.js';

/** UTF-8 turns a lone surrogate into U+FFFD. The extras list what each U+FFFD stands for. */
const REPLACED = /[\p{Cs}\ufffd]/gu;
const SIZE_BYTES = 4;
const PLAIN_BYTES_MAX = SIZE_BYTES + BODY_BYTES_MAX;

/** Throws MalformedError. */
export function inflate(kind: BodyKind, content: Buffer): Buffer {
  if (content.length === 0) return content;
  try {
    if (kind !== 'bytes') return inflateSync(content, { maxOutputLength: PLAIN_BYTES_MAX });
    // The client compresses its whole buffer, which may be twice as large as the body.
    const buffer = inflateSync(content.subarray(SIZE_BYTES), {
      maxOutputLength: 2 * PLAIN_BYTES_MAX,
    });
    return buffer.subarray(0, content.readUInt32BE());
  } catch {
    throw new MalformedError(`it is not valid zlib, or expands to over ${BODY_BYTES_MAX} bytes`);
  }
}

/** Adds to `extras` what {@link toContent} needs. Throws MalformedError. */
export function toBody(
  kind: BodyKind,
  content: Buffer,
  extras: Map<string, Primitive>,
): Buffer | null {
  if (kind === 'text') return toUtf8(content, extras);
  if (kind !== 'map' && kind !== 'stream') return content;
  const { json, types } = toJson(
    kind === 'map'
      ? { type: 'map', value: decodeMap(content) }
      : { type: 'list', value: decodeStream(content) },
  );
  extras.set('types', { type: 'bytes', value: types });
  return Buffer.from(json);
}

/** Throws MalformedError for a map or stream that {@link toBody} did not write. */
export function toContent(kind: BodyKind, body: Buffer, extras: PrimitiveMap): Buffer {
  if (kind === 'text') return fromUtf8(body, extras);
  if (kind !== 'map' && kind !== 'stream') return body;
  const types = extras.get('types');
  const root = types?.type === 'bytes' ? fromJson(body.toString(), types.value) : null;
  if (kind === 'map' && root?.type === 'map') return encodeMap(root.value);
  if (kind === 'stream' && root?.type === 'list') return encodeStream(root.value);
  throw new MalformedError(`the body is not a ${kind}`);
}

function toUtf8(content: Buffer, extras: Map<string, Primitive>): Buffer | null {
  const input = new DataInput(content);
  const size = input.int();
  if (size < 0) return null;
  const bytes = input.raw(size);
  if (isUtf8(bytes)) return bytes;
  const text = decodeModified(bytes);
  const replaced = text.match(REPLACED);
  if (replaced !== null) extras.set('replaced', { type: 'string', value: replaced.join('') });
  return Buffer.from(text);
}

function fromUtf8(body: Buffer, extras: PrimitiveMap): Buffer {
  const isSame = isAscii(body) && !body.includes(0);
  const bytes = isSame ? body : encodeModified(restoreSurrogates(body.toString(), extras));
  const content = Buffer.allocUnsafe(SIZE_BYTES + bytes.length);
  content.set(bytes, content.writeInt32BE(bytes.length));
  return content;
}

function restoreSurrogates(text: string, extras: PrimitiveMap): string {
  const replaced = extras.get('replaced');
  if (replaced?.type !== 'string') return text;
  let next = 0;
  return text.replaceAll('\ufffd', (character) => replaced.value[next++] ?? character);
}
