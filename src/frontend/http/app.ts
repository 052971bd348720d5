/** lograft's own HTTP API and the REST Proxy routes. Main thread. */
import type { FastifyInstance, FastifyReply } from 'fastify';
import type { ErrorBoundary } from '../../observability/error-boundary.js';
import { authorizeRoutes } from './access/authorize-routes.js';
import { allowNodeOrigins } from './access/node-origins.js';
import type { HttpApi } from './fastify-app.js';
import type { Problem } from './handlers/problem.js';
import { describeRoutes } from './openapi.js';
import { PROBLEM_TYPE, problemText } from './problem-json.js';
import { ProduceQueue } from './produce-queue.js';
import { restVersionOf, sendRestError } from './rest-format.js';
import { aclRoutes } from './routes/admin/acls.js';
import { connectionRoutes } from './routes/admin/connections.js';
import { exchangeRoutes } from './routes/admin/exchanges.js';
import { userRoutes } from './routes/admin/users.js';
import { consoleRoutes } from './routes/console.js';
import { clusterRoutes } from './routes/cluster.js';
import { backlogRoutes } from './routes/backlogs.js';
import { consumerRoutes } from './routes/consumers.js';
import { eventRoutes } from './routes/events.js';
import { groupRoutes } from './routes/groups.js';
import { halfMessageRoutes } from './routes/half-messages.js';
import { importRoutes } from './routes/import.js';
import { nodeRoutes } from './routes/node.js';
import { produceRoutes } from './routes/produce.js';
import { queueRoutes } from './routes/queues/queues.js';
import { recordSearchRoutes } from './routes/record-search.js';
import { recordRoutes } from './routes/records.js';
import { sessionRoutes } from './routes/session.js';
import { streamRoutes } from './routes/stream.js';
import { restProduceRoutes } from './routes/rest-produce.js';
import { topicSettingRoutes } from './routes/topic-settings.js';
import { topicRoutes } from './routes/topics.js';
import { v3Routes } from './routes/v3.js';

export const LOGRAFT_API: HttpApi = {
  addRoutes: (app, { version, tasks }) => addRoutes(app, version, tasks),
  prepare: allowNodeOrigins,
  sendProblem,
};

export async function addRoutes(
  app: FastifyInstance,
  version: string,
  tasks: ErrorBoundary,
): Promise<void> {
  authorizeRoutes(app);
  await describeRoutes(app, version);
  nodeRoutes(app);
  clusterRoutes(app);
  consoleRoutes(app);
  sessionRoutes(app);
  topicRoutes(app);
  topicSettingRoutes(app);
  const produceQueue = new ProduceQueue();
  produceRoutes(app, produceQueue);
  recordRoutes(app);
  recordSearchRoutes(app);
  streamRoutes(app);
  eventRoutes(app);
  restProduceRoutes(app, produceQueue);
  consumerRoutes(app, tasks);
  groupRoutes(app);
  v3Routes(app);
  importRoutes(app);
  exchangeRoutes(app);
  connectionRoutes(app);
  userRoutes(app);
  aclRoutes(app);
  queueRoutes(app, produceQueue);
  halfMessageRoutes(app, produceQueue);
  backlogRoutes(app, tasks);
}

function sendProblem(reply: FastifyReply, problem: Problem): FastifyReply {
  const { status, code, message, details } = problem;
  const version = restVersionOf(reply.request);
  if (version !== null) return sendRestError(reply, version, problem);
  return reply
    .code(status)
    .type(PROBLEM_TYPE)
    .send(problemText(status, code, message, details));
}
