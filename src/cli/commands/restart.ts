/**
 * `lograft stop` and `lograft restart`: graceful shutdown by SIGTERM, which transfers leadership
 * first. A rolling restart waits for each node to be in sync, so clients with default retries see
 * no errors. Nodes restart with this installation's code, which is how a cluster is upgraded.
 */
import { LograftError } from '../../base/errors.js';
import type { NodeId } from '../../base/units.js';
import type { ProcessId } from '../../broker/node/processes.js';
import { liveNodes } from '../cluster/cluster-file.js';
import { describeCluster, observeAll } from '../cluster/cluster-status.js';
import { type LocatedCluster, locateCluster, runningNodes } from '../cluster/locate.js';
import { checkSpaceWithout } from '../cluster/restart-space.js';
import { stopWithDraining } from '../cluster/shutdown.js';
import { EXIT, type Output } from '../output.js';
import { findTarget, type TargetOptions } from './signal.js';
import { startNode } from './start.js';

export type RestartOptions = TargetOptions & {
  /** Seconds, for each node. */
  readonly timeout: number;
};

export async function stop(
  output: Output,
  target: string,
  options: TargetOptions,
): Promise<number> {
  const cluster = await locateCluster(options);
  runningNodes(cluster);
  const { id } = await findTarget(cluster, target, options);
  const { pid } = await stopNode(output, cluster, id);
  output.result({ node: id, pid, signal: 'SIGTERM' }, `node ${id}, pid ${pid}: stopped`);
  return EXIT.done;
}

/** Without a target, restarts all nodes. The controller is last, so that it moves only once. */
export async function restart(
  output: Output,
  target: string | undefined,
  options: RestartOptions,
): Promise<number> {
  const cluster = await locateCluster(options);
  runningNodes(cluster);
  const observed = await observeAll(cluster.state);
  const { controllerId, topics } = describeCluster(cluster.dataDir, cluster.state, observed);
  const ids =
    target === undefined
      ? everyNode(cluster, controllerId)
      : [(await findTarget(cluster, target, options)).id];
  for (const { summary, accessError } of observed) {
    // Only the other nodes can tell whether a restarted one has caught up.
    if (accessError !== undefined && ids.some((id) => id !== summary.id)) throw accessError;
  }
  for (const id of ids) {
    // Up front, so that a rolling restart is not refused halfway.
    checkOthers(cluster, id);
    checkSpaceWithout(id, topics, observed);
  }
  const restarted: { node: NodeId; pid: number }[] = [];
  for (const id of ids) {
    const before = await locateCluster(options);
    checkOthers(before, id);
    if (restarted.length > 0) checkSpaceWithout(id, topics, await observeAll(before.state));
    await stopNode(output, before, id);
    const starting = startNode(await locateCluster(options), id, {
      timeoutMs: options.timeout * 1000,
      isWaitingForSync: true,
      note: (text) => output.note(text),
    });
    const pid = await output.progress(() => `starting node ${id}`, starting);
    restarted.push({ node: id, pid });
    output.note(`node ${id}, pid ${pid}: restarted, in sync`);
  }
  output.result({ restarted }, '');
  return EXIT.done;
}

function everyNode({ state }: LocatedCluster, controllerId: NodeId): NodeId[] {
  const ids = liveNodes(state).map(({ id }) => id);
  return ids.sort((a, b) => Number(a === controllerId) - Number(b === controllerId) || a - b);
}

/** Stopping a second node could lose the majority. */
function checkOthers({ state }: LocatedCluster, id: NodeId): void {
  const living = liveNodes(state).map((node) => node.id);
  const away = state.nodes.find((node) => node.id !== id && !living.includes(node.id));
  if (away === undefined) return;
  throw new LograftError(
    'NOT_RUNNING',
    `cannot restart node ${id} while node ${away.id} is down`,
    `lograft start ${away.id} --wait-in-sync`,
  );
}

async function stopNode(output: Output, cluster: LocatedCluster, id: NodeId): Promise<ProcessId> {
  const { state, dataDir } = cluster;
  const node = liveNodes(state).find((candidate) => candidate.id === id);
  if (node === undefined) throw new LograftError('NOT_FOUND', `node ${id} is not running`);
  await stopWithDraining(output, dataDir, node);
  return node.process;
}
