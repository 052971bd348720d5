/**
 * Kafka requests for setup and verification. Each uses a new connection and fresh metadata, because
 * workloads kill and pause brokers between calls.
 */
import { setTimeout as sleep } from 'node:timers/promises';
import { ERROR, errorInfo } from '#src/protocol/kafka/errors.js';
import { createTopicsApi } from '#src/protocol/kafka/messages/create-topics.js';
import { deleteTopicsApi } from '#src/protocol/kafka/messages/delete-topics.js';
import { TIMESTAMP_LATEST, listOffsetsApi } from '#src/protocol/kafka/messages/list-offsets.js';
import { metadataApi } from '#src/protocol/kafka/messages/metadata.js';
import { produceApi } from '#src/protocol/kafka/messages/produce.js';
import type { Api, DecodedFields, EncodableFields, Fields } from '#src/protocol/kafka/schema.js';
import { Connection } from '#src/client/connection.js';
import { groupByLeader } from '#src/loadgen/lanes.js';
import { recordBatch } from '#src/loadgen/requests.js';
import type { Address } from '#src/client/address.js';
import type { Broker } from './system.js';

export type PartitionView = {
  readonly partition: number;
  readonly leaderId: number;
  /** Null while the partition has no leader. */
  readonly leader: Address | null;
  readonly replicas: readonly number[];
  readonly inSync: readonly number[];
};

const REPLICATION_FACTOR = 3;
const CALL_TIMEOUT_MS = 15_000;
const READY_TIMEOUT_MS = 90_000;
const POLL_MS = 50;

/** Sends one request over a connection of its own. */
async function call<Q extends Fields, S extends Fields>(
  address: Broker,
  api: Api<Q, S>,
  body: EncodableFields<Q>,
): Promise<DecodedFields<S>> {
  const connection = await Connection.open(address, {
    clientId: 'lograft-bench',
    connectTimeoutMs: CALL_TIMEOUT_MS,
    requestTimeoutMs: CALL_TIMEOUT_MS,
    security: address.security,
  });
  try {
    return await connection.request(api, body);
  } finally {
    connection.close();
  }
}

/** Rejects unless the broker accepts a login and serves a request. */
export async function checkBroker(broker: Broker): Promise<void> {
  await call(broker, metadataApi, { topics: [], allowAutoTopicCreation: false });
}

/** Metadata has only the address of a leader. */
function brokerAt(address: Address, bootstrap: readonly Broker[]): Broker {
  return { ...address, security: bootstrap[0]?.security };
}

/** The topic as the first broker that answers sees it. */
export async function describeTopic(
  bootstrap: readonly Broker[],
  topic: string,
): Promise<readonly PartitionView[]> {
  const body = { topics: [{ name: topic }], allowAutoTopicCreation: false };
  const metadata = await firstResponse(bootstrap, (at) => call(at, metadataApi, body));
  const brokers = new Map(
    metadata.brokers.map(({ nodeId, host, port }) => [nodeId, { host, port }]),
  );
  const found = metadata.topics[0];
  if (found === undefined || found.errorCode !== ERROR.NONE) {
    throw new Error(`topic ${topic}: ${errorInfo(found?.errorCode ?? -1).name}`);
  }
  return found.partitions
    .map(({ partitionIndex, leaderId, replicaNodes, isrNodes }) => ({
      partition: partitionIndex,
      leaderId,
      leader: brokers.get(leaderId) ?? null,
      replicas: replicaNodes,
      inSync: isrNodes,
    }))
    .sort((a, b) => a.partition - b.partition);
}

export async function createTopic(
  bootstrap: readonly Broker[],
  topic: string,
  partitions: number,
  configs: Readonly<Record<string, string>>,
): Promise<void> {
  const wanted = {
    name: topic,
    numPartitions: partitions,
    replicationFactor: REPLICATION_FACTOR,
    assignments: [],
    configs: Object.entries(configs).map(([name, value]) => ({ name, value })),
  };
  const body = { topics: [wanted], timeoutMs: CALL_TIMEOUT_MS };
  const { topics } = await firstResponse(bootstrap, (at) => call(at, createTopicsApi, body));
  const { errorCode, errorMessage } = topics[0] ?? { errorCode: -1, errorMessage: null };
  if (errorCode === ERROR.NONE || errorCode === ERROR.TOPIC_ALREADY_EXISTS) return;
  throw new Error(`create ${topic}: ${errorInfo(errorCode).name} ${errorMessage ?? ''}`);
}

export async function deleteTopic(bootstrap: readonly Broker[], topic: string): Promise<void> {
  const body = { topics: [{ name: topic }], topicNames: [topic], timeoutMs: CALL_TIMEOUT_MS };
  const { responses } = await firstResponse(bootstrap, (at) => call(at, deleteTopicsApi, body));
  const errorCode = responses[0]?.errorCode ?? -1;
  if (errorCode !== ERROR.NONE) throw new Error(`delete ${topic}: ${errorInfo(errorCode).name}`);
}

