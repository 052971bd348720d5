/**
 * Creates a workload's topic and waits until it is ready. Its files are removed on close, or if
 * setup fails.
 */
import { readdirSync } from 'node:fs';
import { join } from 'node:path';
import { awaitSettled, createTopic, deleteTopic, retry } from '../peers/kafka-calls.js';
import type { Cluster, Durability, System } from '../peers/system.js';

export type Topic = {
  readonly cluster: Cluster;
  readonly name: string;
  close(): Promise<void>;
};

export type TopicOptions = {
  readonly partitions: number;
  readonly durability: Durability;
  readonly configs: Readonly<Record<string, string>>;
};

let topicCount = 0;

/** A name that no other workload of this process has. */
export function newTopicName(id: string): string {
  topicCount += 1;
  return `bench-${id.toLowerCase()}-${topicCount}`;
}

/** `makeReady` is what else has to be done before it is handed out. */
export async function openTopic(
  system: System,
  id: string,
  { partitions, durability, configs }: TopicOptions,
  makeReady: (topic: Topic) => Promise<unknown> = () => Promise.resolve(),
): Promise<Topic> {
  const cluster = await system.cluster();
  const name = newTopicName(id);
  const all = { ...configs, ...system.peer.topicConfigs(durability) };
  const close = () => removeTopic(cluster, name);
  const topic = { cluster, name, close };
  try {
    await createTopic(cluster.bootstrap, name, partitions, all);
    await awaitSettled(cluster.bootstrap, name);
    await makeReady(topic);
  } catch (error) {
    await close().catch(() => undefined);
    throw error;
  }
  return topic;
}

/** Waits until the files are gone, too: deleting them is work that the next run must not see. */
async function removeTopic({ bootstrap, directory }: Cluster, name: string): Promise<void> {
  await deleteTopic(bootstrap, name);
  await retry(`the end of ${name}`, () => {
    const left = foldersOf(directory, name);
    if (left.length === 0) return Promise.resolve();
    return Promise.reject(new Error(`${left.length} folders are left: ${left[0]}`));
  });
}

/** Of its partitions, on every node: each system names them topic-partition. */
export function foldersOf(directory: string, topic: string): string[] {
  const nodes = readdirSync(directory, { withFileTypes: true }).filter((it) => it.isDirectory());
  return nodes.flatMap(({ name: node }) =>
    readdirSync(join(directory, node))
      .filter((name) => name.startsWith(`${topic}-`))
      .map((name) => join(directory, node, name)),
  );
}

/** Segments, on every node. */
export function logFilesOf({ cluster, name }: Topic): string[] {
  return foldersOf(cluster.directory, name).flatMap((folder) =>
    readdirSync(folder)
      .filter((file) => file.endsWith('.log'))
      .map((file) => join(folder, file)),
  );
}
