/**
 * `lograft log-level`: shows or changes the log level on all threads of a running node. A restart
 * resets it to `log.level`.
 */
import { isLogLevel, LOG_LEVELS, type LogLevel } from '../../base/log-levels.js';
import type { ClusterNode } from '../cluster/cluster-file.js';
import { availableNodes, findCluster } from '../cluster/locate.js';
import { sendAdminCommand } from '../cluster/node-command.js';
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
    nodes.map(async (one) => ({ node: one.id, level: await requestLevel(one, text) })),
  );
  const lines = levels.map(({ node: id, level }) => `node ${id}: ${level}`);
  output.result({ nodes: levels }, lines.join('\n'));
  return EXIT.done;
}

/** Sets the level if one is given, and returns the current level. */
async function requestLevel(
  { id, kafka }: ClusterNode,
  level: LogLevel | undefined,
): Promise<string> {
  const command = { op: 'log-level', level };
  const response = await sendAdminCommand<{ level: string }>(kafka, command, {
    errorPrefix: `node ${id}: `,
  });
  return response.level;
}
