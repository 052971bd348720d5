/** Decompresses request bodies (RFC 9110, section 8.4), stopping at a limit on the output. */
import type { IncomingHttpHeaders } from 'node:http';
import { promisify } from 'node:util';
import * as zlib from 'node:zlib';
import { quoteName } from '../handlers/produce/json-reader.js';
import { badRequest, Problem } from '../handlers/problem.js';

export type ContentCoding = 'gzip' | 'deflate' | 'br';

const DECODERS = {
  gzip: { run: promisify(zlib.gunzip), runSync: zlib.gunzipSync },
  deflate: { run: promisify(zlib.inflate), runSync: zlib.inflateSync },
  rawDeflate: { run: promisify(zlib.inflateRaw), runSync: zlib.inflateRawSync },
  br: { run: promisify(zlib.brotliDecompress), runSync: zlib.brotliDecompressSync },
};

/** Each chunk costs a round trip to the thread pool. */
const CHUNK_BYTES = 64 << 10;

/** What zlib returns with `info: true`. Node's type definitions omit it. */
type Decoded = { readonly buffer: Buffer; readonly engine: zlib.Zlib };

/** Returns null if the body is not compressed. Throws Problem 415. */
export function contentCodingOf(headers: IncomingHttpHeaders): ContentCoding | null {
  // Node removes the chunked framing but leaves any other transfer coding in place.
  const coding = `${headers['content-encoding'] ?? ''},${headers['transfer-encoding'] ?? ''}`
    .toLowerCase()
    .split(',')
    .map((name) => name.trim())
    // Some clients put the charset here by mistake; their bodies need no decoding.
    .filter((name) => !['', 'identity', 'chunked', 'utf-8', 'utf8'].includes(name))
    .join(', ');
  if (coding === '') return null;
  if (coding === 'x-gzip') return 'gzip';
  if (coding === 'gzip' || coding === 'deflate' || coding === 'br') return coding;
  const text = `Content-Encoding ${quoteName(coding)} is not supported`;
  throw new Problem(415, 'UNSUPPORTED_ENCODING', `${text}: use one of gzip, deflate and br`);
}

/** Runs on the libuv thread pool. Throws Problem 400 or 413. */
export async function decompress(
  body: Buffer,
  coding: ContentCoding,
  bytesMax: number,
): Promise<Buffer> {
  try {
    return outputOf(await decoderOf(body, coding).run(body, optionsOf(bytesMax)), body);
  } catch (error) {
    throw problemOf(error as NodeJS.ErrnoException, coding, bytesMax);
  }
}

/** Like {@link decompress}, for limits small enough not to stall the event loop. */
export function decompressSync(body: Buffer, coding: ContentCoding, bytesMax: number): Buffer {
  try {
    return outputOf(decoderOf(body, coding).runSync(body, optionsOf(bytesMax)), body);
  } catch (error) {
    throw problemOf(error as NodeJS.ErrnoException, coding, bytesMax);
  }
}

function decoderOf(body: Buffer, coding: ContentCoding) {
  if (coding !== 'deflate') return DECODERS[coding];
  // Some clients omit the zlib header (RFC 1950, section 2.2).
  const header = body.length < 2 ? 0 : body.readUInt16BE(0);
  return (header & 0x0f00) === 0x0800 && header % 31 === 0 ? DECODERS.deflate : DECODERS.rawDeflate;
}

function optionsOf(maxOutputLength: number) {
  return { maxOutputLength, chunkSize: CHUNK_BYTES, info: true };
}

function outputOf(result: unknown, body: Buffer): Buffer {
  const { buffer, engine } = result as Decoded;
  // zlib ignores trailing input, which could be more records.
  if (engine.bytesWritten < body.length) throw new Error('data follows the end of the stream');
  return buffer;
}

function problemOf(error: NodeJS.ErrnoException, coding: string, bytesMax: number): Problem {
  if (error.code !== 'ERR_BUFFER_TOO_LARGE') {
    return badRequest(`the body does not match Content-Encoding ${coding}: ${error.message}`);
  }
  const text = `the body is larger than ${bytesMax} bytes after ${coding} decompression`;
  return new Problem(413, 'BODY_TOO_LARGE', text);
}
