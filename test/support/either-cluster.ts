/**
 * One interface to both kinds of cluster, so that the same test bodies check both. `NAME.test.ts`
 * has the bodies and runs them on lograft/testing. `NAME.integration.ts` passes that file to
 * {@link runOnProcesses}.
 */
import { test } from 'uvu';
import { stateOf } from '#src/broker/node/processes.js';
import { settledTopic } from '#src/cli/commands/topic.js';
import { keyValues } from '#src/cli/options.js';
import { withClient } from '#src/cli/with-client.js';
import { createTopic } from '#src/client/admin.js';
import { metadataApi } from '#src/protocol/kafka/messages/metadata.js';
import { type ClusterOptions, startCluster } from '#src/testing/start-cluster.js';
import { lograft, TestCluster } from './cluster.js';
import type { CommandOptions, CommandResult } from './command.js';
import { parseAddress } from './kafka-client.js';
import { withConnection } from './security-admin.js';
import { sleep, waitFor } from './wait-for.js';

type Options = {
  readonly nodes?: number;
  /** `name=value`. */
  readonly settings?: readonly string[];
  /** Sections of cluster.yml, such as `listeners`. */
  readonly config?: object;
};

/** What differs between the kinds. */
type Nodes = {
  readonly ids: readonly number[];
  readonly processes: TestCluster | null;
  addresses(listener: string): string[];
  run(args: readonly string[], options?: CommandOptions): Promise<CommandResult>;
  kill(nodeId: number): Promise<void>;
  stop(nodeId: number): Promise<void>;
  start(nodeId: number): Promise<void>;
  settle(): Promise<void>;
  now(): number;
  advance(ms: number): Promise<void>;
  close(): Promise<void>;
};

let isOnProcesses = false;

export async function runOnProcesses(loadTests: () => Promise<unknown>): Promise<void> {
  isOnProcesses = true;
  await loadTests();
}

/** For a test that measures a process, reads its files, or waits long in real time. */
export function processTest(name: string, body: () => Promise<void>): void {
  if (isOnProcesses) test(name, body);
}

export function hasProcesses(): boolean {
  return isOnProcesses;
}

export function inProcessTest(name: string, body: () => Promise<void>): void {
  if (!isOnProcesses) test(name, body);
}

export class EitherCluster {
  readonly nodeIds: readonly number[];
  readonly brokers: string[];
  readonly urls: string[];
  readonly clock: Pick<Nodes, 'now' | 'advance'>;
  readonly #nodes: Nodes;

  private constructor(nodes: Nodes) {
    this.#nodes = nodes;
    this.nodeIds = nodes.ids;
    this.brokers = nodes.addresses('kafka');
    this.urls = nodes.addresses('http').map((address) => `http://${address}`);
    this.clock = nodes;
  }

  static async start(options: Options = {}): Promise<EitherCluster> {
    return new EitherCluster(await (isOnProcesses ? onProcesses(options) : inProcess(options)));
  }

