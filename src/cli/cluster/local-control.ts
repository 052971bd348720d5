/**
 * Lets a node of `lograft up` kill, pause, resume and start nodes for the HTTP API. Processes come
 * from cluster.json and are recorded there, as the commands of the same names do. Runs on the
 * node's main thread.
 */
import { LograftError } from '../../base/errors.js';
import type { NodeId } from '../../base/units.js';
import { signal, stateOf } from '../../broker/node/processes.js';
import type { LocalCluster } from '../../service/cluster/cluster-service.js';
import type { LoadOptions, LocalState, NodeAction } from '../../service/cluster/cluster-types.js';
import { applyFault, type Fault, nodeById, SIGNALS } from '../commands/signal.js';
import { spawnRecorded } from '../commands/start.js';
import { type ClusterNode, type ClusterState, readCluster, withLock } from './cluster-file.js';
import { requestProgress } from './status-channel.js';
import { loadStateOf, startLoad, stopLoad } from './test-load.js';

const LISTEN_TIMEOUT_MS = 30_000;

export class LocalControl implements LocalCluster {
  readonly #dataDir: string;
  readonly #warn: (text: string) => void;

  constructor(dataDir: string, warn: (text: string) => void) {
    this.#dataDir = dataDir;
    this.#warn = warn;
  }

  state(): LocalState | null {
    try {
      const state = this.#read();
      const nodes = state.nodes.map((node) => ({ nodeId: node.id, process: processOf(node) }));
      return { nodes, ...loadStateOf(this.#dataDir, state) };
    } catch (error) {
      if (error instanceof LograftError) return null;
      throw error;
    }
  }

  async act(nodeId: NodeId, action: NodeAction, responded: Promise<unknown>): Promise<void> {
    if (action === 'start') return this.#start(nodeId);
    const isSelf = this.#target(nodeId, action).process?.pid === process.pid;
    if (isSelf) {
      responded
        .then(() => this.#signalSelf(nodeId, action))
        .catch((error: Error) => this.#warn(`cannot ${action} node ${nodeId}: ${error.message}`));
      return;
    }
    // Under the lock, so that concurrent requests cannot together stop every node.
    await withLock(this.#dataDir, () => applyFault(this.#target(nodeId, action), action));
  }

  startLoad(options: LoadOptions): Promise<void> {
    return startLoad(this.#dataDir, this.#read(), options);
  }

  stopLoad(): Promise<void> {
    return stopLoad(this.#read());
  }

  /** Signals after releasing the lock, which a paused process would keep. */
  async #signalSelf(nodeId: NodeId, fault: Fault): Promise<void> {
    const { process: id } = await withLock(this.#dataDir, () => this.#target(nodeId, fault));
    if (id !== null) signal(id, SIGNALS[fault].name);
  }

  /** Returns once the node listens. Polling until it is ready would burden this node. */
  async #start(nodeId: NodeId): Promise<void> {
    const state = this.#read();
    nodeById(state, nodeId);
    const { child, exitReason } = await spawnRecorded({ dataDir: this.#dataDir, state }, nodeId);
    child.unref();
    try {
      await requestProgress(child, LISTEN_TIMEOUT_MS);
    } catch (error) {
      const reason = child.connected ? (error as Error).message : exitReason();
      throw new LograftError('STORAGE_FAILED', `node ${nodeId} did not start: ${reason}`);
    }
  }

  #target(nodeId: NodeId, fault: Fault): ClusterNode {
    const state = this.#read();
    const node = nodeById(state, nodeId);
    if (processOf(node) === 'stopped') {
      throw new LograftError('NOT_RUNNING', `node ${nodeId} is not running`);
    }
    const hasOther = state.nodes.some((other) => other !== node && processOf(other) === 'running');
    if (fault === 'resume' || hasOther) return node;
    const text = `node ${nodeId} is the last running node, and none would be left to bring it back`;
    throw new LograftError('INVALID_REQUEST', text);
  }

  #read(): ClusterState {
    const state = readCluster(this.#dataDir);
    if (state?.nodes.some((node) => node.process?.pid === process.pid)) return state;
    throw new LograftError('CONFIG_INVALID', 'this node was not started by `lograft up`');
  }
}

function processOf({ process: id }: ClusterNode): LocalState['nodes'][number]['process'] {
  const state = id === null ? 'gone' : stateOf(id);
  return state === 'gone' ? 'stopped' : state;
}
