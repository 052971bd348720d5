/**
 * `lograft cluster recover`: a majority of nodes is gone for ever, so nobody may lead. Without
 * `--accept-loss` it only says what would be given up; with it, those that are left go on. Its
 * promises: nobody is given up who runs, and nothing changes without the flag.
 */
import { setTimeout as sleep } from 'node:timers/promises';
import { LograftError } from '../../base/errors.js';
import type { NodeId } from '../../base/units.js';
import type { ClusterNode } from '../cluster/cluster-file.js';
import { observeAll, type Observed } from '../cluster/cluster-status.js';
import { findCluster, type WhereOptions } from '../cluster/locate.js';
import { commandNode } from '../cluster/node-command.js';
import type { NodeStatus, TopicStatus } from '../cluster/node-status.js';
import { nodeIds } from '../options.js';
import { EXIT, type Output } from '../output.js';

const TIMEOUT_MS = 5_000;
const LED_MS_MAX = 60_000;
const ASK_AGAIN_MS = 500;

export type RecoverOptions = WhereOptions & {
  readonly lost: string;
  readonly acceptLoss?: boolean;
};

/** A partition that has no majority without the lost nodes. */
type Loss = {
  readonly topic: string;
  readonly partition: number;
  /** Null: no node that is left has it, so nothing of it is. */
  readonly keptBy: NodeId | null;
  /** What is behind it was on lost nodes alone; -1 while the node that has it only starts. */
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
    const text = `a majority is left without ${nodes(lost)}: nothing has to be given up`;
    output.result({ ...document, isDone: false }, text);
    return EXIT.done;
  }
  const told = lossText(lost, isMetadataLost, losses);
  if (options.acceptLoss !== true) {
    const command = `lograft cluster recover --lost ${lost.join()} --accept-loss`;
    const text = `${told}\n\nNothing was changed. To go on without them: ${command}`;
    output.result({ ...document, isDone: false }, text);
    return EXIT.done;
  }
  output.note(told);
  const left = cluster.state.nodes.filter(({ id }) => !lost.includes(id));
  const recovering = giveUp(left, lost, async () =>
    survivorsOf(await observeAll(cluster.state, TIMEOUT_MS), lost),
  );
  await output.progress(() => 'electing leaders', recovering);
  const ids = left.map(({ id }) => id);
  const all = cluster.state.nodes.map(({ id }) => id);
  const text = [
    `${nodes(ids)} ${left.length === 1 ? 'goes' : 'go'} on. Others may return with empty disks:`,
    ...lost.map((id) => `    lograft start ${id} && lograft node replace ${id}`),
    ...(isMetadataLost ? [`    lograft node quorum ${all.join()}`] : []),
  ].join('\n');
  output.result({ ...document, isDone: true }, text);
  return EXIT.done;
}

/** @throws LograftError INVALID_REQUEST when a lost node runs, NOT_RUNNING when another does not */
function survivorsOf(observed: readonly Observed[], lost: readonly NodeId[]): NodeStatus[] {
  const known = observed.map(({ summary }) => summary.id);
  for (const id of lost) {
    const state = observed.find(({ summary }) => summary.id === id)?.summary.state;
    if (state === undefined) {
      const message = `there is no node ${id}; the nodes are ${known.join(', ')}`;
      throw new LograftError('NOT_FOUND', message);
    }
    if (state === 'stopped' || state === 'failed' || state === 'stranger') continue;
    if (state === 'unreachable') {
      if (!observed.some(({ answer }) => answer !== null && seesAlive(answer, id))) continue;
      const message = `node ${id} is unreachable from here, but alive for the other nodes`;
      throw new LograftError('INVALID_REQUEST', message);
    }
    const hint = 'only a node that never comes back is given up';
    throw new LograftError('INVALID_REQUEST', `node ${id} is ${state}`, hint);
  }
  const left = observed.filter(({ summary }) => !lost.includes(summary.id));
  if (left.length === 0) {
    const hint = 'there is nothing to go on from; begin anew with `lograft up`';
    throw new LograftError('INVALID_REQUEST', 'every node is given up', hint);
  }
  return left.map(({ summary, answer }) => {
    if (answer !== null) return answer;
    const message = `node ${summary.id} is ${summary.state}, and it may have what others have lost`;
    throw new LograftError('NOT_RUNNING', message, `lograft start ${summary.id}, then again`);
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
  if (isMetadataLost) lines.push('  the metadata log: what was decided last may be lost');
  for (const topic of new Set(losses.map((loss) => loss.topic))) {
    const own = losses.filter((loss) => loss.topic === topic);
    const kept = own.map(({ partition, keptBy, endOffset }) => {
      if (keptBy === null) return `${partition}: everything`;
      return endOffset < 0 ? `${partition}: unknown yet` : `${partition}: from ${endOffset} on`;
    });
    lines.push(`  ${topic}; lost may be, by partition, ${kept.join(', ')}`);
  }
  return lines.join('\n');
}

/** A leader that has just lost its majority leads for so long, at most, and hears nothing of it. */
const DEPOSED_MS = 3_000;

/** Said again and again: a replica that opens meanwhile has not heard it. */
async function giveUp(
  survivors: readonly ClusterNode[],
  lost: readonly NodeId[],
  look: () => Promise<readonly NodeStatus[]>,
): Promise<void> {
  const command = { op: 'give-up', nodes: lost };
  const beginMs = performance.now();
  for (;;) {
    await Promise.all(survivors.map(({ kafka }) => commandNode(kafka, command)));
    await sleep(ASK_AGAIN_MS);
    const leaderless = leaderlessIn(await look());
    const passedMs = performance.now() - beginMs;
    if (leaderless === null && passedMs > DEPOSED_MS) return;
    if (leaderless !== null && passedMs > LED_MS_MAX)
      throw new LograftError('TIMED_OUT', leaderless, 'try again');
  }
}

/** Null when whatever a survivor has is led by one. */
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
