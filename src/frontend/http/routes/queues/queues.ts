/** The `/queues` routes: a mapping onto `service.queues` and `service.delivery`. Main thread. */
import type { FastifyInstance } from 'fastify';
import type { ProduceQueue } from '../../produce-queue.js';
import { browseRoutes } from './browse.js';
import { consumeRoutes } from './consume.js';
import { describeQueueRoutes } from './describe.js';
import { manageRoutes } from './manage.js';
import { operateRoutes } from './operate.js';
import { sendRoutes } from './send.js';
import { subscriptionRoutes } from './subscriptions.js';
import { traceRoutes } from './trace.js';

export function queueRoutes(app: FastifyInstance, produceQueue: ProduceQueue): void {
  manageRoutes(app);
  describeQueueRoutes(app);
  subscriptionRoutes(app);
  sendRoutes(app, produceQueue);
  consumeRoutes(app);
  browseRoutes(app);
  operateRoutes(app);
  traceRoutes(app);
}
