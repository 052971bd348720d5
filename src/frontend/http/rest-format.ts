/** Detects Kafka REST Proxy requests, and sends errors in their format. */
import type { FastifyReply, FastifyRequest } from 'fastify';
import type { Problem } from './handlers/problem.js';
import { type RestVersion, restErrorOf, restStatusOf } from './handlers/rest-codes.js';
import { JSON_TYPE } from './body/body.js';

export const V2_TYPE = 'application/vnd.kafka.v2+json';
export const V2_JSON_TYPE = 'application/vnd.kafka.json.v2+json';
export const V2_BINARY_TYPE = 'application/vnd.kafka.binary.v2+json';

const EMBEDDED = 'application/vnd.kafka.';

/** Null for a request to lograft's own API. */
export function restVersionOf({ url, headers }: FastifyRequest): RestVersion | null {
  if (url.startsWith('/v3/')) return 'v3';
  if (url.startsWith('/consumers/')) return 'v2';
  const isNamed = [headers['content-type'], headers.accept].some((type) => isV2(type));
  return isNamed ? 'v2' : null;
}

/** The media type for a response whose body is the same in lograft's own API and in v2. */
export function jsonTypeFor({ headers }: FastifyRequest): string {
  return isV2(headers.accept) ? V2_TYPE : JSON_TYPE;
}

export function isV2(type: string | undefined): boolean {
  return type?.toLowerCase().includes(EMBEDDED) ?? false;
}

export function sendRestError(
  reply: FastifyReply,
  version: RestVersion,
  problem: Problem,
): FastifyReply {
  const error = restErrorOf(version, problem);
  return reply
    .code(restStatusOf(error))
    .type(version === 'v2' ? V2_TYPE : JSON_TYPE)
    .send(`${JSON.stringify(error)}\n`);
}
