/** /api/queues: declarations, depths and rates. */
import type { FastifyInstance } from 'fastify';
import { inSyncSeenByClients, leaderSeenByClients } from '../../../control/image/leader-table.js';
import { subscriptionConfigsOf } from '../../../control/image/topology/queue-settings.js';
import type { Queue } from '../../../control/image/topology/topology-types.js';
import { formatQueue, parseQueue } from '../../../service/definitions/topology-json.js';
import type { MainService } from '../../../service/service.js';
import { Problem } from '../../http/handlers/problem.js';
import { listing, withColumns } from './listing.js';
import { policyOf } from './policy-routes.js';
import { depthsOf, messageStatsOf, type QueueMeter, type Reading } from './queue-meter.js';
import { type Call, entryOf, nodeName, route } from './route.js';

const PATH = '/queues/:vhost/:name';

export function queueRoutes(app: FastifyInstance, meter: QueueMeter): void {
  const list = (call: Call) =>
    listing(call, call.service.topology.list().queues, (queues) =>
      describeAll(call, meter, queues),
    );
  route(app, 'GET', '/queues/detailed', list);
  route(app, 'GET', '/queues/:vhost?', list);
  route(app, 'GET', PATH, async (call) => {
    const [described] = await describeAll(call, meter, [queueOf(call)]);
    if (described !== undefined && described.state !== 'down') {
      return withColumns(call.query, described);
    }
    // An autoscaler would take a missing depth for an empty queue.
    throw new Problem(503, 'NOT_LEADER', `queue '${queueOf(call).name}' is unavailable`);
  });
  route(app, 'PUT', PATH, async (call) => {
    const queue = parseQueue({ durable: false, ...entryOf(call) });
    const { isCreated } = await call.service.topology.declareQueue(queue);
    if (isCreated) call.reply.code(201);
  });
  route(app, 'DELETE', PATH, async (call) => {
    const ifUnused = call.query.get('if-unused') === 'true';
    const ifEmpty = call.query.get('if-empty') === 'true';
    await call.service.topology.deleteQueue(refOf(queueOf(call)), { ifUnused, ifEmpty });
  });
  route(app, 'DELETE', `${PATH}/contents`, async (call) => {
    await call.service.topology.purge(refOf(call));
  });
}

export function queueOf(call: Call): Queue {
  return call.service.topology.queue(refOf(call), 'DESCRIBE');
}

function refOf({ vhost, name }: Call | Queue) {
  return { vhost, name, connectionId: null };
}

async function describeAll({ service, query }: Call, meter: QueueMeter, queues: Queue[]) {
  const hasStats =
    query.get('disable_stats') !== 'true' || query.get('enable_queue_totals') === 'true';
  const readings = await meter.read(service, hasStats ? queues : []);
  return queues.map((queue) => ({
    ...formatQueue(queue),
    type: queue.type,
    exclusive: queue.owner !== null,
    topic: queue.owner === null ? queue.topic : undefined,
    ...(queue.type === 'quorum' && { delivery_limit: deliveryLimitOf(queue) }),
    ...policyOf(service, queue),
    ...placementOf(service, queue),
    ...(hasStats ? statsOf(readings.get(queue)) : { state: undefined }),
  }));
}

/** RabbitMQ counts redeliveries, and a subscription counts all attempts. */
function deliveryLimitOf(queue: Queue): number | string {
  const attempts = subscriptionConfigsOf(queue)['delivery.limit'];
  return attempts === undefined ? 'unlimited' : Number(attempts) - 1;
}

function statsOf(reading: Reading | undefined) {
  if (reading === undefined) return { state: 'down' };
  return {
    state: 'running',
    consumers: reading.now.consumers,
    ...depthsOf([reading]),
    message_stats: messageStatsOf([reading]),
  };
}

function placementOf(service: MainService, { owner, topicId }: Queue): object {
  if (owner !== null) return { node: nodeName(owner.nodeId) };
  const partition = [service.image(), service.leaders(), topicId, 0] as const;
  const leaderId = leaderSeenByClients(...partition);
  const replicas = service.image().topicsById.get(topicId)?.partitions[0]?.replicas ?? [];
  return {
    ...(leaderId >= 0 && { node: nodeName(leaderId), leader: nodeName(leaderId) }),
    members: replicas.map(({ nodeId }) => nodeName(nodeId)),
    online: inSyncSeenByClients(...partition).map(nodeName),
  };
}
