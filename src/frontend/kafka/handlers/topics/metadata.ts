/**
 * Metadata: brokers, topics and leaders. After a bounded wait, a topic without leaders gets
 * LEADER_NOT_AVAILABLE. It is never reported as unknown, because kafkajs would not retry.
 */
import { isInternalTopic } from '../../../../base/partition-key.js';
import { LograftError } from '../../../../base/errors.js';
import { ZERO_UUID } from '../../../../base/uuid.js';
import type { ClusterImage, TopicImage } from '../../../../control/image/image.js';
import { liveBrokers } from '../../../../control/image/image.js';
import type {
  MetadataRequest,
  MetadataResponse,
  metadataApi,
} from '../../../../protocol/kafka/messages/metadata.js';
import { authorizedOperations, clusterOperations } from '../security/authorized-operations.js';
import { describePartition } from './describe-partition.js';
import { kafkaCode, TOPIC_DENIED } from '../error-code.js';
import { whenAllLeadersKnown, whenCurrent, whenLeadersKnown } from '../topic-waits.js';
import { unknownTopic } from '../topic-lookup.js';
import type { Handler } from '../../handler.js';
import type { ShardService } from '../../../../service/service.js';
import { onListener } from '../../../../control/image/endpoints.js';

type TopicResponse = MetadataResponse['topics'][number];
type RequestedTopic = NonNullable<MetadataRequest['topics']>[number];

/** How long a client waits for a topic that its own request created. */
const AUTO_CREATE_WAIT_MS = 5_000;

/** Versions 10 and 11 have a topic id field but do not support lookup by id. */
const BY_TOPIC_ID_FROM = 12;

export const metadata: Handler<typeof metadataApi> = (context, request, info, respond) => {
  const requested = requestedTopics(request, info.apiVersion);
  if (info.apiVersion < BY_TOPIC_ID_FROM && requested?.some(({ name }) => name === null)) {
    const errorCode = kafkaCode('INVALID_REQUEST');
    const topics = requested.map(({ topicId }) => ({ ...NO_TOPIC, errorCode, name: '', topicId }));
    respond(describe(context, request, topics));
    return;
  }
  whenCurrent(context, () => respondWithTopics(context, request, requested, respond));
};

function respondWithTopics(
  context: ShardService,
  request: MetadataRequest,
  requested: readonly RequestedTopic[] | null,
  respond: (response: MetadataResponse) => void,
): void {
  if (requested === null) {
    whenAllLeadersKnown(context, (all) => {
      const topics = all.map((topic) => knownTopic(context, topic));
      respond(describe(context, request, topics));
    });
    return;
  }
  // Neither a wait nor auto-creation may reveal whether any other topic exists.
  const visible = requested.filter(({ name, topicId }) =>
    context.access.allows('DESCRIBE', 'TOPIC', name ?? context.access.topicName(topicId) ?? ''),
  );
  const missing = missingNames(context.image(), visible);
  const mayCreate =
    missing.length > 0 && request.allowAutoTopicCreation && context.settings.isAutoCreate;
  const reply = (refused: ReadonlyMap<string, number>): void => {
    const topics = requested.map((topic) => describeRequested(context, topic, refused));
    respond(describe(context, request, topics));
  };
  if (mayCreate) {
    context.boundary.watch(
      autoCreate(context, missing).then((refused) =>
        whenLeadersKnown(context, visible, () => reply(refused)),
      ),
    );
  } else {
    whenLeadersKnown(context, visible, () => reply(NO_CREATE_ERRORS));
  }
}

const NO_CREATE_ERRORS: ReadonlyMap<string, number> = new Map();

/**
 * Returns null for all topics: a null list, or an empty one in version 0. Duplicates are removed as
 * in Kafka, which bounds the response size. A topic id takes precedence over a name.
 */
function requestedTopics({ topics }: MetadataRequest, apiVersion: number): RequestedTopic[] | null {
  if (topics === null || (apiVersion === 0 && topics.length === 0)) return null;
  const byKey = new Map<string, RequestedTopic>();
  for (const { name, topicId } of topics) {
    if (name === null || topicId !== ZERO_UUID) byKey.set(`id ${topicId}`, { name: null, topicId });
    else byKey.set(`name ${name}`, { name, topicId });
  }
  return [...byKey.values()];
}

