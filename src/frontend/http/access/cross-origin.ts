/**
 * Prevents cross-site request forgery. A page cannot read the response of another origin, but it
 * could write: with the browser's network position, saved Basic credentials or client certificate.
 * Browsers send Origin with every write, and the fast path leaves such requests to Fastify.
 */
import type { FastifyRequest } from 'fastify';
import { baseUriOf } from '../base-uri.js';
import { Problem } from '../handlers/problem.js';
import { isNodeOrigin } from './node-origins.js';

/** Released in 0.1.0, where web pages could use them on a listener without authentication. */
const OPEN_TO_PAGES =
  /^\/(topics(\/:topic(\/records|\/partitions\/:partition)?)?$|consumers\/|v3\/)/;

/** Throws Problem 403. */
export function refuseCrossOriginWrite(request: FastifyRequest): void {
  const route = request.routeOptions.url;
  if (route === undefined || !isWrite(request.method, route) || !isCrossOrigin(request)) return;
  const { service, headers } = request;
  if (isNodeOrigin(service, headers.origin)) return;
  const { sasl, clientAuth } = service.session.listener;
  if (sasl.length === 0 && clientAuth === 'none' && OPEN_TO_PAGES.test(route)) return;
  throw new Problem(403, 'FOREIGN_PAGE', 'this write is refused for pages of another origin');
}

/** A GET on a consumer instance advances its position and commits offsets. */
function isWrite(method: string, route: string): boolean {
  return (method !== 'GET' && method !== 'HEAD') || route.startsWith('/consumers/');
}

/**
 * Sec-Fetch-Site stays correct behind a proxy that rewrites Host, but is sent only over HTTPS.
 * Another origin cannot set the proxy's forwarding headers without a preflight request.
 */
function isCrossOrigin({ headers, service }: FastifyRequest): boolean {
  const { origin, host, 'sec-fetch-site': site } = headers;
  if (site !== undefined) return site !== 'same-origin' && site !== 'none';
  if (origin === undefined) return false;
  const ownHosts = [host?.toLowerCase(), new URL(baseUriOf(headers, service.baseUri)).host];
  return !URL.canParse(origin) || !ownHosts.includes(new URL(origin).host);
}
