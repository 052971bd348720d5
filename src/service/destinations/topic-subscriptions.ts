/**
 * The dispatcher subscriptions on the shared topic log: durable subscriptions, the queues of
 * virtual topics, and shared subscriptions. Each needs READ on its topics and on the group of its
 * name.
 */
import { isDeepStrictEqual } from 'node:util';
import { attachedConsumers } from '../../control/image/consumers.js';
import { findSubscription } from '../../control/image/subscriptions.js';
import { SUBSCRIPTION_NAME_LENGTH_MAX } from '../../control/limits.js';
import { DEAD_LETTER_CONFIGS, DEAD_LETTER_QUEUE } from '../../delivery/activemq-queues.js';
import { filterConfigs } from '../../delivery/filter/record-filter.js';
import { nameOfKey } from '../../delivery/filter/topic-patterns.js';
import type { Subscription } from '../../delivery/subscription.js';
import type { Permission } from '../access/subscription-rules.js';
import { digestOf } from '../digest.js';
import { resourceOf } from '../pubsub/name-rules.js';
import type { ClientSession } from './client-session.js';
import type { Destination } from './destination.js';
import { DestinationError } from './destination-error.js';
import type { Feed } from './lease-source.js';
import { awaitRelease } from './owned-names.js';
import { ensureDeadLetterQueue } from './queue-catalog.js';
import { SENDER_HEADER } from './record-mapping.js';
import { logNameOf, topicOf } from './topic-names.js';

/** Leaves space for a digest. */
const STEM_LENGTH_MAX = 220;

export type TopicSubscription = {
  readonly name: string;
  readonly topics: readonly Destination[];
  /** The queue as which its messages are delivered. */
  readonly queue?: Destination;
  readonly selector?: string | undefined;
  /** Skips the messages of this sender. */
  readonly excludedSender?: string | undefined;
};

export function durableName(clientId: string, name: string): string {
  return subscriptionName('durable', clientId, name);
}

export function sharedName(shareName: string, topic: Destination): string {
  return subscriptionName('share', shareName, logNameOf(topic));
}

/** Creates a missing subscription. One with other filters starts again, and loses its backlog. */
export async function subscribe(session: ClientSession, wanted: TopicSubscription): Promise<Feed> {
  const { pubsub, access } = session.service;
  const { name, topics, queue, selector, excludedSender: value } = wanted;
  const keyPatterns = topics.map(logNameOf);
  const excluded = value === undefined ? undefined : { header: SENDER_HEADER, value };
  const filters = filterConfigs({ keyPatterns, selector, excluded });
  access.require('READ', 'GROUP', name);
  for (const pattern of keyPatterns) access.require('READ', 'TOPIC', resourceOf(pattern));
  await Promise.all([pubsub.open(), ensureDeadLetterQueue(session)]);
  const existing = find(session, name);
  if (existing !== undefined && !hasFilters(session, existing, filters)) {
    await unsubscribe(session, name);
  }
  const { queues, delivery } = pubsub.onLog(keyPatterns, grantsFor(name));
  const { subscription } = await queues.subscribe({
    topic: pubsub.logName,
    name,
    start: 'latest',
    configs: { ...DEAD_LETTER_CONFIGS, ...filters },
    mayExist: true,
  });
  return {
    destination: queue ?? (topics[0] as Destination),
    subscription,
    delivery,
    isTopic: true,
    destinationOf: ({ key }) => {
      const logName = nameOfKey(key);
      return pubsub.mayRead(logName) ? (queue ?? topicOf(logName)) : null;
    },
  };
}

/** False if it does not exist. Throws `illegal-state` while it has a consumer. */
export async function unsubscribe(session: ClientSession, name: string): Promise<boolean> {
  const { pubsub, access } = session.service;
  access.require('READ', 'GROUP', name);
  const subscription = find(session, name);
  if (subscription === undefined) return false;
  await awaitIdle(session, subscription);
  if (consumerOf(session, subscription) !== undefined) {
    throw new DestinationError('illegal-state', `the subscription '${name}' is in use`);
  }
  await pubsub.onLog([], grantsFor(name)).queues.unsubscribe({ topic: pubsub.logName, name });
  return true;
}

export function hasConsumer(session: ClientSession, name: string): boolean {
  const subscription = find(session, name);
  return subscription !== undefined && consumerOf(session, subscription) !== undefined;
}

/** Gives a consumer that is closing, or whose node has died, time to leave the registry. */
export function awaitIdle(session: ClientSession, subscription: Subscription): Promise<void> {
  return awaitRelease(session, () => consumerOf(session, subscription));
}

/** `KIND:OWNER:NAME`, so that a prefixed ACL covers one owner. */
function subscriptionName(kind: string, owner: string, name: string): string {
  const plain = `${kind}:${owner}:${name}`;
  const stem = plain.slice(0, STEM_LENGTH_MAX).replace(/[\p{Cc}\p{Cs}]/gu, '_');
  const isPlain = plain.length <= SUBSCRIPTION_NAME_LENGTH_MAX && !/[\p{Cc}\p{Cs}]/u.test(plain);
  return isPlain && !owner.includes(':') ? plain : `${stem}:${digestOf(owner, name)}`;
}

function grantsFor(name: string): Permission[] {
  return [
    ['DELETE', 'GROUP', name],
    ['WRITE', 'TOPIC', DEAD_LETTER_QUEUE],
  ];
}

function find({ backend, service }: ClientSession, name: string): Subscription | undefined {
  if (!backend.isCurrent()) {
    throw new DestinationError('unavailable', 'this node is still loading the metadata');
  }
  const image = backend.image();
  return findSubscription(image, image.topics.get(service.pubsub.logName)?.topicId ?? '', name);
}

function consumerOf({ backend }: ClientSession, { id }: Subscription) {
  return attachedConsumers(backend.image(), id)[0];
}

function hasFilters({ backend }: ClientSession, { id }: Subscription, filters: object): boolean {
  const configs = backend.image().subscriptions.get(String(id))?.configs ?? {};
  const own = Object.entries(configs).filter(([key]) =>
    /^filter\.(keys|selector|exclude)$/.test(key),
  );
  return isDeepStrictEqual(Object.fromEntries(own), filters);
}
