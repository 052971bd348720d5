/**
 * Sends a text body of any size in bounded memory. A short body has a Content-Length; a long one is
 * chunked, and produced only as fast as the client reads. Main thread.
 */
import { Readable } from 'node:stream';
import { setImmediate } from 'node:timers/promises';
import type { FastifyReply } from 'fastify';
import { HTTP_STREAM_STALL_MS_MAX } from '../../../base/limits.js';
import type { BodyText } from '../handlers/read/record-text.js';

const CHUNK_CHARS = 32 << 10;
const BUFFERED_CHARS_MAX = 1 << 20;

/** An error after the headers were sent closes the connection without the final chunk. */
export async function sendText(reply: FastifyReply, type: string, parts: Iterable<BodyText>) {
  const chunks = textChunks(parts);
  let start = '';
  let next = await chunks.next();
  for (; next.done !== true; next = await chunks.next()) {
    start += next.value;
    if (start.length > BUFFERED_CHARS_MAX) break;
  }
  reply.type(`${type}; charset=utf-8`);
  if (next.done === true) return reply.send(start);
  const body = Readable.from(chunks, { highWaterMark: 1 });
  body.unshift(start);
  reply.raw.setTimeout(HTTP_STREAM_STALL_MS_MAX, () => reply.raw.destroy());
  return reply.send(body);
}

/** Joins short parts into chunks, and lets the event loop run after each full one. */
export async function* textChunks(parts: Iterable<BodyText>): AsyncGenerator<string, void> {
  let chunk = '';
  async function* flush(): AsyncGenerator<string> {
    yield chunk;
    chunk = '';
    await setImmediate();
  }
  for (const part of parts) {
    if (typeof part === 'string') {
      chunk += part;
      if (chunk.length >= CHUNK_CHARS) yield* flush();
      continue;
    }
    for await (const text of part) {
      chunk += text;
      if (chunk.length >= CHUNK_CHARS) yield* flush();
    }
  }
  if (chunk !== '') yield chunk;
}

/** Converts each element only when it is about to be sent. */
export function* jsonArray<T>(
  elements: readonly T[],
  textOf: (element: T) => BodyText,
): Generator<BodyText> {
  yield '[';
  for (const [i, element] of elements.entries()) {
    if (i > 0) yield ',';
    yield textOf(element);
  }
  yield ']';
}
