/**
 * The topic used by `lograft bench`: an existing one, whose settings are left unchanged, or a
 * temporary one, which is deleted even after a failure unless `--keep` is given.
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
import type { PartitionLeader } from '../../loadgen/lanes.js';

const READY_TIMEOUT_MS = 30_000;
/** Long enough for lograft to move a new topic's leaders to their preferred replicas. */
const SETTLE_TIMEOUT_MS = 8_000;
const SETTLE_CHECK_MS = 100;
/** A flush limit with more digits than this means "never". */
const NEVER_DIGITS = 12;

/** Options for the temporary topic. They are rejected with an existing topic. */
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
  /** Sorted by partition number. */
  readonly partitions: readonly PartitionLeader[];
  /** Every partition is led by its preferred replica, so no leader rebalance is pending. */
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
    rejectTopicOptions(named, options);
    return use(await existingTopic(client, named));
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

/** Fetches the topic's current leaders. Throws KafkaError. */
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

/** Describes the topic's durability setting, without which results cannot be compared. */
export async function durabilityOf(client: KafkaClient, name: string): Promise<string> {
  const configurationKeys = ['durability', 'flush.messages', 'flush.ms'];
  const configs = await readTopicConfigs(client, name, configurationKeys);
  const [own, flush, flushMs] = configurationKeys.map((key) => configs.get(key) ?? null);
  const hasFlushBound = [flush, flushMs].some((it) => it != null && it.length <= NEVER_DIGITS);
  if (own != null) return hasFlushBound ? 'synced' : own;
  // Apache Kafka, which by default never syncs before acknowledging.
  if (flush == null) return 'durability unknown';
  return flush.length > NEVER_DIGITS ? 'not synced' : `flush.messages=${flush}`;
}

/** Offsets indexed by partition number. */
export async function offsetsOf(
  client: KafkaClient,
  { name, partitions }: LoadTopic,
  at: OffsetBound,
  isReadCommitted = false,
): Promise<number[]> {
  const numbers = partitions.map(({ partition }) => partition);
  const deadline = performance.now() + READY_TIMEOUT_MS;
  const offsets = await listOffsets(client, name, numbers, at, deadline, isReadCommitted);
  return numbers.map((partition) => offsets.get(partition) ?? 0);
}

function rejectTopicOptions(name: string, options: TopicOptions): void {
  const given = Object.entries({
    '-p': options.partitions,
    '-r': options.replicas,
    '--durability': options.durability,
    '-c': options.topicConfig?.join(' -c '),
    '--keep': options.keep === true ? '' : undefined,
  }).find(([, value]) => value !== undefined);
  if (given === undefined) return;
  const text = given.join(' ').trim();
  const hint = 'omit the topic to use a temporary one';
  throw usage(`${text}: applies only to a temporary topic, not to ${name}`, hint);
}

/** Throws LograftError NOT_FOUND. */
async function existingTopic(client: KafkaClient, name: string): Promise<LoadTopic> {
  const isUnknown = (error: unknown): boolean =>
    error instanceof KafkaError && error.info.code === ERROR.UNKNOWN_TOPIC_OR_PARTITION;
  try {
    return await awaitLeaders(client, name, (error) => isRetriable(error) && !isUnknown(error));
  } catch (error) {
    if (!isUnknown(error)) throw error;
    const hint = 'omit the topic to use a temporary one';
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
      `--durability ${durability}: this cluster does not support it (${error.message})`,
      'on Apache Kafka, use -c flush.messages=1 to sync before acknowledging',
    );
  }
  const topic = await settledTopic(client, name);
  await offsetsOf(client, topic, 'latest');
  return topic;
}

/** Waits for preferred leaders, because a leader change during the run would count as errors. */
async function settledTopic(client: KafkaClient, name: string): Promise<LoadTopic> {
  const endMs = performance.now() + SETTLE_TIMEOUT_MS;
  for (;;) {
    const topic = await awaitLeaders(client, name, isRetriable);
    if (topic.isSettled || performance.now() >= endMs) return topic;
    await sleep(SETTLE_CHECK_MS);
  }
}

/** The topic once each partition has a leader. */
async function awaitLeaders(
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

/** Succeeds if the topic does not exist. */
async function removeTopic(client: KafkaClient, name: string): Promise<void> {
  try {
    await deleteTopic(client, name);
  } catch (error) {
    const isGone =
      error instanceof KafkaError && error.info.code === ERROR.UNKNOWN_TOPIC_OR_PARTITION;
    if (!isGone) throw error;
  }
}
