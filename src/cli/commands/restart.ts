/**
 * `lograft stop` and `lograft restart`: nodes end politely (SIGTERM), so that their leaders have
 * moved before they go. A restart takes one node after another, each back in sync before the next
 * one ends: clients with default retries notice nothing. The node comes back as this very program,
 * which is how a cluster is upgraded.
 */
import { LograftError } from '../../base/errors.js';
import type { NodeId } from '../../base/units.js';
import type { ProcessId } from '../../broker/node/processes.js';
import { livingNodes } from '../cluster/cluster-file.js';
import { clusterStatus } from '../cluster/cluster-status.js';
import { type LocatedCluster, locateCluster, runningNodes } from '../cluster/locate.js';
import { endProcesses } from '../cluster/shutdown.js';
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
  const { pid } = await output.progress(() => `stopping node ${id}`, endNode(cluster, id));
  output.result({ node: id, pid, signal: 'SIGTERM' }, `node ${id}, pid ${pid}: stopped`);
  return EXIT.done;
}

/** One node, or without a target all that run, the controller last: it then moves only once. */
export async function restart(
  output: Output,
  target: string | undefined,
  options: RestartOptions,
): Promise<number> {
  const cluster = await locateCluster(options);
  runningNodes(cluster);
  const ids =
    target === undefined
      ? await everyNode(cluster)
      : [(await findTarget(cluster, target, options)).id];
  const restarted: { node: NodeId; pid: number }[] = [];
  for (const id of ids) {
    const before = await locateCluster(options);
    checkOthers(before, id);
    await output.progress(() => `stopping node ${id}`, endNode(before, id));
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

async function everyNode({ dataDir, state }: LocatedCluster): Promise<NodeId[]> {
  const { controllerId } = await clusterStatus(dataDir, state);
  const ids = livingNodes(state).map(({ id }) => id);
  return ids.sort((a, b) => Number(a === controllerId) - Number(b === controllerId) || a - b);
}

/** A second node may not go while one is away: the rest might be no majority. */
function checkOthers({ state }: LocatedCluster, id: NodeId): void {
  const living = livingNodes(state).map((node) => node.id);
  const away = state.nodes.find((node) => node.id !== id && !living.includes(node.id));
  if (away === undefined) return;
  throw new LograftError(
    'NOT_RUNNING',
    `node ${id} is not restarted while node ${away.id} is away`,
    `lograft start ${away.id} --wait-in-sync`,
  );
}

async function endNode({ state }: LocatedCluster, id: NodeId): Promise<ProcessId> {
  const node = livingNodes(state).find((candidate) => candidate.id === id);
  if (node === undefined) throw new LograftError('NOT_FOUND', `node ${id} is not running`);
  await endProcesses([node.process]);
  return node.process;
}
