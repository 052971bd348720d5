/**
 * Runs a local cluster: claims the data directory, starts the nodes, waits until they accept
 * writes, and stops them. Every process is recorded in cluster.json before readiness is reported,
 * and a failed start leaves nothing running.
 */
import { setTimeout as sleep } from 'node:timers/promises';
import { LograftError } from '../../base/errors.js';
import type { NodeId } from '../../base/units.js';
import { writeResolvedConfig } from '../../config/node-config.js';
import { identify, type ProcessId } from '../../broker/node/processes.js';
import {
  type ClusterState,
  isSupervised,
  liveNodes,
  readCluster,
  updateCluster,
  withNode,
  withoutProcesses,
} from './cluster-file.js';
import { type LaunchPlan, plannedNodes } from './launch.js';
import { checkPorts } from './ports.js';
import { type SpawnedNode, spawnNode } from './spawn.js';
import { pollIntervalMs, requestProgress } from './status-channel.js';
import { stopCluster } from './stop-cluster.js';

/** Startup fails after this long without opening another replica. */
const READY_TIMEOUT_MS = 60_000;
const STATUS_TIMEOUT_MS = 10_000;

export class Supervisor {
  readonly dataDir: string;
  readonly #plan: LaunchPlan;
  readonly #isDetached: boolean;
  readonly #spawned: SpawnedNode[] = [];
  #isStopping = false;
  /** Replicas that starting nodes have opened so far. */
  readonly #opened = new Map<NodeId, number>();
  /** Called when a node exits, except during {@link stop}. */
  onNodeExit: (id: NodeId, how: string) => void = () => undefined;

  constructor(plan: LaunchPlan, isDetached: boolean) {
    this.dataDir = plan.dataDir;
    this.#plan = plan;
    this.#isDetached = isDetached;
  }

  get isStopping(): boolean {
    return this.#isStopping;
  }

  /** Startup progress: the replicas that all nodes have opened so far. */
  get openedReplicas(): number {
    return [...this.#opened.values()].reduce((sum, count) => sum + count, 0);
  }

  /**
   * Starts every node and waits until all accept writes. Throws ALREADY_RUNNING, ADDRESS_IN_USE,
   * TIMED_OUT, or STORAGE_FAILED with the node's error message.
   */
  async start(): Promise<void> {
    const before = readCluster(this.dataDir);
    if (before !== null) refuseRunning(this.dataDir, before);
    await checkPorts(this.#plan.config.nodes);
    await this.#claim();
    try {
      await this.#spawnAll();
      await this.#waitUntilReady();
    } catch (error) {
      await this.stop();
      throw error;
    }
  }

  /** Stops all nodes of the directory, including those started by `lograft start`. */
  async stop(graceMs?: number): Promise<void> {
    this.#isStopping = true;
    const spawned = this.#spawned.map((node) => node.process);
    await stopCluster(this.dataDir, spawned, graceMs);
    await updateCluster(this.dataDir, (before) => withoutProcesses(before as ClusterState));
  }

  /** Lets this process exit while the nodes keep running. */
  release(): void {
    for (const node of this.#spawned) node.child.unref();
  }

  /** Records this process as the owner in cluster.json, unless the cluster is running. */
  async #claim(): Promise<void> {
    const { launch, config } = this.#plan;
    await updateCluster(this.dataDir, (before) => {
      if (before !== null) refuseRunning(this.dataDir, before);
      const supervisor = identify(process.pid);
      writeResolvedConfig(config);
      return { launch, supervisor, nodes: plannedNodes(config), load: before?.load };
    });
  }

  async #spawnAll(): Promise<void> {
    const supervisor = this.#isDetached ? null : (identify(process.pid) as ProcessId);
    for (const node of this.#plan.config.nodes) {
      const spawned = spawnNode(this.dataDir, node.id, supervisor);
      this.#spawned.push(spawned);
      spawned.child.on('exit', (code, name) => this.#onExit(spawned, code, name));
    }
    await updateCluster(this.dataDir, (before) => {
      const claimed = { ...(before as ClusterState), supervisor };
      return this.#spawned.reduce((s, n) => withNode(s, n.id, { process: n.process }), claimed);
    });
  }

  async #waitUntilReady(): Promise<void> {
    await Promise.all(this.#spawned.map((node) => this.#waitForNode(node)));
  }

  async #waitForNode(node: SpawnedNode): Promise<void> {
    let lastState = 'it is not listening';
    let deadline = performance.now() + READY_TIMEOUT_MS;
    while (performance.now() < deadline) {
      const askedMs = performance.now();
      let opened = 0;
      if (this.#isStopping) return;
      if (node.child.exitCode !== null || node.child.signalCode !== null) {
        throw new LograftError('STORAGE_FAILED', `node ${node.id} exited: ${node.exitReason()}`);
      }
      try {
        const progress = await requestProgress(node.child, STATUS_TIMEOUT_MS);
        // An unadmitted node waits for `node replace`; the cluster works without it.
        if (progress.isReady || progress.state === 'stranger') return;
        lastState = `it is ${progress.state}`;
        opened = progress.openReplicas;
        if (opened > (this.#opened.get(node.id) ?? 0)) deadline = askedMs + READY_TIMEOUT_MS;
        this.#opened.set(node.id, opened);
      } catch (error) {
        lastState = (error as Error).message;
      }
      await sleep(pollIntervalMs(opened));
    }
    throw new LograftError(
      'TIMED_OUT',
      `node ${node.id} made no progress for ${READY_TIMEOUT_MS / 1000} s: ${lastState}`,
    );
  }

  #onExit(node: SpawnedNode, code: number | null, name: NodeJS.Signals | null): void {
    if (this.#isStopping) return;
    const hasFailed = code !== null && code !== 0;
    this.onNodeExit(node.id, hasFailed ? `code ${code}: ${node.exitReason()}` : (name ?? 'done'));
    if (!hasFailed) return;
    updateCluster(this.dataDir, (before) => {
      const state = before as ClusterState;
      const noted = state.nodes.find((n) => n.id === node.id)?.process;
      // Another command may have restarted the node.
      return noted?.pid === node.process.pid ? withNode(state, node.id, { hasFailed }) : state;
    }).catch((error: Error) => this.onNodeExit(node.id, error.message));
  }
}

function refuseRunning(dataDir: string, state: ClusterState): void {
  const living = liveNodes(state).map((node) => node.id);
  if (!isSupervised(state) && living.length === 0) return;
  const what = living.length > 0 ? `nodes ${living.join(', ')}` : 'its supervisor';
  throw new LograftError(
    'ALREADY_RUNNING',
    `the cluster in ${dataDir} is already running (${what})`,
    'stop it with `lograft down`, or start a missing node with `lograft start`',
  );
}
