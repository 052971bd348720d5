/** POST /import/rabbitmq, which `lograft import rabbitmq` calls. */
import type { FastifyInstance, FastifyRequest } from 'fastify';
import Type, { type Static } from 'typebox';
import { importDefinitions } from '../../../service/definitions/import-definitions.js';
import { IMPORT_STATUSES } from '../../../service/definitions/report.js';
import { needs } from '../access/route-rule.js';
import { bodyBytes, JSON_TYPE, parseJson } from '../body/body.js';
import { toUtf8 } from '../body/charset.js';
import { mustBeCurrent } from '../handlers/topics.js';
import { responses } from '../openapi.js';

const Query = Type.Object(
  {
    dryRun: Type.Optional(
      Type.Boolean({ description: 'is true to only report what would change' }),
    ),
    vhost: Type.Optional(Type.String({ description: 'names the target of a single-vhost export' })),
  },
  { additionalProperties: false },
);
const Report = Type.Object({
  isDryRun: Type.Boolean(),
  isComplete: Type.Boolean(),
  items: Type.Array(
    Type.Object({
      section: Type.String(),
      vhost: Type.Union([Type.String(), Type.Null()]),
      name: Type.String(),
      status: Type.Enum([...IMPORT_STATUSES]),
      notes: Type.Array(Type.String()),
    }),
  ),
});
const schema = {
  summary: "Merge RabbitMQ's definitions into the cluster.",
  access: needs('ALTER', 'CLUSTER'),
  querystring: Query,
  requestBody: { [JSON_TYPE]: Type.Object({}) },
  response: responses(200, 'The outcome of each entry. Notes name what was left out.', Report),
};

export function importRoutes(app: FastifyInstance): void {
  app.post<{ Querystring: Static<typeof Query> }>('/import/rabbitmq', { schema }, (request) => {
    const { service, query } = request;
    mustBeCurrent(service);
    const options = { vhost: query.vhost, isDryRun: query.dryRun === true };
    return importDefinitions(service, definitionsIn(request), options);
  });
}

/** Definitions may exceed the size limit of other administrative requests. */
export function definitionsIn(request: FastifyRequest): unknown {
  return parseJson(toUtf8(bodyBytes(request), request.headers['content-type'] ?? ''));
}