  /** Only in a {@link processTest}. */
  get processes(): TestCluster {
    if (this.#nodes.processes === null) throw new Error('this cluster has no processes');
    return this.#nodes.processes;
  }

  brokersOf(listener: string): string[] {
    return this.#nodes.addresses(listener);
  }

  address(listener: string, nodeId = 1) {
    return parseAddress(this.brokersOf(listener)[nodeId - 1] as string);
  }

  async createTopic(name: string, partitions: number, configs: readonly string[] = []) {
    const replicationFactor = Math.min(3, this.nodeIds.length);
    const topic = { name, partitions, replicationFactor, configs: keyValues('-c', configs) };
    await withClient({ bootstrap: this.brokers.join() }, async (client) => {
      await createTopic(client, topic);
      await settledTopic(client, name, () => true);
    });
  }

  /** The leader of each partition, as one node knows it. */
  async leadersOf(name: string, nodeId = 1): Promise<number[]> {
    const { topics } = await withConnection(this.brokers[nodeId - 1] as string, (connection) =>
      connection.request(metadataApi, 6, { topics: [{ name }], allowAutoTopicCreation: false }),
    );
    const partitions = [...(topics[0]?.partitions ?? [])];
    return partitions.sort((a, b) => a.partitionIndex - b.partitionIndex).map((p) => p.leaderId);
  }

  leaderOf(topic: string, partition: number): Promise<number> {
    return waitFor(`a leader of ${topic}`, async () => {
      const leader = (await this.leadersOf(topic))[partition] ?? -1;
      return leader > 0 && leader;
    });
  }

  /** Runs a `lograft` command against this cluster. */
  run(args: readonly string[], options?: CommandOptions): Promise<CommandResult> {
    return this.#nodes.run(args, options);
  }

  async mustRun(args: readonly string[], options?: CommandOptions): Promise<CommandResult> {
    const result = await this.run(args, options);
    if (result.status === 0) return result;
    throw new Error(`lograft ${args.join(' ')} failed\n${result.stderr}${result.stdout}`);
  }

  async json<T>(args: readonly string[]): Promise<T> {
    return JSON.parse((await this.mustRun([...args, '--format', 'json'])).stdout) as T;
  }

  async consumed(topic: string): Promise<string[]> {
    const { stdout } = await this.mustRun(['consume', topic, '-o', 'beginning', '-e']);
    return stdout.split('\n').slice(0, -1);
  }

  kill(nodeId: number): Promise<void> {
    return this.#nodes.kill(nodeId);
  }

  stop(nodeId: number): Promise<void> {
    return this.#nodes.stop(nodeId);
  }

  startNode(nodeId: number): Promise<void> {
    return this.#nodes.start(nodeId);
  }

  /** Waits until every partition has a running leader. */
  settle(): Promise<void> {
    return this.#nodes.settle();
  }

  close(): Promise<void> {
    return this.#nodes.close();
  }
}

async function inProcess({ nodes = 3, settings = [], config }: Options): Promise<Nodes> {
  const options = { nodes, settings: keyValues('--set', settings), ...config };
  const cluster = await startCluster(options as ClusterOptions);
  return {
    ids: cluster.nodeIds,
    processes: null,
    addresses: (listener) => cluster.brokersOf(listener),
    run: (args, given) => lograft([...args, '--bootstrap', cluster.brokers.join()], given),
    kill: async (nodeId) => cluster.kill(nodeId),
    stop: (nodeId) => cluster.stop(nodeId),
    start: (nodeId) => cluster.start(nodeId).then(() => cluster.settle()),
    settle: () => cluster.settle(),
    ...cluster.clock,
    close: () => cluster.close(),
  };
}

async function onProcesses(options: Options): Promise<Nodes> {
  const cluster = await TestCluster.start(options);
  const isSettled = async (): Promise<boolean> => {
    const { nodes, topics } = await cluster.status();
    const running = nodes.filter(({ state }) => state === 'running').map(({ id }) => id);
    return topics.every(({ partitions }) => partitions.every((p) => running.includes(p.leader)));
  };
  return {
    ids: cluster.nodeIds,
    processes: cluster,
    addresses: (name) => cluster.nodeIds.map((id) => `127.0.0.1:${cluster.address(name, id).port}`),
    run: (args, given) => cluster.run(args, given),
    kill: (nodeId) => cluster.kill([nodeId]),
    stop: async (nodeId) => {
      const stopping = cluster.process(nodeId);
      cluster.signal(nodeId, 'SIGTERM');
      await waitFor('the node to exit', () => stateOf(stopping) === 'gone', { timeoutMs: 30_000 });
    },
    start: (nodeId) => cluster.startNode(nodeId),
    settle: async () => void (await waitFor('leaders', isSettled, { timeoutMs: 30_000 })),
    now: () => Date.now(),
    advance: (ms) => sleep(ms),
    close: () => cluster.kill(),
  };
}
