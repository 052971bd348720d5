/**
 * What every HTTP API shares: the Host and Origin policy, logins, connection quotas and error
 * handling. Request bodies arrive as raw bytes, and each route parses its own. Main thread.
 */
import { once } from 'node:events';
import { createServer, type IncomingMessage, type ServerResponse } from 'node:http';
import type { Socket } from 'node:net';
import Fastify, {
  type FastifyError,
  type FastifyInstance,
  type FastifyReply,
  type FastifyRequest,
} from 'fastify';
import type { FastifySchemaValidationError } from 'fastify/types/schema.js';
import { LograftError } from '../../base/errors.js';
import { HTTP_BODY_BYTES_MAX } from '../../base/limits.js';
import { httpUrlOf } from '../../config/addresses.js';
import type { ErrorBoundary } from '../../observability/error-boundary.js';
import type { MainService } from '../../service/service.js';
import type { Session } from '../../service/session.js';
import type { MainHost } from '../front-end.js';
import { AllowedMethods } from './allowed-methods.js';
import type { MainLogins } from './authentication/main-logins.js';
import type { HttpContext } from './handlers/context.js';
import { Problem } from './handlers/problem.js';
import { serviceProblem } from './handlers/queue/service-problem.js';
import { isPublic } from './openapi.js';
import { type OriginPolicy, originPolicies } from '../origin-policy.js';
import { RETRY_AFTER_S } from './problem-json.js';
import { limitConnections, QuotaExceeded } from './throttle.js';
import { lazyValidator } from './validation.js';

/** Fits a name of 255 percent-encoded bytes. */
const PARAM_CHARS_MAX = 3 * 255;
/** Time limit for draining the body of a rejected request. */
const DRAIN_MS_MAX = 2_000;

declare module 'fastify' {
  interface FastifyRequest {
    /** Bound to the request's connection and principal. */
    service: HttpContext;
  }
}

export type HttpApp = {
  handle(request: IncomingMessage, response: ServerResponse): void;
  close(): Promise<void>;
};

export type HttpApi = {
  readonly ignoresTrailingSlash?: boolean;
  addRoutes(app: FastifyInstance, host: MainHost): Promise<void> | void;
  /** Runs before any check of the request, and may respond to it. `service` has no login yet. */
  prepare?(request: FastifyRequest, reply: FastifyReply, service: MainService): void;
  sendProblem(reply: FastifyReply, problem: Problem): FastifyReply;
};

export async function makeApp(
  api: HttpApi,
  host: MainHost,
  logins: MainLogins,
  sessionOf: (socket: Socket) => Session,
): Promise<HttpApp> {
  const { tasks } = host;
  const originPolicyOf = originPolicies(host.config);
  let handle: HttpApp['handle'] = () => {};
  const app = Fastify({
    // Its timer would outlive an in-process node, and fail a slow load on a busy machine for good.
    pluginTimeout: 0,
    logger: false,
    bodyLimit: HTTP_BODY_BYTES_MAX,
    routerOptions: {
      maxParamLength: PARAM_CHARS_MAX,
      ignoreTrailingSlash: api.ignoresTrailingSlash ?? false,
    },
    schemaErrorFormatter: invalidText,
    frameworkErrors: (error, _request, reply) => {
      sendProblem(api, reply, problemOf(error, tasks));
    },
    // The listener owns the real server. This one never listens.
    serverFactory: (handler) => {
      handle = handler;
      return createServer();
    },
  });
  app.setValidatorCompiler(({ schema }) => lazyValidator(schema));
  app.removeAllContentTypeParsers();
  app.addContentTypeParser('*', { parseAs: 'buffer' }, (_request, body, done) => done(null, body));
  app.setErrorHandler(async (error: FastifyError, { raw }, reply) => {
    // On a connection that stays open, Node discards the body after the response.
    const isUnauthenticated = error instanceof Problem && error.status === 401;
    if (!isUnauthenticated || !reply.raw.shouldKeepAlive) await drainBody(raw);
    return sendProblem(api, reply, problemOf(error, tasks));
  });
  app.decorateRequest('service');
  app.addHook('onRequest', async (request, reply) => {
    const session = sessionOf(request.socket);
    let service = host.service(session);
    api.prepare?.(request, reply, service);
    if (reply.sent) return;
    const { listener } = session;
    checkHostAndOrigin(originPolicyOf(listener), request.headers.host, request.headers.origin);
    const baseUri = httpUrlOf(listener);
    if (isPublic(request.routeOptions.schema)) logins.announceDeadline(reply.raw);
    else if (session.principal === null) {
      service = service.withPrincipal(await logins.authenticate(reply.raw));
    }
    request.service = Object.assign(service, { baseUri });
  });
  limitConnections(app);
  const allowed = new AllowedMethods(app);
  app.setNotFoundHandler(({ method, url }, reply) => {
    const shown = url.length > 200 ? `${url.slice(0, 200)}…` : url;
    const text = `there is no ${method} ${shown}: GET /openapi.json lists the routes`;
    const methods = allowed.of(url.split('?', 1)[0] ?? url);
    if (methods.length === 0)
      return sendProblem(api, reply, new Problem(404, 'NO_SUCH_ROUTE', text));
    reply.header('allow', methods.join(', '));
    return sendProblem(api, reply, new Problem(405, 'METHOD_NOT_ALLOWED', text));
  });
  await api.addRoutes(app, host);
  await app.ready();
  return {
    handle: (request: IncomingMessage, response: ServerResponse) => handle(request, response),
    close: () => app.close(),
  };
}

