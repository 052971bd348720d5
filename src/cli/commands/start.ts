/**
 * `lograft start`: starts a stopped node of a local cluster, under its supervisor if there is one,
 * and waits until the node has rejoined.
 */
import { setTimeout as sleep } from 'node:timers/promises';
import { LograftError } from '../../base/errors.js';
import type { NodeId } from '../../base/units.js';
import { stateOf } from '../../broker/node/processes.js';
import { readResolvedConfig, resolvedConfigFile } from '../../config/node-config.js';
import {
  type ClusterState,
  isSupervised,
  liveNodes,
  readCluster,
  updateCluster,
  withNode,
} from '../cluster/cluster-file.js';
import { type ClusterStatus, clusterStatus } from '../cluster/cluster-status.js';
import { type LocatedCluster, locateCluster } from '../cluster/locate.js';
import type { NodeStatus } from '../cluster/node-status.js';
import { checkPorts } from '../cluster/ports.js';
import { type SpawnedNode, spawnNode } from '../cluster/spawn.js';
import { pollIntervalMs, requestProgress, requestStatus } from '../cluster/status-channel.js';
import { isAccessError } from '../../client/errors.js';
import { EXIT, type Output } from '../output.js';
import { findTarget, type TargetOptions } from './signal.js';

const STATUS_TIMEOUT_MS = 2_000;

export type StartOptions = TargetOptions & {
  readonly waitInSync?: boolean;
  /** Seconds. */
  readonly timeout: number;
};

export async function start(
  output: Output,
  target: string,
  options: StartOptions,
): Promise<number> {
  const cluster = await locateCluster(options);
  const { id } = await findTarget(cluster, target, options);
  const starting = startNode(cluster, id, {
    timeoutMs: options.timeout * 1000,
    isWaitingForSync: options.waitInSync ?? false,
    note: (text) => output.note(text),
  });
  const pid = await output.progress(() => `starting node ${id}`, starting);
  output.result({ node: id, pid, signal: null }, `node ${id}, pid ${pid}: started`);
  return EXIT.done;
}

export type StartRequest = {
  readonly timeoutMs: number;
  readonly isWaitingForSync: boolean;
  readonly note: (text: string) => void;
};

/**
 * Starts a node and returns its pid once it is registered (or in sync). Throws ALREADY_RUNNING,
 * ADDRESS_IN_USE, TIMED_OUT, or STORAGE_FAILED with the node's error message.
 */
export async function startNode(
  cluster: LocatedCluster,
  id: NodeId,
  request: StartRequest,
): Promise<number> {
  const spawned = await spawnRecorded(cluster, id);
  await waitForNode(cluster, spawned, request);
  spawned.child.unref();
  return spawned.process.pid;
}

/** Under the lock, so that two commands cannot start the same node. */
export async function spawnRecorded(cluster: LocatedCluster, id: NodeId): Promise<SpawnedNode> {
  const { dataDir, state } = cluster;
  if (!liveNodes(state).some((node) => node.id === id)) {
    const { nodes } = readResolvedConfig(resolvedConfigFile(dataDir));
    await checkPorts(nodes.filter((node) => node.id === id));
  }
  let spawned: SpawnedNode | undefined;
  await updateCluster(dataDir, (before) => {
    const now = before ?? state;
    const process = now.nodes.find((node) => node.id === id)?.process ?? null;
    if (process !== null && stateOf(process) !== 'gone') {
      throw new LograftError(
        'ALREADY_RUNNING',
        `node ${id} is already running (pid ${process.pid})`,
      );
    }
    spawned = spawnNode(dataDir, id, isSupervised(now) ? now.supervisor : null);
    return withNode(now, id, { process: spawned.process, hasFailed: false });
  });
  return spawned as SpawnedNode;
}

async function waitForNode(
  { dataDir, state: before }: LocatedCluster,
  spawned: SpawnedNode,
  request: StartRequest,
): Promise<void> {
  const { id } = spawned;
  const deadline = performance.now() + request.timeoutMs;
  let committed: CommittedOffsets | null = null;
  let opened = 0;
  for (let lastState = 'it is not listening'; ; await sleep(pollIntervalMs(opened))) {
    if (spawned.child.exitCode !== null || spawned.child.signalCode !== null) {
      throw new LograftError('STORAGE_FAILED', `node ${id} exited: ${spawned.exitReason()}`);
    }
    try {
      const progress = await requestProgress(spawned.child, STATUS_TIMEOUT_MS);
      opened = progress.openReplicas;
      const state = readCluster(dataDir) ?? before;
      if (!hasMajority(state)) {
        const nodes = state.nodes.length;
        request.note(`node ${id} is up and waiting for a majority of the ${nodes} nodes`);
        return;
      }
      lastState = progress.state === 'running' ? 'it is not ready' : `it is ${progress.state}`;
      if (progress.state === 'stranger' || (progress.isReady && !progress.isFenced)) {
        if (!request.isWaitingForSync) return;
        lastState = 'it is not in sync';
        const status = await requestStatus(spawned.child, STATUS_TIMEOUT_MS);
        const now = await clusterStatus(dataDir, state, STATUS_TIMEOUT_MS);
        if (isInSync(now, id) && holdsAll(status, committed)) return;
        committed = committedOffsets(now, id);
      }
    } catch (error) {
      if (error instanceof LograftError || isAccessError(error)) throw error;
      lastState = (error as Error).message;
    }
    if (performance.now() > deadline) {
      throw new LograftError('TIMED_OUT', `node ${id} is started, but ${lastState}`);
    }
  }
}

function isInSync(status: ClusterStatus, id: NodeId): boolean {
  return status.topics.every((topic) =>
    topic.partitions.every((p) => !p.replicas.includes(id) || p.inSync.includes(id)),
  );
}

/** High watermarks of the partitions that a node has a replica of, by topic and partition. */
type CommittedOffsets = ReadonlyMap<string, number>;

function committedOffsets(status: ClusterStatus, id: NodeId): CommittedOffsets {
  const own = status.topics.flatMap(({ name, partitions }) =>
    partitions
      .filter(({ replicas }) => replicas.includes(id))
      .map(({ partition, highWatermark }) => [`${name}/${partition}`, highWatermark] as const),
  );
  return new Map(own);
}

/**
 * Whether the node holds everything that was committed at the previous poll. The in-sync list is
 * not enough, because a new leader initially assumes that its replicas are in sync.
 */
function holdsAll({ replicas = [] }: NodeStatus, committed: CommittedOffsets | null): boolean {
  if (committed === null) return false;
  const ends = new Map(
    replicas.map(({ topic, partition, logEndOffset }) => [`${topic}/${partition}`, logEndOffset]),
  );
  return [...committed].every(([key, offset]) => (ends.get(key) ?? -1) >= offset);
}

function hasMajority(state: ClusterState): boolean {
  return liveNodes(state).length > state.nodes.length / 2;
}