/** Excludes internal topics, which brokers create with their own configs. */
function missingNames(image: ClusterImage, requested: readonly RequestedTopic[]): string[] {
  const names = requested.map(({ name }) => name).filter((name) => name !== null);
  const isMissing = (name: string): boolean => image.topics.get(name) === undefined;
  return [...new Set(names)].filter((name) => isMissing(name) && !isInternalTopic(name));
}

/** Creates the topics. Returns the error code to report for each if the image still lacks it. */
async function autoCreate(
  context: ShardService,
  names: readonly string[],
): Promise<ReadonlyMap<string, number>> {
  const topics = names.map((name) => ({
    name,
    partitions: -1,
    replicationFactor: -1,
    assignments: null,
    configs: {},
  }));
  try {
    const result = await context.control(
      { kind: 'createTopics', topics, isValidateOnly: false },
      AUTO_CREATE_WAIT_MS,
    );
    const codes = result.value.map(({ name, error }) => {
      const isThere = error === null || error === 'TOPIC_ALREADY_EXISTS';
      return [name, kafkaCode(isThere ? 'LEADER_NOT_AVAILABLE' : error)] as const;
    });
    return new Map(codes);
  } catch (error) {
    if (!(error instanceof LograftError)) throw error;
    // An oversized request fails permanently. Otherwise there is no controller, so clients retry.
    const isTooLarge = error.code === 'INVALID_REQUEST';
    const code = kafkaCode(isTooLarge ? 'INVALID_REQUEST' : 'LEADER_NOT_AVAILABLE');
    return new Map(names.map((name) => [name, code]));
  }
}

function describe(
  context: ShardService,
  request: MetadataRequest,
  topics: TopicResponse[],
): MetadataResponse {
  const image = context.image();
  const brokers = onListener(liveBrokers(image), context.session.listener.name);
  const controllerId = context.controllerId();
  const isLive = brokers.some(({ nodeId }) => nodeId === controllerId);
  return {
    brokers: brokers.map(({ nodeId, kafka, rack }) => ({ nodeId, ...kafka, rack })),
    clusterId: image.clusterId,
    // kafkajs cannot work without a controller that is in the list.
    controllerId: isLive ? controllerId : (brokers[0]?.nodeId ?? -1),
    topics: request.includeTopicAuthorizedOperations
      ? topics.map((topic) => withOperations(context, topic))
      : topics,
    clusterAuthorizedOperations: clusterOperations(
      context,
      request.includeClusterAuthorizedOperations,
    ),
  };
}

function withOperations(context: ShardService, topic: TopicResponse): TopicResponse {
  const { name, errorCode } = topic;
  if (name === null || errorCode === TOPIC_DENIED.errorCode) return topic;
  return { ...topic, topicAuthorizedOperations: authorizedOperations(context, 'TOPIC', name) };
}

function describeRequested(
  context: ShardService,
  requested: RequestedTopic,
  refused: ReadonlyMap<string, number>,
): TopicResponse {
  const image = context.image();
  const { name, topicId } = requested;
  const resolved = name ?? image.topicsById.get(topicId)?.name;
  if (resolved !== undefined && !context.access.authorize('DESCRIBE', 'TOPIC', resolved)) {
    return { ...NO_TOPIC, ...TOPIC_DENIED, name, topicId };
  }
  if (name === null) {
    const topic = image.topicsById.get(topicId);
    return topic === undefined
      ? { ...NO_TOPIC, errorCode: kafkaCode('UNKNOWN_TOPIC_ID'), name: null, topicId }
      : knownTopic(context, topic);
  }
  const topic = image.topics.get(name);
  if (topic !== undefined) return knownTopic(context, topic);
  return { ...NO_TOPIC, errorCode: refused.get(name) ?? unknownTopic(context, name), name };
}

const NO_TOPIC = { topicId: ZERO_UUID, isInternal: false, partitions: [] };

function knownTopic(context: ShardService, topic: TopicImage): TopicResponse {
  return {
    errorCode: kafkaCode('NONE'),
    name: topic.name,
    topicId: topic.topicId,
    isInternal: topic.isInternal,
    partitions: topic.partitions.map((partition) => describePartition(context, topic, partition)),
  };
}
