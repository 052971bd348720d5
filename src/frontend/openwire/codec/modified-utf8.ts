/**
 * Java's modified UTF-8 encodes each UTF-16 code unit by itself, so an emoji takes six bytes and a
 * lone surrogate is valid. U+0000 takes two bytes.
 */
import { isUtf8 } from 'node:buffer';
import { MalformedError } from './malformed-error.js';

const DIFFERS_FROM_UTF8 = /[\0\ud800-\udfff]/;

/** Also accepts standard UTF-8. */
export function decodeModified(bytes: Buffer): string {
  if (isUtf8(bytes)) return bytes.toString();
  const units = Buffer.allocUnsafe(2 * bytes.length);
  let length = 0;
  for (let at = 0; at < bytes.length; ) {
    const lead = bytes[at++] as number;
    const leadingOnes = Math.clz32(~lead << 24);
    let point = lead & (0x7f >> leadingOnes);
    for (let i = 1; i < leadingOnes; i++) {
      const next = bytes[at++] ?? 0;
      if (next >> 6 !== 0b10) throw invalid();
      point = (point << 6) | (next & 0x3f);
    }
    if (leadingOnes === 1 || leadingOnes > 4 || point > 0x10ffff) throw invalid();
    if (point <= 0xffff) length = units.writeUInt16LE(point, length);
    else length += units.write(String.fromCodePoint(point), length, 'utf16le');
  }
  return units.toString('utf16le', 0, length);
}

export function encodeModified(text: string): Buffer {
  if (!DIFFERS_FROM_UTF8.test(text)) return Buffer.from(text);
  const bytes = Buffer.allocUnsafe(3 * text.length);
  let length = 0;
  for (let i = 0; i < text.length; i++) {
    const unit = text.charCodeAt(i);
    if (unit > 0 && unit < 0x80) {
      bytes[length++] = unit;
      continue;
    }
    if (unit < 0x800) bytes[length++] = 0xc0 | (unit >> 6);
    else {
      bytes[length++] = 0xe0 | (unit >> 12);
      bytes[length++] = 0x80 | ((unit >> 6) & 0x3f);
    }
    bytes[length++] = 0x80 | (unit & 0x3f);
  }
  return bytes.subarray(0, length);
}

function invalid(): MalformedError {
  return new MalformedError('a string is not modified UTF-8');
}
