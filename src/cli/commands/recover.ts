/**
 * `lograft cluster recover`: restores availability after the permanent loss of a majority. Without
 * `--accept-loss` it only reports the possible data loss. A running member cannot be declared lost.
 */
import { setTimeout as sleep } from 'node:timers/promises';
import { LograftError } from '../../base/errors.js';
import type { NodeId } from '../../base/units.js';
import type { ClusterNode } from '../cluster/cluster-file.js';
import { observeAll, type Observed } from '../cluster/cluster-status.js';
import { findCluster, type LocateOptions } from '../cluster/locate.js';
import { sendAdminCommand } from '../cluster/node-command.js';
import type { NodeStatus, TopicStatus } from '../cluster/node-status.js';
import { nodeIds } from '../options.js';
import { EXIT, type Output } from '../output.js';

const TIMEOUT_MS = 5_000;
const RECOVERY_MS_MAX = 60_000;
const POLL_MS = 500;

export type RecoverOptions = LocateOptions & {
  readonly lost: string;
  readonly acceptLoss?: boolean;
};

/** A partition that has no majority without the lost nodes. */
type Loss = {
  readonly topic: string;
  readonly partition: number;
  /** The survivor with the longest log; null if no survivor has a replica. */
  readonly keptBy: NodeId | null;
  /** Records from this offset on are lost; -1 while the survivor is still starting. */
  readonly endOffset: number;
};

export async function recover(output: Output, options: RecoverOptions): Promise<number> {
  const lost = nodeIds('--lost', options.lost);
  const cluster = await findCluster(options);
  const survivors = survivorsOf(await observeAll(cluster.state, TIMEOUT_MS), lost);
  const losses = lossesOf(survivors, lost);
  const isMetadataLost = survivors.every(({ quorum }) => hasNoMajority(quorum ?? [], lost));
  const document = { lost, isMetadataLost, partitions: losses };
  if (losses.length === 0 && !isMetadataLost) {
    const text = `a majority remains without ${nodes(lost)}: no recovery is needed`;
    output.result({ ...document, isDone: false }, text);
    return EXIT.done;
  }
  const report = lossText(lost, isMetadataLost, losses);
  if (survivors.every(({ state }) => state !== 'running')) {
    output.warn('the survivors started without a quorum, so the list may lack recent topics');
  }
  if (options.acceptLoss !== true) {
    const command = `lograft cluster recover --lost ${lost.join()} --accept-loss`;
    const text = `${report}\n\nNothing was changed. To continue without them: ${command}`;
    output.result({ ...document, isDone: false }, text);
    return EXIT.done;
  }
  output.note(report);
  const left = cluster.state.nodes.filter(({ id }) => !lost.includes(id));
  // Only survivors are polled: the new controller lists the lost nodes until their sessions expire.
  const recovering = declareLost(left, lost, async () =>
    survivorsOf(await observeAll({ ...cluster.state, nodes: left }, TIMEOUT_MS), []),
  );
  await output.progress(() => 'electing leaders', recovering);
  const ids = left.map(({ id }) => id);
  const all = cluster.state.nodes.map(({ id }) => id);
  const text = [
    `Recovered on ${nodes(ids)}. The lost nodes can rejoin with empty disks:`,
    ...lost.map((id) => `    lograft start ${id} && lograft node replace ${id}`),
    ...(isMetadataLost ? [`    lograft node quorum ${all.join()}`] : []),
  ].join('\n');
  output.result({ ...document, isDone: true }, text);
  return EXIT.done;
}

/** @throws LograftError INVALID_REQUEST when a lost node runs, NOT_RUNNING when another does not */
function survivorsOf(observed: readonly Observed[], lost: readonly NodeId[]): NodeStatus[] {
  for (const { summary, accessError } of observed) {
    // Such a node runs, so it is not lost, and its data cannot be compared.
    if (accessError !== undefined && summary.state !== 'stranger') throw accessError;
  }
  const known = observed.map(({ summary }) => summary.id);
  for (const id of lost) {
    const state = observed.find(({ summary }) => summary.id === id)?.summary.state;
    if (state === undefined) {
      const message = `there is no node ${id}; the nodes are ${known.join(', ')}`;
      throw new LograftError('NOT_FOUND', message);
    }
    if (state === 'stopped' || state === 'failed' || state === 'stranger') continue;
    if (state === 'unreachable') {
      if (!observed.some(({ response }) => response !== null && seesAlive(response, id))) continue;
      const message = `node ${id} is unreachable from here, but alive for the other nodes`;
      throw new LograftError('INVALID_REQUEST', message);
    }
    const hint = '--lost is only for nodes that are permanently down';
    throw new LograftError('INVALID_REQUEST', `node ${id} is ${state}`, hint);
  }
  const left = observed.filter(({ summary }) => !lost.includes(summary.id));
  if (left.length === 0) {
    const hint = 'recovery needs a surviving node; create a new cluster with `lograft up`';
    throw new LograftError('INVALID_REQUEST', '--lost lists every node', hint);
  }
  return left.map(({ summary, response }) => {
    if (response !== null) return response;
    const message = `node ${summary.id} is ${summary.state}, and it may hold data that others lack`;
    throw new LograftError('NOT_RUNNING', message, `lograft start ${summary.id}, then retry`);
  });
}

