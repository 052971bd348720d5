/**
 * The topic that a load runs on: the user's own, which stays as it is, or one that is made for the
 * run. Its promise: what it made is deleted when the load ends, however it ends, unless it is to be
 * kept.
 */
import { randomBytes } from 'node:crypto';
import { setTimeout as sleep } from 'node:timers/promises';
import { LograftError } from '../../base/errors.js';
import { canonicalTopicConfigs } from '../../config/setting-values.js';
import { ERROR } from '../../protocol/kafka/errors.js';
import { createTopic, deleteTopic, readTopicConfigs } from '../../client/admin.js';
import { type KafkaClient, retrying } from '../../client/client.js';
import { isRetriable, KafkaError } from '../../client/errors.js';
import { listOffsets, type OffsetBound } from '../../client/offsets.js';
import { keyValues, usage } from '../options.js';
import type { Output } from '../output.js';
import type { Led } from '../../loadgen/lanes.js';

const READY_TIMEOUT_MS = 30_000;
/** Longer than lograft takes until it moves the leaders of a new topic; Kafka takes minutes. */
const SETTLE_TIMEOUT_MS = 8_000;
const SETTLE_CHECK_MS = 100;
/** A count of records with more digits than this is never reached. */
const NEVER_DIGITS = 12;

/** What shapes a topic that is made; none of it goes with a topic that is there. */
export type TopicOptions = {
  readonly partitions?: number;
  readonly replicas?: number;
  readonly durability?: 'synced' | 'cached';
  readonly topicConfig?: readonly string[];
  readonly keep?: boolean;
};

export type TopicDefaults = {
  readonly partitions: number;
  configs(partitions: number): Readonly<Record<string, string>>;
};

export type LoadTopic = {
  readonly name: string;
  readonly replicas: number;
  /** In the order of their numbers. */
  readonly partitions: readonly Led[];
  /** Each partition is led by its first replica: no leader will move by itself. */
  readonly isSettled: boolean;
};

export async function withTopic(
  client: KafkaClient,
  output: Output,
  named: string | undefined,
  options: TopicOptions,
  defaults: TopicDefaults,
  use: (topic: LoadTopic) => Promise<number>,
): Promise<number> {
  if (named !== undefined) {
    refuseShape(named, options);
    return use(await topicAsItIs(client, named));
  }
  const name = `lograft-bench-${randomBytes(6).toString('hex')}`;
  try {
    const work = makeTopic(client, name, options, defaults);
    return await use(await output.progress(() => `creating ${name}`, work));
  } finally {
    if (options.keep === true) output.note(`kept: ${name}`);
    else await output.progress(() => `deleting ${name}`, removeTopic(client, name));
  }
}

/** Where its partitions are led now. Throws KafkaError. */
export async function lookUp(client: KafkaClient, name: string): Promise<LoadTopic> {
  await client.refresh([name]);
  const { partitions } = await client.topic(name);
  return {
    name,
    replicas: partitions[0]?.replicas.length ?? 0,
    partitions: partitions.map(({ partition, leader }) => ({
      partition,
      leader: client.brokers.get(leader) ?? null,
    })),
    isSettled: partitions.every(({ leader, replicas }) => leader === replicas[0]),
  };
}

/**
 * Where records are before they are acknowledged, in the cluster's own words: what two systems
 * promise has to be known before their numbers are compared.
 */
export async function durabilityOf(client: KafkaClient, name: string): Promise<string> {
  const configurationKeys = ['durability', 'flush.messages', 'flush.ms'];
  const configs = await readTopicConfigs(client, name, configurationKeys);
  const [own, flush, flushMs] = configurationKeys.map((key) => configs.get(key) ?? null);
  const hasFlushBound = [flush, flushMs].some((it) => it != null && it.length <= NEVER_DIGITS);
  if (own != null) return hasFlushBound ? 'synced' : own;
  // Apache Kafka's, where the default is never.
  if (flush == null) return 'durability unknown';
  return flush.length > NEVER_DIGITS ? 'not synced' : `flush.messages=${flush}`;
}

