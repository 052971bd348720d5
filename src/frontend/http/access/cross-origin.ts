/**
 * Prevents cross-site request forgery. A browser attaches saved Basic credentials and client
 * certificates to the requests of any page. The page cannot read the response, but it could write.
 * Browsers send Origin with every write, and the fast path leaves such requests to Fastify.
 */
import type { IncomingHttpHeaders } from 'node:http';
import type { FastifyRequest } from 'fastify';
import { Problem } from '../handlers/problem.js';

/** Throws Problem 403. */
export function refuseCrossOriginWrite(request: FastifyRequest): void {
  if (!isCrossOrigin(request.headers) || !isWrite(request)) return;
  const { sasl, clientAuth } = request.service.session.listener;
  if (sasl.length === 0 && clientAuth === 'none') return;
  const text = 'a listener with authentication refuses writes from pages of another origin';
  throw new Problem(403, 'FOREIGN_PAGE', text);
}

/** A GET on a consumer instance advances its position and commits offsets. */
function isWrite({ method, routeOptions }: FastifyRequest): boolean {
  if (method !== 'GET' && method !== 'HEAD') return true;
  return routeOptions.url?.startsWith('/consumers/') ?? false;
}

/** Sec-Fetch-Site stays correct behind a proxy that rewrites Host, but is sent only over HTTPS. */
function isCrossOrigin({ origin, host, 'sec-fetch-site': site }: IncomingHttpHeaders): boolean {
  if (site !== undefined) return site !== 'same-origin' && site !== 'none';
  if (origin === undefined) return false;
  return !URL.canParse(origin) || new URL(origin).host !== host?.toLowerCase();
}
