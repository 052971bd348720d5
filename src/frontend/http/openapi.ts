/**
 * `GET /openapi.json`, generated from the schemas that validate requests. Responses are not
 * filtered through their schemas; a test checks that they conform.
 */
import swagger from '@fastify/swagger';
import type { FastifyInstance, FastifySchema } from 'fastify';
import Type, { type TSchema } from 'typebox';
import { baseUriOf } from './base-uri.js';
import { JSON_TYPE } from './body/body.js';
import { PROBLEM_TYPE } from './problem-json.js';
import { V2_JSON_TYPE, V2_TYPE } from './rest-format.js';
import { NO_ACL } from './access/route-rule.js';

declare module 'fastify' {
  interface FastifySchema {
    /** Body schemas by media type, for documentation. Handlers parse and validate the raw bytes. */
    requestBody?: Readonly<Record<string, TSchema>>;
  }
}

const VERSION = '3.1.0';
const ABOUT =
  'Any node serves any partition by forwarding to its leader. Errors are problem documents ' +
  '(RFC 9457) with a stable `code`. Transient errors return 503 with Retry-After. Routes under ' +
  '/v3 and /consumers, and the media types application/vnd.kafka.*, follow the Kafka ' +
  'REST Proxy API, including its error format.';

const ProblemDocument = Type.Object(
  {
    type: Type.String(),
    title: Type.String(),
    status: Type.Integer(),
    code: Type.String({ description: 'stable, machine-readable error code' }),
    detail: Type.String({ description: 'human-readable explanation, which may change' }),
  },
  { $id: 'Problem', title: 'Problem', description: 'An RFC 9457 problem document.' },
);
const ErrorDocument = Type.Object(
  {
    error_code: Type.Integer({ description: 'the HTTP status, optionally with two more digits' }),
    message: Type.String(),
  },
  { $id: 'RestError', title: 'RestError', description: 'A REST Proxy v2 or v3 error.' },
);

const problem = {
  description: 'An error.',
  content: content([PROBLEM_TYPE], 'Problem'),
};
const restError = {
  description: 'An error.',
  content: {
    ...content([JSON_TYPE, V2_TYPE, V2_JSON_TYPE], 'RestError'),
    // For requests that do not use a REST Proxy media type.
    ...problem.content,
  },
};

function content(types: readonly string[], schemaId: string) {
  return Object.fromEntries(types.map((type) => [type, { schema: Type.Ref(`${schemaId}#`) }]));
}

/** The response schemas of a route: success in each of `types`, and the error document. */
export function responses(
  status: number,
  description: string,
  schema: TSchema | null,
  types: readonly string[] = [JSON_TYPE],
) {
  return { [status]: responseOf(description, schema, types), default: problem };
}

/** Like {@link responses}, with errors in the REST Proxy format. */
export function restResponses(...success: Parameters<typeof responses>) {
  return { ...responses(...success), default: restError };
}

function responseOf(description: string, schema: TSchema | null, types: readonly string[]) {
  if (schema === null) return { type: 'null', description };
  return { description, content: Object.fromEntries(types.map((type) => [type, { schema }])) };
}

/** Whether a route needs no credentials, which OpenAPI writes as an empty `security` list. */
export function isPublic(schema: FastifySchema | undefined): boolean {
  return schema?.security?.length === 0;
}

/** Must be called before the routes are added. */
export async function describeRoutes(app: FastifyInstance, version: string): Promise<void> {
  app.addSchema(ProblemDocument);
  app.addSchema(ErrorDocument);
  app.setSerializerCompiler(() => (data) => JSON.stringify(data));
  await app.register(swagger, {
    openapi: {
      openapi: VERSION,
      info: { title: 'lograft', version, description: ABOUT, license: { name: 'Apache-2.0' } },
      components: {
        securitySchemes: {
          basic: { type: 'http', scheme: 'basic' },
          bearer: { type: 'http', scheme: 'bearer', bearerFormat: 'JWT' },
        },
      },
    },
    convertConstToEnum: false,
    refResolver: { buildLocalReference: (json, _base, _fragment, i) => String(json.$id ?? i) },
    transform: ({ schema, url }) => ({ schema: withBody(schema), url }),
  });
  const summary = 'This document.';
  const schema = {
    summary,
    access: NO_ACL,
    response: responses(200, 'OpenAPI 3.1.', Type.Object({})),
  };
  app.get('/openapi.json', { schema }, ({ headers, service }) => ({
    ...app.swagger(),
    security: service.session.listener.sasl.map((name) =>
      name === 'PLAIN' ? { basic: [] } : { bearer: [] },
    ),
    servers: [{ url: baseUriOf(headers, service.baseUri) }],
  }));
}

function withBody(schema: FastifySchema): FastifySchema {
  const { requestBody, ...rest } = schema ?? {};
  if (requestBody === undefined) return rest;
  const types = Object.entries(requestBody);
  const body = { content: Object.fromEntries(types.map(([type, s]) => [type, { schema: s }])) };
  return { ...rest, body };
}
