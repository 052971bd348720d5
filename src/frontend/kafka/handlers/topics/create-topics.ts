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
import { answerControl } from '../control-call.js';
import { kafkaCode } from '../error-code.js';
import { refuseInternalTopic } from '../../../../service/internal-topics.js';
import type { Handler } from '../../handler.js';
import type { ShardService } from '../../../../service/service.js';

type TopicAsked = CreateTopicsRequest['topics'][number];
type TopicResult = CreateTopicsResponse['topics'][number];

export const createTopics: Handler<typeof createTopicsApi> = (context, request, _info, respond) => {
  const refusals: TopicResult[] = [];
  const topics: NewTopic[] = [];
  for (const asked of request.topics) {
    const refusal = refusalOf(context, asked);
    if (refusal === null) topics.push(newTopic(asked));
    else refusals.push(refused(asked.name, kafkaCode(refusal.error), refusal.message));
  }
  const timeoutMs = clientWaitMs(request.timeoutMs);
  answerControl(
    context.control(
      { kind: 'createTopics', topics, isValidateOnly: request.validateOnly },
      timeoutMs,
    ),
    (results) => {
      const made = results.map((result) => describe(context, request, result));
      respond({ topics: [...refusals, ...made] });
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
function refusalOf(context: ShardService, asked: TopicAsked): Refusal | null {
  if (hasGap(asked)) return GAP;
  return refuseInternalTopic(context.image(), asked.name) ?? refuseNoValue(asked);
}

function refuseNoValue({ configs }: TopicAsked): Refusal | null {
  const names = configs.filter(({ value }) => value === null).map(({ name }) => name);
  if (names.length === 0) return null;
  const message = `Null value not supported for topic configs: ${names.join(', ')}`;
  return { error: 'INVALID_CONFIG', message };
}

function hasGap({ assignments }: TopicAsked): boolean {
  const indexes = new Set(assignments.map(({ partitionIndex }) => partitionIndex));
  return assignments.some((_, i) => !indexes.has(i));
}

function newTopic(asked: TopicAsked): NewTopic {
  const byPartition = [...asked.assignments].sort((a, b) => a.partitionIndex - b.partitionIndex);
  return {
    name: asked.name,
    partitions: asked.numPartitions,
    replicationFactor: asked.replicationFactor,
    assignments: byPartition.length === 0 ? null : byPartition.map(({ brokerIds }) => brokerIds),
    configs: Object.fromEntries(asked.configs.map(({ name, value }) => [name, value ?? ''])),
  };
}

function describe(
  context: ShardService,
  request: CreateTopicsRequest,
  result: CreatedTopic,
): TopicResult {
  const { name, topicId, error, message, partitions, replicationFactor } = result;
  const asked = request.topics.find((topic) => topic.name === name);
  return {
    name,
    topicId: topicId ?? ZERO_UUID,
    errorCode: kafkaCode(error ?? 'NONE'),
    errorMessage: message,
    numPartitions: partitions,
    replicationFactor,
    // The Java admin client expects the configs of every created topic (KIP-525).
    configs: error === null && asked !== undefined ? configsOf(context, asked) : [],
  };
}

function configsOf(context: ShardService, asked: TopicAsked): TopicResult['configs'] {
  return context.configs.topic(newTopic(asked).configs, null).map((entry) => ({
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