/** Blocks cross-site requests and DNS rebinding from web pages in a local browser. */
function checkHostAndOrigin(originPolicy: OriginPolicy, host?: string, origin?: string): void {
  if (origin !== undefined && !originPolicy.isAllowedOrigin(origin)) {
    throw new Problem(403, 'FOREIGN_PAGE', `requests from the origin ${origin} are not allowed`);
  }
  if (host === undefined || originPolicy.isAllowedHost(host)) return;
  const text = `unknown host ${host}: use the IP address, or set advertisedHost in cluster.yml`;
  throw new Problem(403, 'FOREIGN_HOST', text);
}

/**
 * Drains the body of a rejected request, for a bounded time. Otherwise a client that is still
 * sending could lose the response to a connection reset.
 */
async function drainBody(request: IncomingMessage): Promise<void> {
  if (request.complete || request.destroyed) return;
  request.resume();
  const signal = AbortSignal.timeout(DRAIN_MS_MAX);
  await once(request, 'end', { signal }).catch(() => {
    // The response is sent even if the body timed out or failed.
  });
}

/** Names the invalid parameter, its value and what is expected. */
function invalidText(errors: FastifySchemaValidationError[], where: string): Error {
  const [error] = errors as readonly (FastifySchemaValidationError & Verbose)[];
  if (error?.keyword === 'additionalProperties') {
    const known = Object.keys(error.parentSchema?.properties ?? {}).join(', ');
    const name = String(error.params['additionalProperty']);
    return new Error(`unknown parameter ${JSON.stringify(name)}; known: ${known || 'none'}`);
  }
  if (error?.keyword === 'required') {
    return new Error(`the parameter ${error.params['missingProperty']} is required`);
  }
  const name = error?.instancePath.slice(1) ?? where;
  const value = JSON.stringify(error?.data)?.slice(0, SHOWN_MAX);
  const wanted = error?.parentSchema?.description ?? error?.message ?? 'is not valid';
  return new Error(`the parameter ${name} is ${value}; it ${wanted}`);
}

/** The fields that Ajv adds to errors in verbose mode. */
type Verbose = {
  readonly data?: unknown;
  readonly parentSchema?: { readonly description?: string; readonly properties?: object };
};

const SHOWN_MAX = 100;

function problemOf(error: FastifyError, tasks: ErrorBoundary): Problem {
  const problem = error instanceof LograftError ? serviceProblem(error) : error;
  if (problem instanceof Problem) return problem;
  if (error.validation !== undefined) {
    return new Problem(400, 'INVALID_REQUEST', error.message);
  }
  const { statusCode: status = 500 } = error;
  if (status === 413) {
    const text = `the body is larger than ${HTTP_BODY_BYTES_MAX} bytes: send fewer records at once`;
    return new Problem(413, 'BODY_TOO_LARGE', text);
  }
  if (status < 500) return new Problem(status, 'INVALID_REQUEST', error.message);
  // An unexpected error is a bug. Log the details, but do not expose them to the client.
  tasks.report('request', error);
  return new Problem(500, 'INTERNAL', 'internal error: see the broker log');
}

function sendProblem(api: HttpApi, reply: FastifyReply, problem: Problem): FastifyReply {
  if (problem.status === 503) reply.header('retry-after', RETRY_AFTER_S);
  if (problem instanceof QuotaExceeded) reply.header('retry-after', problem.retryAfterS);
  return api.sendProblem(reply, problem);
}
