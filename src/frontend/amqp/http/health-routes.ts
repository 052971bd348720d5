/** Health checks. As in RabbitMQ they need a login, and respond 503 with a reason on failure. */
import type { FastifyInstance } from 'fastify';
import type { AdvertisedListener } from '../../../control/image/records.js';
import { inSyncSeenByClients } from '../../../control/image/leader-table.js';
import type { MainService } from '../../../service/service.js';
import { NO_ACL } from '../../http/access/route-rule.js';
import { nodeName } from './route.js';

type Failure = { readonly reason: string; readonly [detail: string]: unknown };
type Check = (service: MainService, value: string) => Failure | null;

const CHECKS: Readonly<Record<string, Check>> = {
  'health/checks/alarms': (service) => alarms(service, [...service.image().brokers.keys()]),
  'health/checks/local-alarms': (service) => alarms(service, [service.nodeId]),
  'health/checks/is-in-service': readiness,
  'health/checks/ready-to-serve-clients': readiness,
  'health/checks/virtual-hosts': readiness,
  'health/checks/metadata-store/initialized': readiness,
  'health/checks/node-is-quorum-critical': quorumCritical,
  'health/checks/port-listener/:value': (service, port) =>
    listens(service, port, ({ advertised }) => advertised.port === Number(port)),
  'health/checks/protocol-listener/:value': (service, name) => {
    const wanted = name
      .toLowerCase()
      .replace(/^amqp0?-?9-?1$/, 'amqp')
      .replace('amqps', 'amqp/ssl');
    return listens(service, name, (listener) => protocolOf(listener) === wanted);
  },
  'healthchecks/node': readiness,
  'aliveness-test/:value': (service, vhost) => {
    const failure = readiness(service);
    if (failure === null) service.topology.requireVhost(vhost);
    return failure;
  },
};

export function healthRoutes(app: FastifyInstance): void {
  for (const [path, check] of Object.entries(CHECKS)) {
    app.get(`/api/${path}`, { schema: { access: NO_ACL } }, ({ service, params }, reply) => {
      const failure = check(service, (params as { value?: string }).value ?? '');
      reply.code(failure === null ? 200 : 503);
      return { status: failure === null ? 'ok' : 'failed', ...failure };
    });
  }
}

/** RabbitMQ's name for the protocol, or null for one that it does not have. */
export function protocolOf({ protocol, tls }: AdvertisedListener): string | null {
  if (protocol === 'amqp') return tls ? 'amqp/ssl' : 'amqp';
  if (protocol === 'amqpHttp') return tls ? 'https' : 'http';
  return null;
}

function readiness(service: MainService): Failure | null {
  const reasons = new Set(service.unready());
  if (service.controllerId() < 0) reasons.add('this node is not in contact with a quorum');
  return reasons.size === 0 ? null : { reason: [...reasons].join('; ') };
}

function alarms(service: MainService, nodeIds: readonly number[]): Failure | null {
  const low = nodeIds.filter((nodeId) => service.isDiskLow(nodeId));
  // Start-up scripts wait on this check, so it must not pass before the node serves clients.
  if (low.length === 0) return readiness(service);
  const raised = low.map((nodeId) => ({ node: nodeName(nodeId), resource: 'disk' }));
  return { reason: 'free disk space is below log.free.bytes.min', alarms: raised };
}

function listens(
  service: MainService,
  missing: string,
  isWanted: (listener: AdvertisedListener) => boolean,
): Failure | null {
  const listeners = service.image().brokers.get(service.nodeId)?.listeners ?? [];
  return listeners.some(isWanted) ? null : { reason: 'No active listener', missing };
}

/** Covers all topics, because queues also depend on the internal ones. */
function quorumCritical(service: MainService): Failure | null {
  const image = service.image();
  const { length } = [...image.topics.values()].flatMap(({ topicId, partitions }) =>
    partitions.filter(({ partition, replicas }) => {
      const inSync = inSyncSeenByClients(image, service.leaders(), topicId, partition);
      return inSync.includes(service.nodeId) && inSync.length - 1 <= replicas.length / 2;
    }),
  );
  if (length === 0 || image.brokers.size === 1) return readiness(service);
  return { reason: `${length} partitions would lose their quorum without this node` };
}
