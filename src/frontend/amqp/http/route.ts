/** Adds a management route. A vhost in its path must exist, and be open to the principal. */
import type { FastifyInstance, FastifyReply, FastifyRequest } from 'fastify';
import { isRecord } from '../../../base/checks.js';
import type { Entry } from '../../../service/definitions/entry.js';
import type { MainService } from '../../../service/service.js';
import { PER_ITEM } from '../../http/access/route-rule.js';
import { bodyBytes, decodeControlBody, parseJson } from '../../http/body/body.js';
import { badRequest, Problem } from '../../http/handlers/problem.js';
import { mustBeCurrent } from '../../http/handlers/topics.js';

type Method = 'GET' | 'PUT' | 'POST' | 'DELETE';
/** Empty if the path lacks the parameter. */
type Params = Readonly<Record<'vhost' | 'name' | 'source' | 'key', string>>;

export type Call = Params & {
  readonly service: MainService;
  readonly request: FastifyRequest;
  readonly reply: FastifyReply;
  readonly query: URLSearchParams;
};

/** A handler that returns nothing responds 204, unless it has set another status. */
export function route(
  app: FastifyInstance,
  method: Method,
  path: string,
  handle: (call: Call) => unknown,
): void {
  const handler = async (request: FastifyRequest, reply: FastifyReply) => {
    const { service, url } = request;
    const params = request.params as Partial<Params>;
    mustBeCurrent(service);
    if (params.vhost !== undefined) service.topology.requireVhost(params.vhost);
    const { vhost = '', name = '', source = '', key = '' } = params;
    const query = new URLSearchParams(url.replace(/^[^?]*/, ''));
    const result = await handle({ vhost, name, source, key, service, request, reply, query });
    if (result === undefined && reply.statusCode === 200) reply.code(204);
    return reply.send(result);
  };
  app.route({ method, url: `/api${path}`, schema: { access: PER_ITEM }, handler });
}

/** The request's JSON object, with the vhost and name of its path. */
export function entryOf({ request, vhost, name }: Call): Entry {
  const bytes = decodeControlBody(bodyBytes(request), request.headers);
  const body = bytes.length === 0 ? {} : parseJson(bytes);
  if (!isRecord(body)) throw badRequest('the body must be a JSON object');
  return { ...body, vhost, name };
}

/** Throws Problem 404. */
export function found<T>(item: T | null | undefined): T {
  if (item === undefined || item === null) throw new Problem(404, 'RESOURCE_NOT_FOUND', '');
  return item;
}

/** The default exchange has no name, so paths call it amq.default. */
export function exchangeName(inPath: string): string {
  return inPath === 'amq.default' ? '' : inPath;
}

export function nodeName(nodeId: number): string {
  return `lograft@node-${nodeId}`;
}
