/**
 * DIR/cluster.json: the processes, ports and launch options of a local cluster. It is replaced
 * atomically and under a lock, so concurrent commands never lose each other's pids.
 */
import { linkSync, mkdirSync, readFileSync, renameSync, rmSync } from 'node:fs';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { LograftError } from '../../base/errors.js';
import { writeUsingReserve } from '../../config/write-using-reserve.js';
import type { NodeId } from '../../base/units.js';
import type { Address } from '../../client/address.js';
import { identify, type ProcessId, stateOf } from '../../broker/node/processes.js';
import type { LoadOptions } from '../../service/cluster/cluster-types.js';

const FORMAT_VERSION = 1;
const LOCK_WAIT_MS = 10_000;
const LOCK_POLL_MS = 10;

export type ClusterNode = {
  readonly id: NodeId;
  readonly kafka: Address;
  readonly peer: Address;
  readonly http: Address;
  /** The node's most recent process, which may have exited. */
  readonly process: ProcessId | null;
  /** That process exited with an error and has not been restarted. */
  readonly hasFailed: boolean;
  /** Known by address only, so `process` is null even while it runs. Never in cluster.json. */
  readonly isExternal?: true;
};

/** How the cluster was started; a later `up` repeats it. */
export type Launch = {
  readonly configFile: string;
  readonly nodeCount: number | null;
  readonly basePort: number | null;
  readonly isInsecure: boolean;
};

export type TestLoad = LoadOptions & { readonly process: ProcessId; readonly startedAtMs: number };

export type ClusterState = {
  readonly launch: Launch;
  /** The process that its nodes must not outlive; null with `--detach`. */
  readonly supervisor: ProcessId | null;
  readonly nodes: readonly ClusterNode[];
  /** The most recent test load, which may have ended. */
  readonly load?: TestLoad | undefined;
};

export type ClusterMembers = Pick<ClusterState, 'nodes'>;

export function clusterFilePath(dataDir: string): string {
  return join(dataDir, 'cluster.json');
}

/** Null when the directory holds no cluster. Throws LograftError CORRUPT when it cannot be read. */
export function readCluster(dataDir: string): ClusterState | null {
  const path = clusterFilePath(dataDir);
  let text: string;
  try {
    text = readFileSync(path, 'utf8');
  } catch (error) {
    if ((error as NodeJS.ErrnoException).code === 'ENOENT') return null;
    throw error;
  }
  try {
    return fromJson(JSON.parse(text) as ClusterJson);
  } catch (cause) {
    throw new LograftError(
      'CORRUPT',
      `${path} is corrupt: ${(cause as Error).message}`,
      'it holds only pids and ports: stop all nodes, delete it and run `lograft up`',
      { cause },
    );
  }
}

/** Applies `change` under the lock. If `change` throws, the file is left unchanged. */
export function updateCluster(
  dataDir: string,
  change: (before: ClusterState | null) => ClusterState,
): Promise<ClusterState> {
  return withLock(dataDir, () => {
    const after = change(readCluster(dataDir));
    writeAtomically(clusterFilePath(dataDir), `${JSON.stringify(toJson(after), null, 2)}\n`);
    return after;
  });
}

/** Keeps other processes from changing the file during `work`. Not reentrant. */
export async function withLock<T>(dataDir: string, work: () => T | Promise<T>): Promise<T> {
  mkdirSync(dataDir, { recursive: true });
  const lock = `${clusterFilePath(dataDir)}.lock`;
  await takeLock(lock);
  try {
    return await work();
  } finally {
    rmSync(lock, { force: true });
  }
}

/** The state with some fields of one node changed. */
export function withNode(
  state: ClusterState,
  nodeId: NodeId,
  change: Partial<Pick<ClusterNode, 'process' | 'hasFailed'>>,
): ClusterState {
  const nodes = state.nodes.map((node) => (node.id === nodeId ? { ...node, ...change } : node));
  return { ...state, nodes };
}

/** The state after shutdown. */
export function withoutProcesses(state: ClusterState): ClusterState {
  const nodes = state.nodes.map((node) => ({ ...node, process: null }));
  return { ...state, supervisor: null, nodes, load: undefined };
}

