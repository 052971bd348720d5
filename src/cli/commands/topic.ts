/**
 * `lograft topic create|list|describe|alter|delete`, over the Kafka protocol. Topics are printed in
 * the same format as by `status`.
 */
import { setTimeout as sleep } from 'node:timers/promises';
import { LograftError } from '../../base/errors.js';
import { canonicalTopicConfigs } from '../../config/setting-values.js';
import { statusByAddress, topicDocument } from '../cluster/cluster-status.js';
import type { LocateOptions } from '../cluster/locate.js';
import type { TopicStatus } from '../cluster/node-status.js';
import { permittedTopics } from '../cluster/permitted-topics.js';
import { KafkaError } from '../../client/errors.js';
import { alterConfigs, createPartitions, createTopic, deleteTopic } from '../../client/admin.js';
import type { KafkaClient } from '../../client/client.js';
import { configPairs, usage } from '../options.js';
import { EXIT, type Output, table } from '../output.js';
import { printable } from '../../base/printable.js';
import { partitionTable, visibleTopics } from './status.js';
import { withClient } from '../with-client.js';

const SETTLE_MS = 10_000;
const SETTLE_POLL_MS = 50;

export type CreateOptions = LocateOptions & {
  readonly partitions?: number;
  readonly replicas?: number;
  readonly topicConfig?: readonly string[];
};

export type AlterOptions = LocateOptions & {
  readonly partitions?: number;
  readonly topicConfig?: readonly string[];
  readonly unset?: readonly string[];
};

export async function createCommand(
  output: Output,
  name: string,
  options: CreateOptions,
): Promise<number> {
  const configs = topicConfigs(options);
  return withClient(options, async (client) => {
    const work = (async () => {
      await createTopic(client, {
        name,
        partitions: options.partitions ?? -1,
        replicationFactor: options.replicas ?? -1,
        configs,
      });
      return settledTopic(client, name, () => true);
    })();
    const topic = await output.progress(() => `creating ${name}`, work);
    const [first] = topic.partitions;
    const shape = `${topic.partitions.length} partitions, ${first?.replicas.length ?? 0} replicas`;
    output.result(topicDocument(topic), `created ${name}: ${shape}`);
    return EXIT.done;
  });
}

export async function listCommand(
  output: Output,
  options: LocateOptions & { readonly internal?: boolean },
): Promise<number> {
  return withClient(options, async (client) => {
    const topics = visibleTopics(await gather(client), options.internal ?? false);
    const rows = topics.map((topic) => [
      topic.name,
      String(topic.partitions.length),
      String(topic.partitions[0]?.replicas.length ?? 0),
      topic.topicId,
    ]);
    output.result(
      topics.map(topicDocument),
      table(['TOPIC', 'PARTITIONS', 'REPLICAS', 'ID'], rows),
    );
    return EXIT.done;
  });
}

export async function describeCommand(
  output: Output,
  name: string,
  options: LocateOptions,
): Promise<number> {
  return withClient(options, async (client) => {
    const topic = await mustFind(client, name);
    output.result(topicDocument(topic), describeText(topic));
    return EXIT.done;
  });
}

export async function alterCommand(
  output: Output,
  name: string,
  options: AlterOptions,
): Promise<number> {
  const set = topicConfigs(options);
  const unset = options.unset ?? [];
  const { partitions } = options;
  const hasConfigs = Object.keys(set).length + unset.length > 0;
  if (!hasConfigs && partitions === undefined) {
    throw usage('topic alter: nothing to change; give -c KEY=VALUE, --unset KEY or -p N');
  }
  return withClient(options, async (client) => {
    await mustFind(client, name);
    if (hasConfigs) await alterConfigs(client, name, set, unset);
    if (partitions !== undefined) await createPartitions(client, name, partitions);
    const topic = await settledTopic(client, name, (now) => {
      const hasAll = partitions === undefined || now.partitions.length >= partitions;
      return (
        hasAll &&
        Object.entries(set).every(([key, value]) => now.configs[key] === value) &&
        unset.every((key) => !(key in now.configs))
      );
    });
    output.result(topicDocument(topic), describeText(topic));
    return EXIT.done;
  });
}

export async function deleteCommand(
  output: Output,
  name: string,
  options: LocateOptions,
): Promise<number> {
  return withClient(options, async (client) => {
    const topic = await mustFind(client, name);
    await deleteTopic(client, name);
    output.result(topicDocument(topic), `deleted ${name}`);
    return EXIT.done;
  });
}

/**
 * Kafka's tools take topic configs with `--config`, which here names a cluster.yml. That mistake is
 * rejected so that the config is not silently ignored.
 */
function topicConfigs({ config, topicConfig }: CreateOptions): Record<string, string> {
  return canonicalTopicConfigs(configPairs(topicConfig, config));
}

async function gather(client: KafkaClient, wanted?: string): Promise<readonly TopicStatus[]> {
  await client.refresh([]);
  try {
    return (await statusByAddress([...client.brokers.values()])).topics;
  } catch (error) {
    const isDenied = error instanceof KafkaError && error.code === 'CLUSTER_AUTHORIZATION_FAILED';
    if (isDenied) return permittedTopics(client, wanted);
    throw error;
  }
}

async function mustFind(client: KafkaClient, name: string): Promise<TopicStatus> {
  const found = (await gather(client, name)).find((topic) => topic.name === name);
  if (found === undefined) throw new LograftError('NOT_FOUND', `there is no topic ${name}`);
  return found;
}

/**
 * Waits until the topic satisfies `isExpected` and every partition has a leader with known offsets.
 * On timeout, returns the topic as it is.
 */
export async function settledTopic(
  client: KafkaClient,
  name: string,
  isExpected: (topic: TopicStatus) => boolean,
): Promise<TopicStatus> {
  const deadline = performance.now() + SETTLE_MS;
  for (;;) {
    const topic = (await gather(client, name)).find((t) => t.name === name);
    const isSettled =
      topic !== undefined &&
      isExpected(topic) &&
      topic.partitions.every((p) => p.leader !== -1 && p.highWatermark >= 0);
    if (isSettled) return topic;
    if (performance.now() > deadline) return topic ?? mustFind(client, name);
    await sleep(SETTLE_POLL_MS);
  }
}

function describeText(topic: TopicStatus): string {
  const configs = Object.entries(topic.configs).map(([key, value]) => `${key}=${value}`);
  const head = `${topic.name}, id ${topic.topicId}`;
  const settings = configs.length === 0 ? 'no config overrides' : printable(configs.join('  '));
  return `${head}\n${settings}\n\n${partitionTable([topic])}`;
}
