/** Implements the `TestCluster` API: node lifecycle, fault injection and argument checks. */
import { setImmediate as nextTurn } from 'node:timers/promises';
import { LograftError } from '../base/errors.js';
import { Prng } from '../base/prng.js';
import { LOG_LEVELS } from '../base/log-levels.js';
import type { NodeId } from '../base/units.js';
import type { BrokerConfig, ClusterConfig, NodeConfig } from '../config/config.js';
import { defaultListeners, LISTENER_PROTOCOLS } from '../config/listeners.js';
import type { ListenerSpec } from '../config/resolve-listeners.js';
import { NO_SECURITY, type SecurityConfig } from '../config/security-config.js';
import { type Logger, silentLogger } from '../observability/logger.js';
import { ClusterClock } from './cluster-clock.js';
import { completeOptions } from './cluster-options.js';
import type { ClusterSecurity } from './cluster-security.js';
import { type ChosenSettings, settingsFor } from './cluster-settings.js';
import { PeerWires } from './peer-wires.js';
import type { ClusterOptions, LogLine } from './public-types.js';
import { TestNode } from './test-node.js';

const HOST = '127.0.0.1';
/** How far the clock advances between checks of a condition. */
const POLL_MS = 50;
const SETTLE_MS_MAX = 60_000;
const UNLIMITED_BYTES = Number.MAX_SAFE_INTEGER / 2;
const DEFAULT_LISTENERS = LISTENER_PROTOCOLS.map(
  (name): ListenerSpec => ({ name, protocol: name, tls: false, clientAuth: 'none', sasl: [] }),
);

export class Cluster {
  readonly clock: { now(): number; advance(ms: number): Promise<void> };
  readonly #clock: ClusterClock;
  readonly #wires = new PeerWires((run) => this.#clock.soon(run));
  readonly #random = new Prng(1);
  readonly #nodes: TestNode[] = [];
  readonly #chosen: ChosenSettings;
  readonly #racks: readonly string[];
  readonly #listeners: readonly ListenerSpec[];
  readonly #security: SecurityConfig;
  #isClosed = false;

  private constructor(chosen: ChosenSettings, racks: readonly string[], secured: ClusterSecurity) {
    this.#listeners = secured.listeners ?? DEFAULT_LISTENERS;
    this.#security = secured.security;
    this.#racks = racks;
    this.#chosen = chosen;
    this.#clock = new ClusterClock(chosen.settings['raft.election.timeout.ms']);
    this.clock = {
      now: () => this.#clock.wallMs(),
      advance: async (ms) => {
        if (!Number.isSafeInteger(ms) || ms < 0) {
          throw invalid(`cannot advance the clock by ${ms} ms`, 'give a whole number, 0 or more');
        }
        await this.#clock.advance(ms);
      },
    };
  }

