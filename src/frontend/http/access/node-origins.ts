/**
 * CORS between the nodes of a cluster. A console page that one node served continues on another
 * when that node dies, so each node trusts the origins of the others, and no further one.
 */
import type { FastifyReply, FastifyRequest } from 'fastify';
import { httpUrlOf, normalHost } from '../../../config/addresses.js';
import type { Service } from '../../../service/service.js';
import type { NodeEndpoint } from '../routes/session-types.js';

const PREFLIGHT_CACHE_S = '600';

/**
 * The URL of the session's listener on every registered node, live or not. A node that restarts may
 * register before its listeners, so cluster.yml fills in for them.
 */
export function nodeEndpoints(service: Service): NodeEndpoint[] {
  const { name } = service.session.listener;
  return [...service.image().brokers.values()]
    .flatMap(({ nodeId, listeners }) => {
      const known = listeners ?? service.settings.configuredListeners.get(nodeId);
      const listener = known?.find((each) => each.name === name);
      return listener === undefined ? [] : [{ nodeId, url: httpUrlOf(listener) }];
    })
    .sort((a, b) => a.nodeId - b.nodeId);
}

export function isNodeOrigin(service: Service, origin: string | undefined): boolean {
  const wanted = origin === undefined ? null : canonical(origin);
  return wanted !== null && nodeEndpoints(service).some(({ url }) => canonical(url) === wanted);
}

/** Adds the CORS headers for a page of another node, and responds to its preflight request. */
export function allowNodeOrigins(
  { method, headers }: FastifyRequest,
  reply: FastifyReply,
  service: Service,
): void {
  if (!isNodeOrigin(service, headers.origin)) return;
  // On the raw response, because streaming routes bypass Fastify's headers.
  const { raw } = reply;
  raw.setHeader('access-control-allow-origin', headers.origin as string);
  raw.setHeader('access-control-allow-credentials', 'true');
  raw.setHeader('vary', 'origin');
  if (method !== 'OPTIONS') return;
  raw.setHeader('access-control-allow-methods', 'GET, POST, PUT, PATCH, DELETE');
  raw.setHeader('access-control-allow-headers', 'authorization, content-type');
  raw.setHeader('access-control-max-age', PREFLIGHT_CACHE_S);
  reply.code(204).send();
}

/** People type `localhost` where a node advertises 127.0.0.1. */
function canonical(origin: string): string | null {
  if (!URL.canParse(origin)) return null;
  const { protocol, hostname, port } = new URL(origin);
  return `${protocol}//${normalHost(hostname)}:${port}`;
}
