/** Authorizes a consumer, creates what it consumes from, and chooses its source. */
import type { ClusterImage } from '../../control/image/image.js';
import type { ConsumerRole } from '../../control/image/subscription-image.js';
import { queueSubscription } from '../../control/image/topology/lookup.js';
import { DEFAULT_VHOST, type Queue } from '../../control/image/topology/topology-types.js';
import { headerText } from '../../delivery/attributes.js';
import type { Subscription } from '../../delivery/subscription.js';
import { requireAll } from '../access/control-rules.js';
import { queuePermissions } from '../access/topology-rules.js';
import { requirePattern } from '../pubsub/name-rules.js';
import { BrowseSource } from './browse-source.js';
import type { ClientSession } from './client-session.js';
import type { ConsumeOptions } from './consumer-types.js';
import {
  type Destination,
  hasWildcard,
  invalid,
  isAdvisory,
  matchesPattern,
  partsOf,
  virtualTopicOf,
} from './destination.js';
import { asDestinationError, DestinationError } from './destination-error.js';
import { type Feed, LeaseSource } from './lease-source.js';
import type { OwnedNames } from './owned-names.js';
import { ensureQueue, existingQueue, sharedQueues } from './queue-catalog.js';
import { SENDER_HEADER } from './record-mapping.js';
import { type RecordSelector, recordSelectorOf } from './record-selector.js';
import type { Sink, Source } from './source.js';
import { queueNameOf } from './temporaries.js';
import { isTopic, logNameOf, topicOf } from './topic-names.js';
import { TopicSource } from './topic-source.js';
import { awaitIdle, durableName, sharedName, subscribe } from './topic-subscriptions.js';

export type SourceRequest = {
  readonly session: ClientSession;
  readonly names: OwnedNames;
  readonly clientId: string | null;
  readonly senderId: string;
  readonly options: ConsumeOptions;
  readonly sink: Sink;
};

export async function openSource(
  request: SourceRequest,
  destination: Destination,
): Promise<Source> {
  const { session, options, sink } = request;
  const selector = recordSelectorOf(session.backend, options.selector ?? '');
  const all = partsOf(destination);
  const parts = all.filter((part) => !isAdvisory(part));
  if (parts.length === 0) return new LeaseSource(session.backend, sink, 0).open([], null);
  if (parts.every(isTopic)) return openTopics(request, parts, selector);
  if (parts.some(isTopic)) throw invalid(destination, 'a consumer cannot mix queues and topics');
  if (options.durableName || options.shareName) {
    throw invalid(destination, 'only a topic has durable and shared subscriptions');
  }
  const patterns = parts.filter((part) => hasWildcard(part) && virtualTopicOf(part) === null);
  const feeds: Feed[] = [];
  for (const part of parts)
    if (!patterns.includes(part)) feeds.push(await openQueue(request, part));
  const discover = patterns.length === 0 ? null : wildcardFeeds(request, patterns);
  if (!options.isBrowser) return leaseSource(request).open(feeds, discover);
  return new BrowseSource(session, sink, [...feeds, ...(discover?.() ?? [])], selector);
}

/** The subscription behind the queue of a virtual topic. Null for any other destination. */
export function openVirtualQueue(session: ClientSession, queue: Destination): Promise<Feed> | null {
  const topic = virtualTopicOf(queue);
  return topic && subscribe(session, { name: queue.name, topics: [topic], queue });
}

function leaseSource({ session, sink, options }: SourceRequest): LeaseSource {
  return new LeaseSource(session.backend, sink, options.priority ?? 0);
}

async function openQueue(request: SourceRequest, destination: Destination): Promise<Feed> {
  const { session, options } = request;
  const virtual = await openVirtualQueue(session, destination);
  if (virtual !== null) {
    return { ...virtual, selector: options.selector ?? undefined, role: roleOf(options) };
  }
  requireRead(session, destination);
  const queue = await (destination.kind === 'queue'
    ? ensureQueue(session, destination.name)
    : existingQueue(session, destination));
  request.names.requireOwner(destination, queue);
  if (queue.type === 'stream') throw invalid(destination, 'it is an AMQP stream');
  return queueFeed(request, destination, queue, await session.service.topology.subscription(queue));
}

