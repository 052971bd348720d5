/** Errors in nsqd's format, `{"message": CODE}`. Those that nsqd lacks also have a `detail`. */
import type { FastifyReply } from 'fastify';
import { Problem } from '../../http/handlers/problem.js';

const NSQ_CODES: Readonly<Record<string, string>> = {
  NO_SUCH_ROUTE: 'NOT_FOUND',
  METHOD_NOT_ALLOWED: 'METHOD_NOT_ALLOWED',
  UNKNOWN_TOPIC: 'TOPIC_NOT_FOUND',
  RESOURCE_NOT_FOUND: 'CHANNEL_NOT_FOUND',
  MESSAGE_TOO_LARGE: 'MSG_TOO_BIG',
  BODY_TOO_LARGE: 'BODY_TOO_BIG',
  INTERNAL: 'INTERNAL_ERROR',
};

export function nsqProblem(status: number, code: string): Problem {
  return new Problem(status, code, '');
}

export function sendProblem(reply: FastifyReply, { status, code, message }: Problem): FastifyReply {
  const isOneMessage = status === 413 && reply.request.routeOptions.url === '/pub';
  const known = isOneMessage ? 'MSG_TOO_BIG' : NSQ_CODES[code];
  const detail = known === undefined && message !== '' ? message : undefined;
  return reply.code(status).send({ message: known ?? code, detail });
}