  static async start(options: ClusterOptions): Promise<Cluster> {
    const { nodes, port, settings, onLog, racks, sections } = completeOptions(options);
    // Loaded on demand, so that other clusters start without the schema validator.
    const secured =
      Object.keys(sections).length === 0
        ? { listeners: null, security: NO_SECURITY }
        : (await import('./cluster-security.js')).securityFor(sections);
    const cluster = new Cluster(settingsFor(nodes, settings), racks, secured);
    try {
      for (let i = 0; i < nodes; i++) cluster.#add(i + 1, port === 0 ? 0 : port + i, onLog);
      await Promise.all(cluster.#nodes.map((node) => node.start(cluster.#configOf(node))));
      await cluster.settle();
    } catch (error) {
      await cluster.close();
      throw error;
    }
    return cluster;
  }

  get nodeIds(): readonly number[] {
    return this.#nodes.map(({ nodeId }) => nodeId);
  }

  get brokers(): string[] {
    return this.brokersOf(this.#kafkaListener().name);
  }

  get urls(): string[] {
    const http = this.#listeners.find(({ protocol }) => protocol === 'http');
    if (http === undefined) return [];
    return this.brokersOf(http.name).map(
      (address) => `${http.tls ? 'https' : 'http'}://${address}`,
    );
  }

  brokersOf(listener: string): string[] {
    const names = this.#listeners.map(({ name }) => name);
    const index = names.indexOf(listener);
    if (index >= 0) return this.#nodes.map(({ ports }) => `${HOST}:${ports[index]}`);
    const hint = `the listeners are ${names.join(', ')}`;
    throw new LograftError('NOT_FOUND', `there is no listener ${listener}`, hint);
  }

  leaderOf(topic: string, partition: number): number | null {
    const running = this.#running();
    const known = running.flatMap(({ broker }) => broker?.known ?? []);
    const topics = known.flatMap(({ image }) => [...image.topics.values()]);
    const found = topics.find(({ name, partitions }) => name === topic && partitions[partition]);
    if (found === undefined) {
      if (known.length === 0) return null;
      const names = [...new Set(topics.map(({ name }) => name))].join(', ');
      const hint = names === '' ? 'there are no topics yet' : `the topics are ${names}`;
      throw new LograftError('NOT_FOUND', `there is no partition ${partition} of ${topic}`, hint);
    }
    // A partitioned or slow node may report a stale leader.
    const [newest] = known
      .flatMap(({ leaders }) => leaders.get(found.topicId, partition) ?? [])
      .sort((a, b) => b.leaderEpoch - a.leaderEpoch || b.version - a.version);
    return running.find(({ nodeId }) => nodeId === newest?.leaderId)?.nodeId ?? null;
  }

  kill(nodeId: number | null): void {
    this.#runningNode(nodeId).kill();
  }

  async stop(nodeId: number | null): Promise<void> {
    await this.#runningNode(nodeId).stop();
  }

  async start(nodeId: number | null): Promise<void> {
    const node = this.#node(nodeId);
    if (node.isUp) {
      throw new LograftError(
        'ALREADY_RUNNING',
        `node ${nodeId} is already running`,
        'kill or stop it first',
      );
    }
    await node.start(this.#configOf(node));
  }

  cut(nodeId: number | null, otherId?: number | null): void {
    const node = this.#node(nodeId);
    const others = otherId === undefined ? this.#nodes : [this.#node(otherId)];
    if (otherId === nodeId) {
      throw invalid(`node ${nodeId} cannot be cut off from itself`, 'name another node, or none');
    }
    for (const other of others) if (other !== node) this.#wires.cut(node.nodeId, other.nodeId);
  }

  slowDisk(nodeId: number | null, syncMs: number): void {
    if (!(syncMs >= 0)) throw invalid(`syncMs is ${syncMs}`, 'give milliseconds, 0 or more');
    this.#node(nodeId).syncMs = syncMs;
  }

  /** `freeBytes` is not part of the public API. */
  fillDisk(nodeId: number | null, freeBytes?: number): void {
    this.#node(nodeId).freeBytes = freeBytes ?? this.#chosen.settings['log.free.bytes.min'] / 2;
  }

  /** Not part of the public API. */
  diskOf(nodeId: number): TestNode['disk'] {
    return this.#node(nodeId).disk;
  }

  heal(): void {
    this.#wires.heal();
    for (const node of this.#nodes) {
      node.syncMs = 0;
      node.freeBytes = UNLIMITED_BYTES;
    }
  }

  async settle(): Promise<void> {
    await this.#until(
      () => this.#unsettled() === null,
      () => this.#unsettled() as string,
    );
    this.#throwIfCrashed();
  }

  async close(): Promise<void> {
    this.#isClosed = true;
    for (const node of this.#nodes) node.close();
    this.#clock.close();
    // Handles finish closing in a later event loop iteration.
    await nextTurn();
    await nextTurn();
  }

  #add(nodeId: NodeId, port: number, onLog: ClusterOptions['onLog']): void {
    const { settings, setNames } = this.#chosen;
    const levelMin = setNames.has('log.level') ? LOG_LEVELS.indexOf(settings['log.level']) : 0;
    const log = (line: LogLine): void => {
      try {
        if (LOG_LEVELS.indexOf(line.level) >= levelMin) onLog?.(line);
      } catch (error) {
        // The user's own error, such as a failed assertion, must not unwind through the node.
        queueMicrotask(() => {
          throw error;
        });
      }
    };
    const node = new TestNode({
      nodeId,
      host: HOST,
      ports: this.#listeners.map((each) => (each === this.#kafkaListener() ? port : 0)),
      clock: this.#clock,
      wires: this.#wires,
      random: this.#random,
      logger: (fields) => (onLog === undefined ? silentLogger : loggerOf(nodeId, fields, log)),
    });
    this.#nodes.push(node);
  }

  #configOf(node: TestNode): BrokerConfig {
    const nodes = this.#nodes.map((each) => this.#nodeConfig(each));
    const { settings, setNames } = this.#chosen;
    const cluster: ClusterConfig = {
      clusterName: null,
      configFile: '',
      dataDir: '/',
      nodes,
      voters: this.#nodes.map(({ nodeId }) => nodeId),
      security: this.#security,
      settings,
      setNames,
    };
    const { nodeId, directory: nodeDir } = node;
    return { nodeId, node: this.#nodeConfig(node), nodeDir, cluster };
  }

  #nodeConfig(node: TestNode): NodeConfig {
    const port = node.ports[this.#listeners.indexOf(this.#kafkaListener())] as number;
    const listeners = this.#listeners.map((spec, index) => {
      const address = { host: HOST, port: node.ports[index] as number };
      return { ...spec, address, advertised: address };
    });
    return { ...nodeConfig({ nodeId: node.nodeId, port }, this.#racks), listeners };
  }

  /** The options are refused without one. */
  #kafkaListener(): ListenerSpec {
    return this.#listeners.find(({ protocol }) => protocol === 'kafka') as ListenerSpec;
  }

  #node(nodeId: number | null): TestNode {
    if (this.#isClosed) throw new LograftError('CLOSED', 'this cluster is closed');
    if (nodeId === null) {
      const message = 'the node id is null: leaderOf() returns null while there is no leader';
      throw new LograftError('NOT_FOUND', message, 'await settle() first');
    }
    const node = this.#nodes.find((other) => other.nodeId === nodeId);
    if (node !== undefined) return node;
    const ids = this.nodeIds.join(', ');
    throw new LograftError('NOT_FOUND', `there is no node ${nodeId}`, `the nodes are ${ids}`);
  }

  #runningNode(nodeId: number | null): TestNode {
    const node = this.#node(nodeId);
    if (node.isUp) return node;
    throw new LograftError('NOT_RUNNING', `node ${nodeId} is down`, `start(${nodeId}) starts it`);
  }

