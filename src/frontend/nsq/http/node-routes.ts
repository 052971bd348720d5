/** GET /ping, and nsqd's /info. */
import type { FastifyInstance } from 'fastify';
import type { MainService } from '../../../service/service.js';
import { NO_ACL } from '../../http/access/route-rule.js';
import { mustBeCurrent } from '../../http/handlers/topics.js';
import { nsqdOf } from './directory.js';

export const START_TIME_S = Math.floor(performance.timeOrigin / 1_000);

export function healthOf(service: MainService): string {
  const reasons = service.unready();
  return reasons.length === 0 ? 'OK' : `NOK - ${reasons.join('; ')}`;
}

/** Needs no login, like /readyz. */
export function pingRoute(app: FastifyInstance): void {
  app.get('/ping', { schema: { access: NO_ACL, security: [] } }, ({ service }, reply) => {
    const health = healthOf(service);
    reply.code(health === 'OK' ? 200 : 500);
    return health;
  });
}

export function infoRoute(app: FastifyInstance): void {
  app.get('/info', { schema: { access: NO_ACL } }, ({ service }) => {
    mustBeCurrent(service);
    return {
      ...nsqdOf(service, service.image().brokers.get(service.nodeId)),
      start_time: START_TIME_S,
    };
  });
}