/** Waits until every partition has a leader that serves, and all of its replicas are in sync. */
export function awaitInSync(
  bootstrap: readonly Broker[],
  topic: string,
): Promise<readonly PartitionView[]> {
  return awaitAll(bootstrap, topic, ({ replicas, inSync }) => inSync.length === replicas.length);
}

/** Also waits for preferred leaders, so that no leader rebalance is pending. */
export function awaitSettled(
  bootstrap: readonly Broker[],
  topic: string,
): Promise<readonly PartitionView[]> {
  return awaitAll(
    bootstrap,
    topic,
    ({ leaderId, replicas, inSync }) =>
      leaderId === replicas[0] && inSync.length === replicas.length,
  );
}

function awaitAll(
  bootstrap: readonly Broker[],
  topic: string,
  isReady: (view: PartitionView) => boolean,
): Promise<readonly PartitionView[]> {
  return retry(`all of ${topic}`, async () => {
    const views = await describeTopic(bootstrap, topic);
    const pending = views.filter((view) => view.leader === null || !isReady(view));
    if (views.length === 0 || pending.length > 0) {
      const [first] = pending;
      throw new Error(`${pending.length} of ${views.length}: ${JSON.stringify(first)}`);
    }
    await offsetsOf(bootstrap, views, topic);
    return views;
  });
}

/** The next offset of every partition, asked of its leader. */
export function endOffsets(bootstrap: readonly Broker[], topic: string): Promise<number[]> {
  return retry(`the end offsets of ${topic}`, async () =>
    offsetsOf(bootstrap, await describeTopic(bootstrap, topic), topic),
  );
}

/** One request to each leader, so that a thousand partitions are not a thousand connections. */
async function offsetsOf(
  bootstrap: readonly Broker[],
  views: readonly PartitionView[],
  topic: string,
): Promise<number[]> {
  const answers = await Promise.all(
    groupByLeader(views).map(({ address, partitions }) => {
      const asked = partitions.map((partitionIndex) => ({
        partitionIndex,
        timestamp: TIMESTAMP_LATEST,
      }));
      const topics = [{ name: topic, partitions: asked }];
      return call(brokerAt(address, bootstrap), listOffsetsApi, {
        replicaId: -1,
        isolationLevel: 0,
        topics,
      });
    }),
  );
  const offsets = new Map<number, number>();
  for (const found of answers.flatMap(({ topics }) => topics[0]?.partitions ?? [])) {
    if (found.errorCode !== ERROR.NONE) {
      throw new Error(`${topic}-${found.partitionIndex}: ${errorInfo(found.errorCode).name}`);
    }
    offsets.set(found.partitionIndex, found.offset);
  }
  return views.map(({ partition }) => {
    const offset = offsets.get(partition);
    if (offset === undefined) throw new Error(`${topic}-${partition}: no answer`);
    return offset;
  });
}

/** One record to partition 0, acknowledged by all. */
export async function produceOne(bootstrap: readonly Broker[], topic: string): Promise<void> {
  const [view] = await describeTopic(bootstrap, topic);
  if (view === undefined || view.leader === null) throw new Error(`${topic}-0 has no leader`);
  const bytes = recordBatch(1, 200);
  const records = { bytes, start: 0, length: bytes.length };
  const topicData = [{ name: topic, partitionData: [{ index: 0, records }] }];
  const body = { acks: -1, timeoutMs: CALL_TIMEOUT_MS, topicData };
  const { responses } = await call(brokerAt(view.leader, bootstrap), produceApi, body);
  const errorCode = responses[0]?.partitionResponses[0]?.errorCode ?? -1;
  if (errorCode !== ERROR.NONE) throw new Error(`${topic}-0: ${errorInfo(errorCode).name}`);
}

/** Retries until success. On timeout, the last error becomes the cause. */
export async function retry<T>(
  what: string,
  attempt: () => Promise<T>,
  everyMs: number = POLL_MS,
  timeoutMs: number = READY_TIMEOUT_MS,
): Promise<T> {
  const endMs = performance.now() + timeoutMs;
  for (;;) {
    try {
      return await attempt();
    } catch (error) {
      if (performance.now() >= endMs)
        throw new Error(`timed out waiting for ${what}`, { cause: error });
    }
    await sleep(everyMs);
  }
}

async function firstResponse<T>(
  bootstrap: readonly Broker[],
  ask: (address: Broker) => Promise<T>,
): Promise<T> {
  let failure: unknown = new Error('no brokers are known');
  for (const address of bootstrap) {
    try {
      return await ask(address);
    } catch (error) {
      failure = error;
    }
  }
  throw failure;
}
