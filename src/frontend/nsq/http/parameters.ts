/** Query parameters as nsqd reads them: the first value counts, and unknown names are ignored. */
import type { FastifyRequest } from 'fastify';
import { PER_ITEM } from '../../http/access/route-rule.js';
import { isValidName } from '../names.js';
import { nsqProblem } from './errors.js';

/** Route options. The query names the resource, and the service authorizes each call. */
export const BY_QUERY = { schema: { access: PER_ITEM } };

export function parameter({ url, query }: FastifyRequest, name: string): string | undefined {
  if (/;|%(?![0-9a-f]{2})/i.test(url)) throw nsqProblem(400, 'INVALID_REQUEST');
  const value = (query as Record<string, string | string[] | undefined>)[name];
  return Array.isArray(value) ? value[0] : value;
}

export function required(request: FastifyRequest, name: 'topic' | 'channel'): string {
  const value = parameter(request, name);
  if (value === undefined) throw nsqProblem(400, `MISSING_ARG_${name.toUpperCase()}`);
  return value;
}

/** nsqd's error for an invalid name depends on the route. */
export function validName(
  request: FastifyRequest,
  name: 'topic' | 'channel',
  code: string,
  status = 400,
): string {
  const value = required(request, name);
  if (!isValidName(value)) throw nsqProblem(status, code);
  return value;
}