/** Of every partition, by its number. */
export async function offsetsOf(
  client: KafkaClient,
  { name, partitions }: LoadTopic,
  at: OffsetBound,
): Promise<number[]> {
  const numbers = partitions.map(({ partition }) => partition);
  const deadline = performance.now() + READY_TIMEOUT_MS;
  const offsets = await listOffsets(client, name, numbers, at, deadline);
  return numbers.map((partition) => offsets.get(partition) ?? 0);
}

function refuseShape(name: string, options: TopicOptions): void {
  const given = Object.entries({
    '-p': options.partitions,
    '-r': options.replicas,
    '--durability': options.durability,
    '-c': options.topicConfig?.join(' -c '),
    '--keep': options.keep === true ? '' : undefined,
  }).find(([, value]) => value !== undefined);
  if (given === undefined) return;
  const text = given.join(' ').trim();
  const hint = 'leave the topic out to have one made';
  throw usage(`${text}: goes with a topic that is made, not with ${name}`, hint);
}

/** Throws LograftError NOT_FOUND. */
async function topicAsItIs(client: KafkaClient, name: string): Promise<LoadTopic> {
  const isUnknown = (error: unknown): boolean =>
    error instanceof KafkaError && error.info.code === ERROR.UNKNOWN_TOPIC_OR_PARTITION;
  try {
    return await ledTopic(client, name, (error) => isRetriable(error) && !isUnknown(error));
  } catch (error) {
    if (!isUnknown(error)) throw error;
    const hint = 'leave it out to have one made for the run';
    throw new LograftError('NOT_FOUND', `there is no topic ${name}`, hint);
  }
}

async function makeTopic(
  client: KafkaClient,
  name: string,
  options: TopicOptions,
  defaults: TopicDefaults,
): Promise<LoadTopic> {
  const { durability, replicas = -1, partitions = defaults.partitions } = options;
  const configs = {
    ...defaults.configs(partitions),
    ...(durability === undefined ? {} : { durability }),
    ...canonicalTopicConfigs(keyValues('-c', options.topicConfig ?? [])),
  };
  try {
    await createTopic(client, { name, partitions, replicationFactor: replicas, configs });
  } catch (error) {
    const isOfConfig = error instanceof KafkaError && error.info.code === ERROR.INVALID_CONFIG;
    if (!isOfConfig || durability === undefined || !error.message.includes('durability'))
      throw error;
    throw new LograftError(
      'INVALID_REQUEST',
      `--durability ${durability}: this cluster does not know it (${error.message})`,
      'Apache Kafka syncs before it answers with -c flush.messages=1',
    );
  }
  const topic = await settledTopic(client, name);
  await offsetsOf(client, topic, 'latest');
  return topic;
}

/** Leaders that are about to move would look like errors of the load. */
async function settledTopic(client: KafkaClient, name: string): Promise<LoadTopic> {
  const endMs = performance.now() + SETTLE_TIMEOUT_MS;
  for (;;) {
    const topic = await ledTopic(client, name, isRetriable);
    if (topic.isSettled || performance.now() >= endMs) return topic;
    await sleep(SETTLE_CHECK_MS);
  }
}

/** The topic once each partition has a leader. */
async function ledTopic(
  client: KafkaClient,
  name: string,
  isWorthRetrying: (error: unknown) => boolean,
): Promise<LoadTopic> {
  const look = async (): Promise<LoadTopic> => {
    const topic = await lookUp(client, name);
    const leaderless = topic.partitions.find(({ leader }) => leader === null);
    if (leaderless === undefined && topic.partitions.length > 0) return topic;
    throw new KafkaError(ERROR.LEADER_NOT_AVAILABLE, `${name}-${leaderless?.partition ?? 0}`);
  };
  return retrying(performance.now() + READY_TIMEOUT_MS, look, isWorthRetrying);
}

/** One that was never made is as good as deleted. */
async function removeTopic(client: KafkaClient, name: string): Promise<void> {
  try {
    await deleteTopic(client, name);
  } catch (error) {
    const isGone =
      error instanceof KafkaError && error.info.code === ERROR.UNKNOWN_TOPIC_OR_PARTITION;
    if (!isGone) throw error;
  }
}
