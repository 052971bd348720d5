/** Converts JSON request bodies to UTF-8 without a byte order mark. Pure. */
import { isUtf8 } from 'node:buffer';
import { TextDecoder } from 'node:util';
import { HTTP_BODY_BYTES_MAX } from '../../../base/limits.js';
import { detectEncoding } from '../../../base/text-encoding.js';
import { quoteName } from '../handlers/produce/json-reader.js';
import { badRequest, Problem } from '../handlers/problem.js';

const CHUNK_BYTES = 32 << 10;
const GZIP_MAGIC = Buffer.from([0x1f, 0x8b]);

/** The charset parameter in lower case. Defaults to `utf-8`. */
export function charsetOf(contentType: string): string {
  const label = /;\s*charset\s*=\s*["']?([^\s;,"']+)/i.exec(contentType)?.[1]?.toLowerCase();
  return label === undefined || label === 'utf8' ? 'utf-8' : label;
}

/**
 * An encoding detected from the first bytes overrides the declared charset. Returns `body` itself
 * if it needs no change. Throws Problem 400, 413 or 415.
 */
export function toUtf8(body: Buffer, contentType: string): Buffer {
  if (GZIP_MAGIC.equals(body.subarray(0, 2))) {
    throw badRequest('the body is gzip data, not JSON: send it with Content-Encoding: gzip');
  }
  const detected = detectEncoding(body);
  const charset = detected?.encoding ?? charsetOf(contentType);
  const text = detected === null ? body : body.subarray(detected.bomBytes);
  if (charset === 'utf-8') {
    if (isUtf8(text)) return text;
    throw badRequest('the body is not UTF-8: convert it, or name its charset in Content-Type');
  }
  const decoder = decoderOf(charset);
  // HTTP libraries label UTF-8 as ISO-8859-1 or ASCII by default (both mean windows-1252 here),
  // and real Latin-1 text with accents is almost never valid UTF-8.
  if (decoder.encoding === 'windows-1252' && isUtf8(text)) return text;
  return transcode(text, decoder);
}

function decoderOf(charset: string): TextDecoder {
  try {
    return new TextDecoder(charset, { fatal: true });
  } catch {
    const text = `the charset ${quoteName(charset)} is not supported: send UTF-8`;
    throw new Problem(415, 'UNSUPPORTED_CHARSET', text);
  }
}

/** Works in chunks to stop at the limit: the output can be three times the size of the input. */
function transcode(text: Buffer, decoder: TextDecoder): Buffer {
  const output = Buffer.allocUnsafe(Math.min(3 * text.length, HTTP_BODY_BYTES_MAX));
  let length = 0;
  for (const chunk of decodeChunks(text, decoder)) {
    if (length + Buffer.byteLength(chunk) > output.length) {
      const message = `the body is larger than ${HTTP_BODY_BYTES_MAX} bytes as UTF-8`;
      throw new Problem(413, 'BODY_TOO_LARGE', message);
    }
    length += output.write(chunk, length);
  }
  return output.subarray(0, length);
}

function* decodeChunks(text: Buffer, decoder: TextDecoder): Generator<string> {
  try {
    for (let at = 0; at < text.length; at += CHUNK_BYTES) {
      yield decoder.decode(text.subarray(at, at + CHUNK_BYTES), { stream: true });
    }
    yield decoder.decode();
  } catch {
    throw badRequest(`the body is not valid ${decoder.encoding}`);
  }
}
