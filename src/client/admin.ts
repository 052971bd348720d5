/**
 * Admin requests, sent to the controller and retried when it moves. If a response was lost and the
 * retry shows that the first attempt took effect, the request counts as successful.
 */
import { unregisterBrokerApi } from '../protocol/kafka/messages/unregister-broker.js';
import { ERROR, type ErrorName } from '../protocol/kafka/errors.js';
import { createPartitionsApi } from '../protocol/kafka/messages/create-partitions.js';
import { createTopicsApi } from '../protocol/kafka/messages/create-topics.js';
import { deleteTopicsApi } from '../protocol/kafka/messages/delete-topics.js';
import { describeConfigsApi } from '../protocol/kafka/messages/describe-configs.js';
import { incrementalAlterConfigsApi } from '../protocol/kafka/messages/incremental-alter-configs.js';
import type { Api, DecodedFields, EncodableFields, Fields } from '../protocol/kafka/schema.js';
import { type KafkaClient, retrying } from './client.js';
import { KafkaError, throwIfError } from './errors.js';

const REQUEST_TIMEOUT_MS = 15_000;
const DEADLINE_MS = 30_000;
const RESOURCE_TOPIC = 2;
const SOURCE_TOPIC = 1;
const OPERATION_SET = 0;
const OPERATION_DELETE = 1;

export type NewTopic = {
  readonly name: string;
  /** -1: the broker's default. */
  readonly partitions: number;
  readonly replicationFactor: number;
  readonly configs: Readonly<Record<string, string>>;
};

/** Throws KafkaError. */
export async function createTopic(client: KafkaClient, topic: NewTopic): Promise<void> {
  const request = {
    topics: [
      {
        name: topic.name,
        numPartitions: topic.partitions,
        replicationFactor: topic.replicationFactor,
        assignments: [],
        configs: Object.entries(topic.configs).map(([name, value]) => ({ name, value })),
      },
    ],
    timeoutMs: REQUEST_TIMEOUT_MS,
  };
  await onController(client, createTopicsApi, request, 'TOPIC_ALREADY_EXISTS', (body) => {
    const result = body.topics[0];
    throwIfError(result?.errorCode ?? -1, `topic ${topic.name}`, result?.errorMessage);
  });
}

/** Throws KafkaError. */
export async function deleteTopic(client: KafkaClient, name: string): Promise<void> {
  const request = { topics: [{ name }], topicNames: [name], timeoutMs: REQUEST_TIMEOUT_MS };
  await onController(client, deleteTopicsApi, request, 'UNKNOWN_TOPIC_OR_PARTITION', (body) => {
    const result = body.responses[0];
    throwIfError(result?.errorCode ?? -1, `topic ${name}`, result?.errorMessage);
  });
}

/** Removes a stopped broker from the cluster metadata. Throws KafkaError. */
export async function unregisterBroker(client: KafkaClient, brokerId: number): Promise<void> {
  await onController(client, unregisterBrokerApi, { brokerId }, null, (body) => {
    throwIfError(body.errorCode, `broker ${brokerId}`, body.errorMessage);
  });
}

/** Raises the number of partitions to `count`. Throws KafkaError. */
export async function createPartitions(
  client: KafkaClient,
  name: string,
  count: number,
): Promise<void> {
  const request = {
    topics: [{ name, count, assignments: null }],
    timeoutMs: REQUEST_TIMEOUT_MS,
    validateOnly: false,
  };
  await onController(client, createPartitionsApi, request, null, (body) => {
    const result = body.results[0];
    throwIfError(result?.errorCode ?? -1, `topic ${name}`, result?.errorMessage);
  });
}

/** The values in force. Empty if the cluster does not serve DescribeConfigs to this client. */
export async function readTopicConfigs(
  client: KafkaClient,
  name: string,
  configurationKeys: string[],
): Promise<Map<string, string | null>> {
  const resource = { resourceType: RESOURCE_TOPIC, resourceName: name, configurationKeys };
  try {
    const { results } = await client.any(describeConfigsApi, { resources: [resource] });
    return new Map(results[0]?.configs.map((config) => [config.name, config.value]));
  } catch (error) {
    if (error instanceof KafkaError) return new Map();
    throw error;
  }
}

/** The configs that are set on the topic itself. Empty if the user may not describe them. */
export async function readTopicOverrides(
  client: KafkaClient,
  name: string,
): Promise<Record<string, string>> {
  const resource = { resourceType: RESOURCE_TOPIC, resourceName: name, configurationKeys: null };
  const { results } = await client.any(describeConfigsApi, { resources: [resource] });
  const own = results[0]?.configs.filter(({ configSource }) => configSource === SOURCE_TOPIC) ?? [];
  return Object.fromEntries(own.map((config) => [config.name, config.value ?? '']));
}

/** Sets configs and resets those in `unset` to their defaults. Throws KafkaError. */
export async function alterConfigs(
  client: KafkaClient,
  name: string,
  set: Readonly<Record<string, string>>,
  unset: readonly string[],
): Promise<void> {
  const configs = [
    ...Object.entries(set).map(([key, value]) => ({
      name: key,
      configOperation: OPERATION_SET,
      value,
    })),
    ...unset.map((key) => ({ name: key, configOperation: OPERATION_DELETE, value: null })),
  ];
  const request = {
    resources: [{ resourceType: RESOURCE_TOPIC, resourceName: name, configs }],
    validateOnly: false,
  };
  await onController(client, incrementalAlterConfigsApi, request, null, (body) => {
    const result = body.responses[0];
    throwIfError(result?.errorCode ?? -1, `topic ${name}`, result?.errorMessage);
  });
}

/** `doneBefore` is the error that a retry gets if an earlier attempt succeeded. */
export async function onController<Q extends Fields, S extends Fields>(
  client: KafkaClient,
  api: Api<Q, S>,
  request: EncodableFields<Q>,
  doneBefore: ErrorName | null,
  check: (body: DecodedFields<S>) => void,
): Promise<void> {
  let mayHaveSucceeded = false;
  await retrying(
    performance.now() + DEADLINE_MS,
    async () => {
      await client.refresh([]);
      const connection = await client.toNode(client.controllerId);
      try {
        check(await connection.request(api, request, 2 * REQUEST_TIMEOUT_MS));
      } catch (error) {
        const name = error instanceof KafkaError ? error.info.name : null;
        if (mayHaveSucceeded && name !== null && name === doneBefore) return;
        mayHaveSucceeded ||= name === null || name === ERROR_TIMED_OUT;
        throw error;
      }
    },
    isRetriableOnController,
  );
}

const ERROR_TIMED_OUT: ErrorName = 'REQUEST_TIMED_OUT';

/** An unknown topic is a final error here, because the controller's metadata is authoritative. */
function isRetriableOnController(error: unknown): boolean {
  if (!(error instanceof KafkaError))
    return error instanceof Error && error.name === 'ConnectionError';
  const { code, isRetriable } = error.info;
  const isFinal = code === ERROR.UNKNOWN_TOPIC_OR_PARTITION || code === ERROR.REQUEST_TIMED_OUT;
  return (isRetriable && !isFinal) || code === ERROR.BROKER_NOT_AVAILABLE;
}