  #running(): TestNode[] {
    return this.#nodes.filter(({ isUp }) => isUp);
  }

  async #until(isDone: () => boolean, why: () => string): Promise<void> {
    for (let waitedMs = 0; !isDone(); waitedMs += POLL_MS) {
      if (this.#isClosed) throw new LograftError('CLOSED', 'this cluster was closed meanwhile');
      this.#throwIfCrashed();
      if (waitedMs >= SETTLE_MS_MAX) {
        const hint = 'a majority of its nodes must run and reach each other: start() and heal()';
        throw new LograftError('TIMED_OUT', why(), hint);
      }
      await this.#clock.advance(POLL_MS);
    }
  }

  #throwIfCrashed(): void {
    for (const { nodeId, crash } of this.#nodes) {
      if (crash === null) continue;
      const message = `node ${nodeId} crashed: ${crash.message}`;
      throw new LograftError('NOT_RUNNING', message, `start(${nodeId}) starts it`, {
        cause: crash,
      });
    }
  }

  /** Why the cluster has not settled; null if it has. */
  #unsettled(): string | null {
    const running = this.#running();
    for (const { nodeId, broker } of running) {
      const known = broker?.known ?? null;
      if (broker?.isReady !== true || known === null) return `node ${nodeId} is not ready`;
      for (const { name, topicId, partitions } of known.image.topics.values()) {
        for (const { partition } of partitions) {
          const leaderId = known.leaders.leaderOf(topicId, partition);
          if (running.some((node) => node.nodeId === leaderId)) continue;
          return `node ${nodeId} knows of no leader for partition ${partition} of ${name}`;
        }
      }
    }
    return null;
  }
}

/** A peer's port is its node id. Only the Kafka listener has a port. */
export function nodeConfig(
  { nodeId, port }: { readonly nodeId: NodeId; readonly port: number },
  racks: readonly string[],
): NodeConfig {
  const node = {
    id: nodeId,
    host: HOST,
    kafkaPort: port,
    peerPort: nodeId,
    httpPort: 0,
    advertisedHost: HOST,
    advertisedPort: port,
    rack: racks[nodeId - 1] ?? null,
  };
  return { ...node, listeners: defaultListeners(node) };
}

function loggerOf(node: NodeId, common: object, onLog: (line: LogLine) => void): Logger {
  const at =
    (level: LogLine['level']) =>
    (fields: object, message: string): void =>
      onLog({ ...common, ...fields, node, level, message });
  return {
    debug: at('debug'),
    info: at('info'),
    warn: at('warn'),
    error: at('error'),
    child: (fields) => loggerOf(node, { ...common, ...fields }, onLog),
  };
}

function invalid(message: string, hint: string): LograftError {
  return new LograftError('CONFIG_INVALID', message, hint);
}
