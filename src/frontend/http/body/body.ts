/** Request bodies: their bytes, their media type, and the JSON of requests without records. */
import type { IncomingHttpHeaders, IncomingMessage } from 'node:http';
import type { FastifyRequest } from 'fastify';
import { HTTP_CONTROL_BODY_BYTES_MAX } from '../../../base/limits.js';
import { JsonReader } from '../handlers/produce/json-reader.js';
import { Problem } from '../handlers/problem.js';
import { toUtf8 } from './charset.js';
import { contentCodingOf, decompressSync } from './content-coding.js';

export const JSON_TYPE = 'application/json';
export const NDJSON_TYPE = 'application/x-ndjson';

const EMPTY = Buffer.alloc(0);

export function bodyBytes({ body }: FastifyRequest): Buffer {
  return Buffer.isBuffer(body) ? body : EMPTY;
}

/** Reads and decodes the JSON body of a GET request, which Fastify ignores. Throws Problem. */
export async function readBody(raw: IncomingMessage): Promise<Buffer> {
  const chunks: Buffer[] = [];
  let bytes = 0;
  for await (const chunk of raw as AsyncIterable<Buffer>) {
    bytes += chunk.length;
    checkControlSize(bytes);
    chunks.push(chunk);
  }
  return decodeControlBody(Buffer.concat(chunks), raw.headers);
}

/** `application/json` of `application/json; charset=utf-8`, in lower case; empty when not given. */
export function mediaTypeOf({ headers }: FastifyRequest): string {
  return mediaType(headers['content-type'] ?? '');
}

export function mediaType(contentType: string): string {
  return contentType.split(/[;,]/, 1)[0]?.trim().toLowerCase() ?? '';
}

/** Decodes the body of a request without records to UTF-8. Throws Problem 400, 413 or 415. */
export function decodeControlBody(body: Buffer, headers: IncomingHttpHeaders): Buffer {
  if (body.length === 0) return body;
  checkControlSize(body.length);
  const coding = contentCodingOf(headers);
  const text = coding === null ? body : decompressSync(body, coding, HTTP_CONTROL_BODY_BYTES_MAX);
  return toUtf8(text, headers['content-type'] ?? '');
}

/** Checks syntax and depth before building anything. Throws Problem 400. */
export function parseJson(utf8: Buffer): unknown {
  const reader = new JsonReader(utf8);
  const { source } = reader.value();
  reader.finish();
  return JSON.parse(source.toString());
}

function checkControlSize(bytes: number): void {
  if (bytes <= HTTP_CONTROL_BODY_BYTES_MAX) return;
  const text = `the body is larger than ${HTTP_CONTROL_BODY_BYTES_MAX} bytes`;
  throw new Problem(413, 'BODY_TOO_LARGE', text);
}
