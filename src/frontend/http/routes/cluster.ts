/** `/cluster/…`: a live view of all nodes, and faults and test load on a local cluster. */
import type { FastifyInstance } from 'fastify';
import Type, { type Static } from 'typebox';
import { type ErrorCode, LograftError } from '../../../base/errors.js';
import type { LocalCluster } from '../../../service/cluster/cluster-service.js';
import type { NodeAction } from '../../../service/cluster/cluster-types.js';
import { needs } from '../access/route-rule.js';
import { JSON_TYPE } from '../body/body.js';
import type { HttpContext } from '../handlers/context.js';
import { badRequest, Problem } from '../handlers/problem.js';
import { responses } from '../openapi.js';
import { COUNT_MAX } from '../parameters.js';
import { checkedBody } from '../validation.js';
import { Elections, Overview, Partitions } from './cluster-schemas.js';
import { closedObject } from './queues/action.js';
import { optionalInteger, optionalText } from './queues/message-schemas.js';

const PAGE_DEFAULT = 50;
const PAGE_MAX = 500;
const LOAD_DEFAULTS = { recordsPerSecond: 2_000, seconds: 120 };

const NODE_ACTIONS: Readonly<Record<NodeAction, string>> = {
  kill: 'Kill a node of a local cluster (SIGKILL).',
  pause: 'Suspend a node of a local cluster (SIGSTOP).',
  resume: 'Resume a paused node of a local cluster (SIGCONT).',
  start: 'Start a stopped node of a local cluster.',
};

const LOCAL_PROBLEMS: Readonly<Partial<Record<ErrorCode, readonly [number, string]>>> = {
  CONFIG_INVALID: [409, 'NOT_LOCAL_CLUSTER'],
  NOT_FOUND: [404, 'UNKNOWN_NODE'],
  NOT_RUNNING: [409, 'NOT_RUNNING'],
  ALREADY_RUNNING: [409, 'ALREADY_RUNNING'],
  ADDRESS_IN_USE: [409, 'ADDRESS_IN_USE'],
  INVALID_REQUEST: [409, 'LAST_RUNNING_NODE'],
  STORAGE_FAILED: [500, 'START_FAILED'],
};

const NO_QUERY = closedObject({});
const limit = optionalInteger(`the number of items, by default ${PAGE_DEFAULT}`, 1, PAGE_MAX);
const ElectionsQuery = closedObject({ limit });
const PartitionsQuery = closedObject({
  search: optionalText('is part of a topic name'),
  leader: optionalInteger('the id of the leader', 0, COUNT_MAX),
  replica: optionalInteger('the id of a node with a replica', 0, COUNT_MAX),
  state: Type.Optional(
    Type.Enum(['leaderless', 'under-replicated', 'lagging'], {
      description: 'must be leaderless, under-replicated or lagging',
    }),
  ),
  offset: optionalInteger('the number of partitions to skip', 0, COUNT_MAX),
  limit,
});
const NodeParams = Type.Object({
  node: Type.Integer({ minimum: 0, description: 'must be a node id' }),
});
const LoadBody = closedObject({
  recordsPerSecond: optionalInteger('the rate of 1 KiB records', 1, 50_000),
  seconds: optionalInteger('the duration', 1, 600),
});

export function clusterRoutes(app: FastifyInstance): void {
  viewRoutes(app);
  localRoutes(app);
}

function viewRoutes(app: FastifyInstance): void {
  const access = needs('DESCRIBE', 'CLUSTER');
  const overview = {
    summary: 'The nodes, replica lag, throughput and latency of the whole cluster.',
    access,
    querystring: NO_QUERY,
    response: responses(200, 'Its size does not depend on the number of partitions.', Overview),
  };
  app.get('/cluster/overview', { schema: overview }, ({ service }) => service.cluster.overview());

  const partitions = {
    summary: 'The leaders, replicas and replica lag of partitions.',
    access,
    querystring: PartitionsQuery,
    response: responses(200, 'Sorted by name, or by lag with state=lagging.', Partitions),
  };
  app.get<{ Querystring: Static<typeof PartitionsQuery> }>(
    '/cluster/partitions',
    { schema: partitions },
    ({ service, query }) =>
      service.cluster.partitions({ offset: 0, limit: PAGE_DEFAULT, ...query }),
  );

  const elections = {
    summary: 'Recent leader elections. Those of one failover form one event.',
    access,
    querystring: ElectionsQuery,
    response: responses(200, 'Newest first.', Elections),
  };
  app.get<{ Querystring: Static<typeof ElectionsQuery> }>(
    '/cluster/elections',
    { schema: elections },
    ({ service, query }) => ({
      events: service.cluster.elections().slice(0, query.limit ?? PAGE_DEFAULT),
    }),
  );
}

function localRoutes(app: FastifyInstance): void {
  const common = {
    access: needs('ALTER', 'CLUSTER'),
    querystring: NO_QUERY,
    response: responses(204, 'Done. Only a loopback cluster of `lograft up` supports it.', null),
  };
  for (const [action, summary] of Object.entries(NODE_ACTIONS)) {
    app.post<{ Params: Static<typeof NodeParams> }>(
      `/cluster/nodes/:node/${action}`,
      { schema: { ...common, summary, params: NodeParams } },
      async ({ service, params }, reply) => {
        const responded = new Promise((resolve) => reply.raw.once('close', resolve));
        await onLocal(service, (local) => local.act(params.node, action as NodeAction, responded));
        return reply.code(204).send();
      },
    );
  }

  const startLoad = {
    ...common,
    summary: 'Run a test load on a temporary topic of a local cluster.',
    requestBody: { [JSON_TYPE]: LoadBody },
  };
  app.post('/cluster/load', { schema: startLoad }, async (request, reply) => {
    const options = { ...LOAD_DEFAULTS, ...checkedBody(request, LoadBody, badRequest) };
    await onLocal(request.service, (local) => local.startLoad(options));
    return reply.code(204).send();
  });

  const stopLoad = { ...common, summary: 'Stop the test load, if one is running.' };
  app.delete('/cluster/load', { schema: stopLoad }, async ({ service }, reply) => {
    await onLocal(service, (local) => local.stopLoad());
    return reply.code(204).send();
  });
}

async function onLocal(
  service: HttpContext,
  work: (local: LocalCluster) => Promise<void>,
): Promise<void> {
  try {
    await work(await service.cluster.local());
  } catch (error) {
    const problem = error instanceof LograftError ? LOCAL_PROBLEMS[error.code] : undefined;
    throw problem === undefined ? error : new Problem(...problem, (error as Error).message);
  }
}
