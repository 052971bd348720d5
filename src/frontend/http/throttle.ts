/**
 * Quotas in Fastify. A request is delayed for a short throttle time, and gets 429 for a long one.
 * Streams pace themselves instead. Main thread.
 */
import type { Socket } from 'node:net';
import type { FastifyInstance } from 'fastify';
import { ConnectionPermit } from '../../service/quota/connection-quota.js';
import type { Direction, SessionQuota } from '../../service/quota/session-quota.js';
import { Problem } from './handlers/problem.js';
import { isPublic } from './openapi.js';

const DELAY_MS_MAX = 5_000;

export class QuotaExceeded extends Problem {
  readonly retryAfterS: number;

  constructor(what: string, retryAfterS: number) {
    super(429, 'QUOTA_EXCEEDED', `the ${what} quota is exceeded: retry in ${retryAfterS} s`);
    this.retryAfterS = retryAfterS;
  }
}

/** Throws QuotaExceeded. */
export async function throttle(quota: SessionQuota, direction: Direction): Promise<void> {
  const ms = quota.throttleMs(direction);
  if (ms > DELAY_MS_MAX) throw new QuotaExceeded(direction, Math.ceil(ms / 1_000));
  if (ms > 0) await quota.wait(direction, AbortSignal.timeout(DELAY_MS_MAX));
}

/** Enforces `max_connections`. Must follow the hook that sets the request's service. */
export function limitConnections(app: FastifyInstance): void {
  const permits = new WeakMap<Socket, ConnectionPermit>();
  const open = (socket: Socket): ConnectionPermit => {
    const permit = new ConnectionPermit();
    permits.set(socket, permit);
    socket.once('close', () => permit.release());
    return permit;
  };
  app.addHook('onRequest', ({ socket, service, routeOptions }, reply, done) => {
    // A destroyed socket would never release its permit.
    if (socket.destroyed || isPublic(routeOptions.schema)) return done();
    const permit = permits.get(socket) ?? open(socket);
    if (permit.renew(service.quota)) return done();
    reply.header('connection', 'close');
    done(new QuotaExceeded('connection', 1));
  });
}
