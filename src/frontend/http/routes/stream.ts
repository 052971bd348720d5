/**
 * The raw stream route, for requests that the fast path does not serve. Response headers give the
 * offset range. An interrupted client resumes with `Range` or a later `offset`.
 */
import { pipeline } from 'node:stream/promises';
import type { FastifyInstance } from 'fastify';
import Type, { type Static } from 'typebox';
import { ISOLATION_LEVELS } from '../../../records/batch-filter.js';
import type { HttpContext } from '../handlers/context.js';
import { Problem } from '../handlers/problem.js';
import { extentOf, streamPieces } from '../handlers/read/stream.js';
import { partitionOf, topicNamed } from '../handlers/topics.js';
import { responses } from '../openapi.js';
import { OFFSET, offsetOf, PartitionParams } from '../parameters.js';
import { BATCHES_TYPE, readAhead, skipBytes, streamHeaders } from '../stream-range.js';
import { earlierEndOf, etagOf, selectBytes, type StreamRequest } from '../stream-resume.js';
import { needs } from '../access/route-rule.js';

const StreamQuery = Type.Object(
  {
    offset: Type.Optional(OFFSET),
    end: Type.Optional(
      Type.Integer({ minimum: 0, description: 'must be the exclusive end offset' }),
    ),
    isolation: Type.Optional(
      Type.Enum([...ISOLATION_LEVELS], {
        description: 'must be read_uncommitted (the default: as stored) or read_committed',
      }),
    ),
    follow: Type.Optional(
      Type.Boolean({ description: 'must be true (continue with new records) or false' }),
    ),
  },
  { additionalProperties: false },
);

const StreamHeaders = Type.Object({
  range: Type.Optional(Type.String({ description: 'is one range of bytes' })),
  'if-range': Type.Optional(
    Type.String({ description: 'is the ETag of the response that the range continues' }),
  ),
});

const part = responses(206, 'The requested byte range.', Type.String(), [BATCHES_TYPE]);
const schema = {
  summary: 'Download the raw record batches of a partition.',
  access: needs('READ', 'TOPIC'),
  params: PartitionParams,
  querystring: StreamQuery,
  headers: StreamHeaders,
  response: {
    ...part,
    ...responses(200, 'The batches, with offsets in headers.', Type.String(), [BATCHES_TYPE]),
  },
};

type Stream = {
  Params: Static<typeof PartitionParams>;
  Querystring: Static<typeof StreamQuery>;
  Headers: Static<typeof StreamHeaders>;
};

export function streamRoutes(app: FastifyInstance): void {
  app.get<Stream>(
    '/topics/:topic/partitions/:partition/stream',
    { schema },
    async ({ service, method, params, query, headers }, reply) => {
      const group = partitionOf(topicNamed(service, params.topic), params.partition);
      const { offset = 'earliest', end = null, follow: isFollowing = false } = query;
      const request: StreamRequest = {
        group,
        offset: offsetOf(offset),
        end,
        isFollowing,
        isReadCommitted: query.isolation === 'read_committed',
        range: headers.range ?? null,
        ifRange: headers['if-range'] ?? null,
        isNameReused: headers.range !== undefined && (await service.wasTopicDeleted(params.topic)),
      };
      const { extent, range } = await select(service, request);
      reply.hijack();
      const head = streamHeaders(extent, range, request, etagOf(group, extent));
      reply.raw.writeHead(range === null ? 200 : 206, head);
      if (method === 'HEAD') return void reply.raw.end();
      // Send the headers now, because a followed partition may be idle for hours.
      reply.raw.flushHeaders();
      const gone = new AbortController();
      reply.raw.once('close', () => gone.abort());
      const pieces = readAhead(streamPieces(service, group, extent, request, gone.signal));
      const body = range === null ? pieces : skipBytes(pieces, range);
      // The status is already sent, so a truncated body is the only way to signal an error.
      await pipeline(body, reply.raw).catch((error: NodeJS.ErrnoException) => {
        reply.raw.destroy();
        // Socket errors and the service's own have a code.
        if (error.code === undefined) service.boundary.report('request', error);
      });
    },
  );
}

/** Throws Problem. */
async function select(context: HttpContext, request: StreamRequest) {
  const { group } = request;
  const current = await extentOf(context, group, request);
  const end = earlierEndOf(request, current);
  const tagged = end === null ? current : await extentOf(context, group, { ...request, end });
  const selection = selectBytes(request, current, tagged);
  if (selection instanceof Problem) throw selection;
  return selection;
}
