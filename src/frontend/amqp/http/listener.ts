/** RabbitMQ's management API, on the HTTP front end's server. Main thread. */
import { STATUS_CODES } from 'node:http';
import type { FastifyInstance, FastifyReply } from 'fastify';
import type { MainHost } from '../../front-end.js';
import { authorizeRoutes } from '../../http/access/authorize-routes.js';
import type { HttpApi } from '../../http/fastify-app.js';
import type { Problem } from '../../http/handlers/problem.js';
import { HttpListener } from '../../http/http-listener.js';
import { bindingRoutes } from './binding-routes.js';
import { clusterRoutes } from './cluster-routes.js';
import { connectionRoutes } from './connection-routes.js';
import { definitionRoutes } from './definition-routes.js';
import { exchangeRoutes } from './exchange-routes.js';
import { healthRoutes } from './health-routes.js';
import { policyRoutes } from './policy-routes.js';
import { QueueMeter } from './queue-meter.js';
import { queueRoutes } from './queue-routes.js';
import { vhostRoutes } from './vhost-routes.js';

export class ManagementListener extends HttpListener {
  protected override async loadApi(): Promise<HttpApi> {
    return { addRoutes, sendProblem, ignoresTrailingSlash: true };
  }
}

function addRoutes(app: FastifyInstance, { version }: MainHost): void {
  const meter = new QueueMeter();
  authorizeRoutes(app);
  healthRoutes(app);
  clusterRoutes(app, meter, version);
  connectionRoutes(app);
  vhostRoutes(app);
  policyRoutes(app);
  exchangeRoutes(app);
  queueRoutes(app, meter);
  bindingRoutes(app);
  definitionRoutes(app);
}

function sendProblem(reply: FastifyReply, { status, message }: Problem): FastifyReply {
  const title = STATUS_CODES[status] ?? '';
  const error = status === 404 ? 'Object Not Found' : title.toLowerCase().replaceAll(' ', '_');
  const reason = status === 404 || status === 405 ? title : message;
  return reply.code(status).send({ error, reason });
}
