/** The response to a read of records, as JSON or NDJSON. Main thread. */
import type { FastifyReply, FastifyRequest } from 'fastify';
import type { ReadResult } from './handlers/read/read.js';
import { type BodyText, recordText } from './handlers/read/record-text.js';
import { JSON_TYPE, NDJSON_TYPE } from './body/body.js';
import { jsonArray, sendText } from './body/text-body.js';

export function sendRecords(request: FastifyRequest, reply: FastifyReply, found: ReadResult) {
  reply.header('lograft-next-offset', found.nextOffset);
  reply.header('lograft-high-watermark', found.highWatermark);
  reply.header('lograft-last-stable-offset', found.lastStableOffset);
  reply.header('lograft-log-start-offset', found.logStartOffset);
  return request.headers.accept?.includes(NDJSON_TYPE)
    ? sendText(reply, NDJSON_TYPE, asLines(found))
    : sendText(reply, JSON_TYPE, asObject(found));
}

function* asLines({ records }: ReadResult): Generator<BodyText> {
  for (const record of records) {
    yield recordText(record);
    yield '\n';
  }
}

function* asObject(found: ReadResult): Generator<BodyText> {
  yield '{"records":';
  yield* jsonArray(found.records, recordText);
  yield `,"nextOffset":${found.nextOffset},"highWatermark":${found.highWatermark}`;
  yield `,"logStartOffset":${found.logStartOffset}}`;
}
