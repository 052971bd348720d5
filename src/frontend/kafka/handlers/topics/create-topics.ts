/** CreateTopics: returns when every live broker knows the topic and its leaders (bounded wait). */
import { ZERO_UUID } from '../../../../base/uuid.js';
import type { CreatedTopic, NewTopic, Refusal } from '../../../../control/operations.js';
import type {
  CreateTopicsRequest,
  CreateTopicsResponse,
  createTopicsApi,
} from '../../../../protocol/kafka/messages/create-topics.js';
import { clientWaitMs } from '../client-wait.js';
import { CONFIG_SOURCES } from '../configs/config-codes.js';
import { onControlResult } from '../control-call.js';
import { kafkaCode, TOPIC_DENIED } from '../error-code.js';
import { refuseInternalTopic } from '../../../../service/internal-topics.js';
import type { Handler } from '../../handler.js';
import type { ShardService } from '../../../../service/service.js';
import { mayCreateTopic } from '../../../../service/access/control-rules.js';

type RequestedTopic = CreateTopicsRequest['topics'][number];
type TopicResult = CreateTopicsResponse['topics'][number];

export const createTopics: Handler<typeof createTopicsApi> = (context, request, _info, respond) => {
  const refusals: TopicResult[] = [];
  const topics: NewTopic[] = [];
  for (const requested of request.topics) {
    const refusal = refusalOf(context, requested);
    if (refusal === null) topics.push(newTopic(requested));
    else refusals.push(refused(requested.name, kafkaCode(refusal.error), refusal.message));
  }
  const timeoutMs = clientWaitMs(request.timeoutMs);
  onControlResult(
    context,
    context.control(
      { kind: 'createTopics', topics, isValidateOnly: request.validateOnly },
      timeoutMs,
    ),
    (results) => {
      const created = results.map((result) => describe(context, request, result));
      respond({ topics: [...refusals, ...created] });
    },
    (code, message) => {
      respond({ topics: [...refusals, ...topics.map(({ name }) => refused(name, code, message))] });
    },
  );
};

const GAP: Refusal = {
  error: 'INVALID_REPLICA_ASSIGNMENT',
  message: 'Partitions of a manual assignment must be numbered consecutively from 0.',
};

/** The validation that does not need the controller. */
function refusalOf(context: ShardService, requested: RequestedTopic): Refusal | null {
  // The service's denial takes precedence.
  if (!mayCreateTopic(context.access, requested.name)) return null;
  if (hasGap(requested)) return GAP;
  return refuseInternalTopic(context.image(), requested.name) ?? refuseNoValue(requested);
}

function refuseNoValue({ configs }: RequestedTopic): Refusal | null {
  const names = configs.filter(({ value }) => value === null).map(({ name }) => name);
  if (names.length === 0) return null;
  const message = `Null value not supported for topic configs: ${names.join(', ')}`;
  return { error: 'INVALID_CONFIG', message };
}

function hasGap({ assignments }: RequestedTopic): boolean {
  const indexes = new Set(assignments.map(({ partitionIndex }) => partitionIndex));
  return assignments.some((_, i) => !indexes.has(i));
}

function newTopic(requested: RequestedTopic): NewTopic {
  const byPartition = [...requested.assignments].sort(
    (a, b) => a.partitionIndex - b.partitionIndex,
  );
  return {
    name: requested.name,
    partitions: requested.numPartitions,
    replicationFactor: requested.replicationFactor,
    assignments: byPartition.length === 0 ? null : byPartition.map(({ brokerIds }) => brokerIds),
    configs: Object.fromEntries(requested.configs.map(({ name, value }) => [name, value ?? ''])),
  };
}

function describe(
  context: ShardService,
  request: CreateTopicsRequest,
  result: CreatedTopic,
): TopicResult {
  const { name, topicId, error, message, partitions, replicationFactor } = result;
  const requested = request.topics.find((topic) => topic.name === name);
  const outcome = {
    name,
    topicId: topicId ?? ZERO_UUID,
    errorCode: kafkaCode(error ?? 'NONE'),
    errorMessage: message,
  };
  if (error === null && !context.access.allows('DESCRIBE_CONFIGS', 'TOPIC', name)) {
    return { ...outcome, topicConfigErrorCode: TOPIC_DENIED.errorCode, configs: [] };
  }
  return {
    ...outcome,
    numPartitions: partitions,
    replicationFactor,
    // The Java admin client expects the configs of every created topic (KIP-525).
    configs: error === null && requested !== undefined ? configsOf(context, requested) : [],
  };
}

function configsOf(context: ShardService, requested: RequestedTopic): TopicResult['configs'] {
  return context.configs.topic(newTopic(requested).configs, null).map((entry) => ({
    name: entry.name,
    // Kafka echoes the text that was sent here, and the parsed value in DescribeConfigs.
    value: entry.synonyms[0]?.value ?? entry.value,
    readOnly: entry.isReadOnly,
    configSource: CONFIG_SOURCES[entry.source],
    isSensitive: entry.isSensitive,
  }));
}

function refused(name: string, errorCode: number, errorMessage: string | null): TopicResult {
  return { name, topicId: ZERO_UUID, errorCode, errorMessage, configs: [] };
}
