/**
 * `lograft log-level [node] [level]`: the level of a running node, of all its threads, shown or
 * changed at once. It is not kept: a node that starts again has the level of its setting.
 */
import { isLogLevel, LOG_LEVELS, type LogLevel } from '../../base/log-levels.js';
import type { ClusterNode } from '../cluster/cluster-file.js';
import { availableNodes, findCluster } from '../cluster/locate.js';
import { commandNode } from '../cluster/node-command.js';
import { usage } from '../options.js';
import { EXIT, type Output } from '../output.js';
import { findTarget, type TargetOptions } from './signal.js';

export async function logLevel(
  output: Output,
  [node = 'all', text]: readonly string[],
  options: TargetOptions,
): Promise<number> {
  if (text !== undefined && !isLogLevel(text)) {
    throw usage(`level ${text}: expected ${LOG_LEVELS.join(', ')}`);
  }
  const cluster = await findCluster(options);
  const nodes =
    node === 'all' ? await availableNodes(cluster) : [await findTarget(cluster, node, options)];
  const levels = await Promise.all(
    nodes.map(async (one) => ({ node: one.id, level: await ask(one, text) })),
  );
  const lines = levels.map(({ node: id, level }) => `node ${id}: ${level}`);
  output.result({ nodes: levels }, lines.join('\n'));
  return EXIT.done;
}

/** The level it has now. */
async function ask({ id, kafka }: ClusterNode, level: LogLevel | undefined): Promise<string> {
  const command = { op: 'log-level', level };
  const answer = await commandNode<{ level: string }>(kafka, command, { who: `node ${id}: ` });
  return answer.level;
}