/** Only a working controller fences brokers, so the flag means nothing without one. */
function seesAlive({ controllerId, brokers }: NodeStatus, id: NodeId): boolean {
  return controllerId >= 0 && brokers.some(({ nodeId, isFenced }) => nodeId === id && !isFenced);
}

function hasNoMajority(voters: readonly NodeId[], lost: readonly NodeId[]): boolean {
  return voters.filter((id) => !lost.includes(id)).length * 2 <= voters.length;
}

function lossesOf(survivors: readonly NodeStatus[], lost: readonly NodeId[]): Loss[] {
  const topics = new Map<string, TopicStatus>();
  for (const { topics: known } of survivors)
    for (const topic of known) topics.set(topic.name, topic);
  return [...topics.values()].flatMap(({ name: topic, partitions }) =>
    partitions
      .filter(({ replicas }) => hasNoMajority(replicas, lost))
      .map(({ partition, replicas }): Loss => {
        const [best] = survivors
          .filter(({ nodeId }) => replicas.includes(nodeId))
          .map(({ nodeId, replicas: own = [] }) => {
            const found = own.find((r) => r.topic === topic && r.partition === partition);
            return { nodeId, endOffset: found?.logEndOffset ?? -1 };
          })
          .sort((a, b) => b.endOffset - a.endOffset);
        const { nodeId = null, endOffset = 0 } = best ?? {};
        return { topic, partition, keptBy: nodeId, endOffset };
      }),
  );
}

function lossText(
  lost: readonly NodeId[],
  isMetadataLost: boolean,
  losses: readonly Loss[],
): string {
  const lines = [`Without ${nodes(lost)} there is no majority for`];
  if (isMetadataLost) lines.push('  the metadata log: the latest changes may be lost');
  for (const topic of new Set(losses.map((loss) => loss.topic))) {
    const own = losses.filter((loss) => loss.topic === topic);
    const kept = own.map(({ partition, keptBy, endOffset }) => {
      if (keptBy === null) return `${partition}: everything`;
      return endOffset < 0 ? `${partition}: unknown` : `${partition}: from offset ${endOffset}`;
    });
    lines.push(`  ${topic}; possible loss in partition ${kept.join(', ')}`);
  }
  return lines.join('\n');
}

/** The longest that a leader can take to notice that it has lost its majority. */
const DEPOSED_MS = 3_000;

/** Repeats the command, because a replica that opens later has missed it. */
async function declareLost(
  survivors: readonly ClusterNode[],
  lost: readonly NodeId[],
  poll: () => Promise<readonly NodeStatus[]>,
): Promise<void> {
  const command = { op: 'give-up', nodes: lost };
  const beginMs = performance.now();
  for (;;) {
    await Promise.all(survivors.map(({ kafka }) => sendAdminCommand(kafka, command)));
    await sleep(POLL_MS);
    const leaderless = leaderlessIn(await poll());
    const passedMs = performance.now() - beginMs;
    if (leaderless === null && passedMs > DEPOSED_MS) return;
    if (leaderless !== null && passedMs > RECOVERY_MS_MAX)
      throw new LograftError('TIMED_OUT', leaderless, 'try again');
  }
}

/** Describes what still lacks a surviving leader; null once recovery is complete. */
function leaderlessIn(survivors: readonly NodeStatus[]): string | null {
  const ids = survivors.map(({ nodeId }) => nodeId);
  for (const { nodeId, state, controllerId, topics } of survivors) {
    if (state !== 'running') return `node ${nodeId} is ${state}`;
    if (!ids.includes(controllerId)) return 'there is no controller';
    for (const { name, partitions } of topics) {
      const lone = partitions.find(
        ({ leader, replicas }) => replicas.some((id) => ids.includes(id)) && !ids.includes(leader),
      );
      if (lone !== undefined) return `${name}-${lone.partition} has no leader`;
    }
  }
  return null;
}

function nodes(ids: readonly NodeId[]): string {
  return `node${ids.length === 1 ? '' : 's'} ${ids.join(', ')}`;
}
