/** Node routes: liveness, readiness, metrics and cluster status. */
import type { FastifyInstance } from 'fastify';
import Type from 'typebox';
import { Problem } from '../handlers/problem.js';
import { JSON_TYPE } from '../body/body.js';
import { responses } from '../openapi.js';
import { needs, NO_ACL } from '../access/route-rule.js';

const Health = Type.Object({ status: Type.Literal('ok'), nodeId: Type.Integer() });
const ClusterDocument = Type.Object({
  nodeId: Type.Integer(),
  clusterId: Type.Union([Type.String(), Type.Null()]),
  controllerId: Type.Integer({ description: '-1 if there is no controller' }),
  state: Type.String(),
  isReady: Type.Boolean(),
  topics: Type.Array(Type.Object({})),
});
const live = {
  summary: 'Liveness probe.',
  access: NO_ACL,
  security: [],
  response: responses(200, 'The process is running.', Health),
};
const ready = {
  summary: 'Readiness probe.',
  access: NO_ACL,
  security: [],
  response: responses(200, 'The node is ready. Otherwise 503 lists the reasons.', Health),
};
const cluster = {
  summary: 'The status of this node and its view of the cluster.',
  access: needs('DESCRIBE', 'CLUSTER'),
  response: responses(200, 'The document that `lograft status` reads.', ClusterDocument),
};
const METRICS_TYPE = 'text/plain; version=0.0.4; charset=utf-8';
const metrics = {
  summary: 'The metrics of this node in the Prometheus text format.',
  access: needs('DESCRIBE', 'CLUSTER'),
  response: responses(200, 'The metrics listed in docs/metrics.md.', Type.String(), [METRICS_TYPE]),
};

export function nodeRoutes(app: FastifyInstance): void {
  app.get('/livez', { schema: live }, ({ service }) => ({ status: 'ok', nodeId: service.nodeId }));

  app.get('/readyz', { schema: ready }, ({ service }) => {
    const missing = service.unready();
    if (missing.length > 0) {
      throw new Problem(503, 'NOT_READY', `not ready: ${missing.join('; ')}`, { missing });
    }
    return { status: 'ok', nodeId: service.nodeId };
  });

  app.get('/metrics', { schema: metrics }, async ({ service }, reply) => {
    return reply.type(METRICS_TYPE).send(await service.metrics());
  });

  app.get('/cluster', { schema: cluster }, async ({ service }, reply) => {
    return reply.type(JSON_TYPE).send(await service.status());
  });
}