/** Each call returns the matching queues that the session may read, unless nothing has changed. */
function wildcardFeeds(request: SourceRequest, patterns: readonly Destination[]): () => Feed[] {
  const { backend, service } = request.session;
  let seen: ClusterImage | undefined;
  service.access.requireLoaded();
  return () => {
    const image = backend.image();
    const isSame =
      image.topics === seen?.topics &&
      image.topology.queues === seen.topology.queues &&
      image.acls === seen.acls;
    seen = image;
    if (isSame) return [];
    return [...sharedQueues(image)]
      .filter(({ name }) => patterns.some((pattern) => matchesPattern(pattern.name, name)))
      .filter((queue) =>
        queuePermissions(image, 'READ', queue).every((needed) => service.access.allows(...needed)),
      )
      .map((queue) => {
        const subscription = queueSubscription(image, queue) as Subscription;
        return queueFeed(request, { kind: 'queue', name: queue.name }, queue, subscription);
      });
  };
}

function queueFeed(
  { session, options }: SourceRequest,
  destination: Destination,
  queue: Queue,
  subscription: Subscription,
): Feed {
  return {
    destination,
    subscription,
    delivery: session.service.delivery,
    isTopic: false,
    destinationOf: () => destination,
    selector: options.selector ?? undefined,
    role: roleOf(options, queue),
  };
}

function roleOf({ isExclusive, priority = 0 }: ConsumeOptions, queue?: Queue) {
  const role: ConsumerRole = { rank: priority };
  return isExclusive || queue?.settings.isSingleActiveConsumer ? role : undefined;
}

function requireRead({ backend, service }: ClientSession, destination: Destination): void {
  const ref = { vhost: DEFAULT_VHOST, name: queueNameOf(destination) };
  requireAll(service.access, queuePermissions(backend.image(), 'READ', ref));
}

async function openTopics(
  request: SourceRequest,
  topics: readonly Destination[],
  selector: RecordSelector | null,
): Promise<Source> {
  const { session, options, clientId, senderId } = request;
  const [first, second] = topics as [Destination, ...Destination[]];
  const text = options.selector ?? undefined;
  if (options.isBrowser) throw invalid(first, 'only a queue can be browsed');
  if (!options.durableName && !options.shareName) return openPosition(request, topics, selector);
  const temporary = topics.find(({ kind }) => kind === 'temp-topic');
  if (temporary) throw invalid(temporary, 'it cannot have a durable or shared subscription');
  if (options.shareName) {
    if (second) throw invalid(first, 'a shared subscription cannot have a composite name');
    const feed = await subscribe(session, { name: sharedName(options.shareName, first), topics });
    return leaseSource(request).open([{ ...feed, selector: text }], null);
  }
  const name = durableName(requireClientId(clientId), options.durableName as string);
  const excludedSender = options.noLocal ? senderId : undefined;
  const feed = await subscribe(session, { name, topics, selector: text, excludedSender });
  await awaitIdle(session, feed.subscription);
  return leaseSource(request).open([{ ...feed, role: { isExclusive: true } }], null);
}

export function requireClientId(clientId: string | null): string {
  if (clientId !== null) return clientId;
  throw new DestinationError('illegal-state', 'a durable subscription needs a client id');
}

function openPosition(
  { session, names, senderId, options, sink }: SourceRequest,
  topics: readonly Destination[],
  selector: RecordSelector | null,
): Promise<Source> {
  const { backend, service, node } = session;
  const [first, second] = topics as [Destination, ...Destination[]];
  const temporary = topics.find(({ kind }) => kind === 'temp-topic');
  if (temporary && second) throw invalid(temporary, 'it cannot be part of a composite');
  const authorize = (): void => {
    if (temporary) return requireRead(session, temporary);
    for (const topic of topics) requirePattern(service.access, logNameOf(topic));
  };
  authorize();
  if (temporary) names.requireOwner(temporary, existingQueue(session, temporary));
  const only = second || hasWildcard(first) ? null : first;
  return TopicSource.open(backend, (temporary ? node : service).pubsub, sink, {
    patterns: topics.map(logNameOf),
    isWanted: (record, isCancelled) =>
      !(options.noLocal && headerText(record.headers, SENDER_HEADER) === senderId) &&
      (selector?.(record, isCancelled) ?? true),
    destinationOf: (name) => only ?? topicOf(name),
    watchAccess: (onRevoked) => {
      if (service.access.isUnrestricted) return () => {};
      return service.access.watch(() => {
        try {
          authorize();
        } catch (error) {
          onRevoked(asDestinationError(error));
        }
      });
    },
  });
}
