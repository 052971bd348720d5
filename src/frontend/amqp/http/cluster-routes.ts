/** /api/overview, nodes, whoami and feature flags. Figures that lograft lacks are left out. */
import type { FastifyInstance } from 'fastify';
import type { MainService } from '../../../service/service.js';
import { RABBITMQ_VERSION } from '../server-properties.js';
import { connectionsOf } from './connection-routes.js';
import { protocolOf } from './health-routes.js';
import { listing, withColumns } from './listing.js';
import { depthsOf, messageStatsOf, type QueueMeter } from './queue-meter.js';
import { found, nodeName, route } from './route.js';

/** Those of RabbitMQ's flags that describe behavior which lograft has. */
const FEATURE_FLAGS = {
  implicit_default_bindings: 'Every queue is bound to the default exchange',
  quorum_queue: 'Queues of type quorum',
  stream_queue: 'Queues of type stream',
};

export function clusterRoutes(app: FastifyInstance, meter: QueueMeter, version: string): void {
  route(app, 'GET', '/overview', async ({ service, query }) =>
    withColumns(query, {
      product_name: 'lograft',
      // Clients compare all three with RabbitMQ's releases.
      product_version: RABBITMQ_VERSION,
      rabbitmq_version: RABBITMQ_VERSION,
      management_version: RABBITMQ_VERSION,
      lograft_version: version,
      cluster_name: service.image().clusterId,
      node: nodeName(service.nodeId),
      rates_mode: 'basic',
      disable_stats: false,
      enable_queue_totals: false,
      listeners: listenersOf(service),
      ...(await totalsOf(service, meter)),
    }),
  );
  route(app, 'GET', '/cluster-name', ({ service }) => ({ name: service.image().clusterId }));
  route(app, 'GET', '/nodes', (call) => listing(call, nodesOf(call.service)));
  route(app, 'GET', '/nodes/:name', ({ service, name }) =>
    found(nodesOf(service).find((node) => node.name === name)),
  );
  route(app, 'GET', '/whoami', ({ service }) => ({
    name: service.session.principal?.replace(/^User:/, ''),
    tags: [tagOf(service)],
  }));
  route(app, 'GET', '/feature-flags', () =>
    Object.entries(FEATURE_FLAGS).map(([name, desc]) => {
      return { name, desc, state: 'enabled', stability: 'required', provided_by: 'lograft' };
    }),
  );
}

/** Over what the principal may see. */
async function totalsOf(service: MainService, meter: QueueMeter): Promise<object> {
  const { queues, exchanges } = service.topology.list();
  const [byQueue, connections] = await Promise.all([
    meter.read(service, queues),
    service.access.allows('DESCRIBE', 'CLUSTER') ? connectionsOf(service) : null,
  ]);
  const readings = [...byQueue.values()];
  return {
    message_stats: messageStatsOf(readings),
    queue_totals: depthsOf(readings),
    object_totals: {
      connections: connections?.length,
      channels: connections?.reduce((sum, { channels }) => sum + channels, 0),
      consumers: readings.reduce((sum, { now }) => sum + (now.consumers ?? 0), 0),
      exchanges: exchanges.length,
      queues: queues.length,
    },
  };
}

function listenersOf(service: MainService): object[] {
  if (!service.access.allows('DESCRIBE', 'CLUSTER')) return [];
  return [...service.image().brokers.values()].flatMap(({ nodeId, listeners = [] }) =>
    listeners.flatMap((listener) => {
      const protocol = protocolOf(listener);
      const { host, port } = listener.advertised;
      return protocol === null ? [] : { node: nodeName(nodeId), protocol, ip_address: host, port };
    }),
  );
}

function nodesOf(service: MainService) {
  service.access.require('DESCRIBE', 'CLUSTER');
  return [...service.image().brokers.values()].map(({ nodeId, isFenced }) => ({
    name: nodeName(nodeId),
    type: 'disc',
    running: !isFenced,
    // lograft has no memory alarm, and Raft allows no diverged network partitions.
    mem_alarm: false,
    partitions: [],
    disk_free_alarm: service.isDiskLow(nodeId),
    ...(nodeId === service.nodeId && {
      os_pid: String(process.pid),
      mem_used: process.memoryUsage.rss(),
      uptime: Math.round(process.uptime() * 1_000),
    }),
  }));
}

function tagOf({ access }: MainService): string {
  if (access.allows('ALTER', 'CLUSTER')) return 'administrator';
  return access.allows('DESCRIBE', 'CLUSTER') ? 'monitoring' : 'management';
}
