/**
 * A cluster of real processes, driven through the command line as a user would. Its promise: what a
 * test starts here is gone when the test's process is, however that ends.
 */
import { readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import type { ProcessId } from '#src/broker/node/processes.js';
import { signal as signalProcess, stateOf } from '#src/broker/node/processes.js';
import { readCluster } from '#src/cli/cluster/cluster-file.js';
import { clusterStatus, topicDocument } from '#src/cli/cluster/cluster-status.js';
import { createTopic } from '#src/client/admin.js';
import { keyValues } from '#src/cli/options.js';
import { visibleTopics } from '#src/cli/commands/status.js';
import { settledTopic } from '#src/cli/commands/topic.js';
import { withClient } from '#src/cli/with-client.js';
import { packagedConfigFile } from '#src/config/defaults.js';
import type { Address } from '#src/config/listeners.js';
import { brokerConfig, readResolvedConfig, resolvedConfigFile } from '#src/config/node-config.js';
import { stringify } from 'yaml';
import type { ClusterLaunch } from './cluster-launch.js';
import { type CommandOptions, type CommandResult, runCommand, signalQuietly } from './command.js';
import { exitOnSignal } from './exit-on-signal.js';
import { freeBasePort } from './ports.js';
import { tempDir } from './temp-dir.js';
import { waitFor } from './wait-for.js';

export const LOGRAFT = fileURLToPath(new URL('../../bundle/main.js', import.meta.url));

export type PartitionStatus = {
  readonly partition: number;
  readonly leader: number;
  readonly leaderEpoch: number;
  readonly replicas: readonly number[];
  readonly inSync: readonly number[];
  readonly logStartOffset: number;
  readonly highWatermark: number;
  readonly logEndOffset: number;
};

export type TopicStatus = {
  readonly name: string;
  readonly topicId: string;
  readonly partitions: readonly PartitionStatus[];
};

export type ClusterStatus = {
  readonly clusterId: string;
  readonly controllerId: number;
  readonly nodes: readonly {
    readonly id: number;
    readonly pid: number | null;
    readonly state: string;
    readonly kafka: string;
    readonly rssBytes: number;
  }[];
  readonly topics: readonly TopicStatus[];
};

export type ClusterOptions = {
  readonly nodes?: number;
  /** `k=v` in Kafka's own names. */
  readonly settings?: readonly string[];
  /** Sections to add to the packaged cluster.yml, such as `listeners`. Ports are derived. */
  readonly config?: object;
  /** Added to the environment of every command. */
  readonly env?: NodeJS.ProcessEnv;
  /** Starts the nodes as it says instead of by `lograft up`; it also says how many there are. */
  readonly launch?: ClusterLaunch;
  /** Runs the commands of another copy than this checkout's. */
  readonly command?: typeof lograft;
};

const UP_TIMEOUT_MS = 60_000;
const KILLED_MS = 2_000;

/** Runs one command of lograft to its end. */
export function lograft(args: readonly string[], options?: CommandOptions): Promise<CommandResult> {
  return runCommand(process.execPath, [LOGRAFT, ...args], options);
}

export class TestCluster {
  readonly dataDir: string;
  readonly basePort: number;
  readonly nodeIds: readonly number[];
  readonly bootstrap: readonly string[];
  /** Null for a cluster that `lograft up` starts. */
  readonly launch: ClusterLaunch | null;
  readonly #settings: readonly string[];
  readonly #upArgs: readonly string[];
  readonly #command: typeof lograft;
  readonly #env: NodeJS.ProcessEnv | undefined;
  #isClaimed = false;

  private constructor(dataDir: string, basePort: number, options: ClusterOptions) {
    const { launch = null } = options;
    const count = launch?.nodeIds.length ?? options.nodes ?? 3;
    this.dataDir = dataDir;
    this.basePort = basePort;
    this.launch = launch;
    this.nodeIds = Array.from({ length: count }, (_, i) => i + 1);
    this.bootstrap = this.nodeIds.map(
      (id) => `${launch?.node(id).host ?? '127.0.0.1'}:${basePort + id - 1}`,
    );
    this.#settings = options.settings ?? [];
    this.#command = options.command ?? lograft;
    this.#env = options.env;
    this.#upArgs = [
      ...['up', '--detach', '--nodes', String(count), '--base-port', String(basePort)],
      ...(options.settings ?? []).flatMap((setting) => ['--set', setting]),
      ...(options.config === undefined ? [] : ['--config', writeConfig(dataDir, options.config)]),
    ];
    exitOnSignal();
    // Before the folder goes, which says whom to kill.
    process.prependOnceListener('exit', () => this.#killAll());
  }

  /** Starts a new cluster in a folder of its own and waits until it takes records. */
  static async start(options: ClusterOptions = {}): Promise<TestCluster> {
    const basePort = options.launch?.basePort ?? (await freeBasePort(options.nodes ?? 3));
    const dataDir = options.launch?.dataDir ?? tempDir('cluster');
    const cluster = new TestCluster(dataDir, basePort, options);
    await cluster.up();
    return cluster;
  }

  /** Starts the cluster on its folder, again after {@link down}. */
  async up(): Promise<void> {
    if (this.launch === null) {
      await this.mustRun(this.#upArgs, { timeoutMs: UP_TIMEOUT_MS });
      return;
    }
    if (!this.#isClaimed) await this.launch.claim(this.#settings);
    this.#isClaimed = true;
    await Promise.all(this.nodeIds.map((id) => this.startNode(id)));
  }

  async down(): Promise<void> {
    await this.mustRun(['down']);
  }

  /** Kills the nodes. As the last step of a file, it saves the second that `down` takes. */
  async kill(nodeIds: readonly number[] = [...this.#processes().keys()]): Promise<void> {
    const processes = nodeIds.map((id) => this.process(id));
    for (const id of processes) signalProcess(id, 'SIGKILL');
    await waitFor('the nodes to exit', () => processes.every((id) => stateOf(id) === 'gone'));
  }

  run(args: readonly string[], options?: CommandOptions): Promise<CommandResult> {
    const env = this.#env && { env: { ...process.env, ...this.#env } };
    return this.#command([...args, '--data', this.dataDir], { ...env, ...options });
  }

  /** Where a node's listener is bound. */
  address(listener: string, nodeId = 1): Address {
    const file = this.launch?.configFile(nodeId) ?? resolvedConfigFile(this.dataDir);
    const { node } = brokerConfig(readResolvedConfig(file), nodeId);
    const found = node.listeners.find(({ name }) => name === listener);
    if (found === undefined) throw new Error(`node ${nodeId} has no listener ${listener}`);
    return found.address;
  }

  /** The values of a topic, one a line, as `lograft consume` prints them. */
  async consumed(topic: string): Promise<string[]> {
    const { stdout } = await this.mustRun(['consume', topic, '-o', 'beginning', '-e']);
    return stdout.split('\n').slice(0, -1);
  }

  async mustRun(args: readonly string[], options?: CommandOptions): Promise<CommandResult> {
    const result = await this.run(args, options);
    if (result.status === 0) return result;
    const how = result.isTimedOut ? 'timed out' : `ended with ${result.signal ?? result.status}`;
    const said = `${result.stderr}${result.stdout}${this.lastLogLines()}`;
    throw new Error(`lograft ${args.join(' ')} ${how}\n${said}`);
  }

  /** Runs a command with `--format json` and returns its one document. */
  async json<T>(args: readonly string[]): Promise<T> {
    const { stdout } = await this.mustRun([...args, '--format', 'json']);
    return JSON.parse(stdout) as T;
  }

  /** What `lograft status` prints, without a process for each look: tests look very often. */
  async status(): Promise<ClusterStatus> {
    const state = readCluster(this.dataDir);
    if (this.#command !== lograft || this.#env || state === null) return this.json(['status']);
    const { clusterId, topics, ...rest } = await clusterStatus(this.dataDir, state);
    return {
      ...rest,
      clusterId: clusterId ?? '',
      topics: visibleTopics(topics, false).map(topicDocument),
    };
  }

  /** As `lograft topic create` does it, without a process for each topic. */
  async createTopic(
    name: string,
    partitions: number,
    configs: readonly string[] = [],
  ): Promise<void> {
    const replicationFactor = Math.min(3, this.nodeIds.length);
    const topic = { name, partitions, replicationFactor, configs: keyValues('-c', configs) };
    await withClient({ data: this.dataDir }, async (client) => {
      await createTopic(client, topic);
      await settledTopic(client, name, () => true);
    });
  }

  async topic(name: string): Promise<TopicStatus> {
    const topic = (await this.status()).topics.find((found) => found.name === name);
    if (topic === undefined) throw new Error(`status does not list topic ${name}`);
    return topic;
  }

  async leaderOf(topic: string, partition: number): Promise<number> {
    const found = (await this.topic(topic)).partitions.find((p) => p.partition === partition);
    return found?.leader ?? -1;
  }

  /** The process of a node as DIR/cluster.json notes it. */
  pid(nodeId: number): number {
    return this.process(nodeId).pid;
  }

  process(nodeId: number): ProcessId {
    const found = this.#processes().get(nodeId);
    if (found === undefined) throw new Error(`node ${nodeId} has no process`);
    return found;
  }

  /** Sends a signal without a command in between, so that several nodes are hit at once. */
  signal(nodeId: number, signal: 'SIGKILL' | 'SIGTERM' | 'SIGSTOP' | 'SIGCONT'): boolean {
    return signalQuietly(this.pid(nodeId), signal);
  }

  async startNode(nodeId: number, ...flags: readonly string[]): Promise<void> {
    if (this.launch !== null) return this.launch.start(nodeId, LOGRAFT);
    await this.mustRun(['start', String(nodeId), ...flags], { timeoutMs: UP_TIMEOUT_MS });
  }

  /** Kills the nodes with SIGKILL, all at once, and starts them again. */
  async crashAndRestart(nodeIds: readonly number[]): Promise<void> {
    await this.kill(nodeIds);
    await Promise.all(nodeIds.map((id) => this.startNode(id)));
  }

  #processes(): Map<number, ProcessId> {
    const file = readFileSync(join(this.dataDir, 'cluster.json'), 'utf8');
    const { nodes } = JSON.parse(file) as {
      nodes: { id: number; pid: number | null; startTime: string }[];
    };
    return new Map(
      nodes.flatMap(({ id, pid, startTime }) =>
        pid === null ? [] : [[id, { pid, startTime }] as const],
      ),
    );
  }

  /** Runs while this process exits, so it waits without turning the event loop. */
  #killAll(): void {
    try {
      const nodes = [...this.#processes().values()];
      for (const id of nodes) signalProcess(id, 'SIGKILL');
      const endMs = performance.now() + KILLED_MS;
      const ticks = new Int32Array(new SharedArrayBuffer(4));
      while (nodes.some((id) => stateOf(id) !== 'gone') && performance.now() < endMs) {
        Atomics.wait(ticks, 0, 0, 5);
      }
    } catch (error) {
      // Never started, or its folder went first: then nothing of it runs.
      if ((error as NodeJS.ErrnoException).code !== 'ENOENT') throw error;
    }
  }

  /** What the nodes wrote last, for a failure message. */
  lastLogLines(): string {
    return this.nodeIds
      .map((id) => {
        const tail = readTail(join(this.dataDir, `node-${id}/lograft.log`));
        return tail === '' ? '' : `\n--- node ${id}\n${tail}`;
      })
      .join('');
  }
}

function writeConfig(directory: string, sections: object): string {
  const path = join(directory, 'cluster.yml');
  writeFileSync(path, readFileSync(packagedConfigFile(), 'utf8') + stringify(sections));
  return path;
}

function readTail(path: string): string {
  try {
    return readFileSync(path, 'utf8').split('\n').slice(-12).join('\n');
  } catch {
    return '';
  }
}
