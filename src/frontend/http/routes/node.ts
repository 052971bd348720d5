/** Node routes: liveness, readiness, metrics and cluster status. */
import type { FastifyInstance } from 'fastify';
import Type from 'typebox';
import { Problem } from '../handlers/problem.js';
import { JSON_TYPE } from '../body/body.js';
import { answers } from '../openapi.js';

const Health = Type.Object({ status: Type.Literal('ok'), nodeId: Type.Integer() });
const ClusterDocument = Type.Object({
  nodeId: Type.Integer(),
  clusterId: Type.Union([Type.String(), Type.Null()]),
  controllerId: Type.Integer({ description: '-1 while nobody is' }),
  state: Type.String(),
  isReady: Type.Boolean(),
  topics: Type.Array(Type.Object({})),
});
const live = { summary: 'Is the process alive?', response: answers(200, 'It is.', Health) };
const ready = {
  summary: 'Does this node serve?',
  response: answers(200, 'It does; 503 names what is missing.', Health),
};
const cluster = {
  summary: 'This node and the cluster as it sees it.',
  response: answers(200, 'What `lograft status` is made of.', ClusterDocument),
};
const METRICS_TYPE = 'text/plain; version=0.0.4; charset=utf-8';
const metrics = {
  summary: "This node's numbers in Prometheus' text format.",
  response: answers(200, 'Each of them is in docs/metrics.md.', Type.String(), [METRICS_TYPE]),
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
