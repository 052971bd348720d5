/** Finds and creates queues, which are those of AMQP's default virtual host. */
import { LograftError } from '../../base/errors.js';
import type { ClusterImage } from '../../control/image/image.js';
import { isQueueTopic } from '../../control/image/subscriptions.js';
import { findQueue, queueSubscription } from '../../control/image/topology/lookup.js';
import { queueResource } from '../../control/image/topology/resources.js';
import { DEFAULT_VHOST, type Queue } from '../../control/image/topology/topology-types.js';
import { ACTIVEMQ_ARGUMENT, DEAD_LETTER_QUEUE } from '../../delivery/activemq-queues.js';
import type { ClientSession, DestinationService } from './client-session.js';
import { type Destination, invalid } from './destination.js';
import { DestinationError } from './destination-error.js';
import { queueNameOf, queueOf } from './temporaries.js';

/** The name in ACLs of any destination but a topic. */
export function resourceOf(image: ClusterImage, destination: Destination): string {
  return queueResource(image, { vhost: DEFAULT_VHOST, name: queueNameOf(destination) });
}

export function existingQueue({ backend }: ClientSession, destination: Destination): Queue {
  const queue = queueOf(backend.image(), destination);
  if (queue !== undefined) return queue;
  if (backend.isCurrent()) throw invalid(destination, 'it does not exist, or has been deleted');
  throw new DestinationError('unavailable', 'this node is still loading the metadata');
}

/** Creating a missing queue needs CREATE. It resolves once every live node has it. */
export async function ensureQueue(session: ClientSession, name: string): Promise<Queue> {
  const { backend, service } = session;
  const destination = { kind: 'queue', name } as const;
  if (queueOf(backend.image(), destination) === undefined) {
    service.access.require('CREATE', 'TOPIC', resourceOf(backend.image(), destination));
    await ensureDeadLetterQueue(session);
    await maybeDeclare(service, name);
  }
  return existingQueue(session, destination);
}

/** The broker creates it on its own behalf. */
export function ensureDeadLetterQueue({ node }: ClientSession): Promise<void> {
  return maybeDeclare(node, DEAD_LETTER_QUEUE);
}

/** What a wildcard can match: no exclusive queue, stream or ordinary topic. */
export function* sharedQueues(image: ClusterImage): Generator<Queue> {
  const declared = [...image.topology.queues.values()].filter(
    ({ vhost, owner }) => vhost === DEFAULT_VHOST && owner === null,
  );
  const undeclared = [...image.topics.values()]
    .filter((topic) => isQueueTopic(topic) && !image.topology.queuesByTopicId.has(topic.topicId))
    .flatMap(({ name }) => findQueue(image, DEFAULT_VHOST, name) ?? []);
  for (const queue of [...declared, ...undeclared]) {
    if (queueSubscription(image, queue) !== undefined) yield queue;
  }
}

async function maybeDeclare(service: DestinationService, name: string): Promise<void> {
  const exists = () => findQueue(service.image(), DEFAULT_VHOST, name) !== undefined;
  if (exists()) return;
  const flags = { isDurable: true, isAutoDelete: false, owner: null, connectionId: null };
  const args = { 'x-queue-type': 'classic', [ACTIVEMQ_ARGUMENT]: true };
  try {
    await service.topology.declareQueue({ vhost: DEFAULT_VHOST, name, arguments: args, ...flags });
  } catch (error) {
    // Another protocol may have created it meanwhile, with other settings.
    if (!(error instanceof LograftError) || !exists()) throw error;
  }
}
