/**
 * Records as Server-Sent Events: `GET /topics/{t}/partitions/{p}/events`.
 *
 *     id: 41                       the record's offset; sent back as Last-Event-ID it resumes at 42
 *     event: record
 *     data: {"offset":41,…}        as GET …/records shows it
 *
 * event-stream.ts applies backpressure for slow clients. Main thread.
 */
import type { FastifyInstance, FastifyReply, FastifyRequest } from 'fastify';
import Type, { type Static } from 'typebox';
import { HTTP_EVENT_STREAMS_MAX } from '../../../base/limits.js';
import type { Offset } from '../../../base/units.js';
import type { Service } from '../../../service/service.js';
import { recordsFrom } from '../handlers/read/events.js';
import { Problem } from '../handlers/problem.js';
import type { RecordPage } from '../../../service/record-pages.js';
import { recordText } from '../handlers/read/record-text.js';
import { partitionOf, topicNamed } from '../handlers/topics.js';
import { EventStream, isEventSource, sendReconnect, type ServerEvent } from '../event-stream.js';
import { responses } from '../openapi.js';
import { ISOLATION, OFFSET, PartitionParams, offsetOf } from '../parameters.js';
import { needs } from '../access/route-rule.js';

const EventsQuery = Type.Object(
  { offset: Type.Optional(OFFSET), isolation: Type.Optional(ISOLATION) },
  { additionalProperties: false },
);
const EventsHeaders = Type.Object({
  'last-event-id': Type.Optional(
    Type.String({
      pattern: '^(-1|[0-9]{1,15})?$',
      description: 'must be the offset of the last record seen; overrides the offset parameter',
    }),
  ),
});
const schema = {
  summary: 'Follow a partition with Server-Sent Events, starting at an offset (default: latest).',
  access: needs('READ', 'TOPIC'),
  params: PartitionParams,
  querystring: EventsQuery,
  headers: EventsHeaders,
  response: responses(
    200,
    'Server-sent events named `record`, with the offset as their id and a record as their data.',
    Type.String(),
    ['text/event-stream'],
  ),
};

type Events = {
  Params: Static<typeof PartitionParams>;
  Querystring: Static<typeof EventsQuery>;
  Headers: Static<typeof EventsHeaders>;
};

export function eventRoutes(app: FastifyInstance): void {
  const streams = new Set<EventStream>();
  app.addHook('preClose', async () => {
    await Promise.all([...streams].map((stream) => stream.close()));
  });

  app.get<Events>(
    '/topics/:topic/partitions/:partition/events',
    // A HEAD request for an endless stream would never complete.
    { exposeHeadRoute: false, schema, errorHandler: reconnectIfTransient },
    async ({ service, params, query, headers }, reply) => {
      const { topic } = params;
      const group = partitionOf(topicNamed(service, topic), params.partition);
      if (streams.size >= HTTP_EVENT_STREAMS_MAX) throw tooMany();
      const from = resumedAt(headers['last-event-id']) ?? offsetOf(query.offset ?? 'latest');
      const stream = new EventStream(reply.raw);
      streams.add(stream);
      reply.raw.once('close', () => streams.delete(stream));
      const isReadCommitted = query.isolation !== 'read_uncommitted';
      const batches = recordsFrom(service, { topic, group, from, isReadCommitted }, stream.gone);
      // Read once before sending the headers, so that an invalid request gets an error status.
      let next = await batches.next();
      reply.hijack();
      if (next.done !== true) stream.begin(positionOf(next.value) - 1);
      try {
        for (; next.done !== true; next = await batches.next()) {
          await stream.send(eventsOf(next.value));
        }
      } catch (error) {
        await batches.return();
        await stream.send([{ event: 'problem', data: JSON.stringify(problemOf(error, service)) }]);
      }
      await stream.close();
    },
  );
}

function* eventsOf({ records }: RecordPage): Generator<ServerEvent> {
  for (const record of records)
    yield { id: record.offset, event: 'record', data: recordText(record) };
}

/** Other errors go on to the application's handler. */
function reconnectIfTransient(error: Error, request: FastifyRequest, reply: FastifyReply): void {
  const isTransient = error instanceof Problem && error.status === 503;
  if (!isTransient || !isEventSource(request.raw)) throw error;
  sendReconnect(reply.hijack().raw, error.code);
}

function problemOf(error: unknown, { boundary }: Service): object {
  if (error instanceof Problem) {
    return { status: error.status, code: error.code, detail: error.message, ...error.details };
  }
  boundary.report('request', error);
  return { status: 500, code: 'INTERNAL', detail: 'internal error: see the broker log' };
}

/** Offset of the next record that the client will see. */
function positionOf({ records, nextOffset }: RecordPage): Offset {
  return records[0]?.offset ?? nextOffset;
}

/** Null when the client has seen nothing yet. */
function resumedAt(lastEventId = ''): number | null {
  return lastEventId === '' ? null : Number(lastEventId) + 1;
}

function tooMany(): Problem {
  const text = `this node has reached its limit of ${HTTP_EVENT_STREAMS_MAX} event streams`;
  return new Problem(503, 'TOO_MANY_STREAMS', text);
}