/** Nodes whose process is running or paused. */
export function liveNodes(state: ClusterState): (ClusterNode & { process: ProcessId })[] {
  return state.nodes.filter(
    (node): node is ClusterNode & { process: ProcessId } =>
      node.process !== null && stateOf(node.process) !== 'gone',
  );
}

export function isSupervised(state: ClusterState): boolean {
  return state.supervisor !== null && stateOf(state.supervisor) !== 'gone';
}

type NodeJson = {
  id: number;
  pid: number | null;
  startTime: string | null;
  failed: boolean;
  host: string;
  kafkaPort: number;
  peerPort: number;
  httpPort: number;
  /** Only if they differ from `host`. */
  peerHost?: string;
  httpHost?: string;
};

type ClusterJson = {
  formatVersion: number;
  configFile: string;
  nodeCount: number | null;
  basePort: number | null;
  insecure: boolean;
  supervisor: ProcessId | null;
  nodes: NodeJson[];
  load?: TestLoad | undefined;
};

function toJson(state: ClusterState): ClusterJson {
  const { configFile, nodeCount, basePort, isInsecure } = state.launch;
  return {
    formatVersion: FORMAT_VERSION,
    configFile,
    nodeCount,
    basePort,
    insecure: isInsecure,
    supervisor: state.supervisor,
    load: state.load,
    nodes: state.nodes.map((node) => ({
      id: node.id,
      pid: node.process?.pid ?? null,
      startTime: node.process?.startTime ?? null,
      failed: node.hasFailed,
      host: node.kafka.host,
      kafkaPort: node.kafka.port,
      peerPort: node.peer.port,
      httpPort: node.http.port,
      ...(node.peer.host !== node.kafka.host && { peerHost: node.peer.host }),
      ...(node.http.host !== node.kafka.host && { httpHost: node.http.host }),
    })),
  };
}

function fromJson(json: ClusterJson): ClusterState {
  if (json.formatVersion !== FORMAT_VERSION) {
    throw new Error(
      `format version ${json.formatVersion}, this release supports ${FORMAT_VERSION}`,
    );
  }
  return {
    launch: {
      configFile: json.configFile,
      nodeCount: json.nodeCount,
      basePort: json.basePort,
      isInsecure: json.insecure,
    },
    supervisor: json.supervisor,
    ...(json.load !== undefined && { load: json.load }),
    nodes: json.nodes.map((node) => ({
      id: node.id,
      kafka: { host: node.host, port: node.kafkaPort },
      peer: { host: node.peerHost ?? node.host, port: node.peerPort },
      http: { host: node.httpHost ?? node.host, port: node.httpPort },
      process: node.pid === null ? null : { pid: node.pid, startTime: node.startTime ?? '' },
      hasFailed: node.failed,
    })),
  };
}

function writeAtomically(path: string, text: string): void {
  const temporary = `${path}.tmp`;
  writeUsingReserve(temporary, text);
  renameSync(temporary, path);
}

/** The lock file names its owner, so a lock left by a dead process can be taken over. */
async function takeLock(path: string): Promise<void> {
  const deadline = performance.now() + LOCK_WAIT_MS;
  while (!tryLock(path)) {
    if (isAbandoned(path)) {
      rmSync(path, { force: true });
      continue;
    }
    if (performance.now() > deadline) {
      throw new LograftError('TIMED_OUT', `another command holds ${path}`);
    }
    await sleep(LOCK_POLL_MS);
  }
}

function tryLock(path: string): boolean {
  // Linking a temporary file ensures that the lock is never visible without its contents.
  const temporary = `${path}.${process.pid}`;
  writeUsingReserve(temporary, JSON.stringify(identify(process.pid)));
  try {
    linkSync(temporary, path);
    return true;
  } catch (error) {
    if ((error as NodeJS.ErrnoException).code === 'EEXIST') return false;
    throw error;
  } finally {
    rmSync(temporary, { force: true });
  }
}

function isAbandoned(path: string): boolean {
  try {
    const owner = JSON.parse(readFileSync(path, 'utf8')) as ProcessId;
    return stateOf(owner) === 'gone';
  } catch {
    // The lock was just released; the caller retries.
    return false;
  }
}
