/** Whether the nodes with disk space can keep accepting writes during a restart. Pure. */
import { LograftError } from '../../base/errors.js';
import type { NodeId } from '../../base/units.js';
import type { Observed } from './cluster-status.js';
import type { TopicStatus } from './node-status.js';

/**
 * Throws STORAGE_FULL if a partition that accepts writes would refuse them without node `id`,
 * because other replicas are low. One that refuses them already has nothing to lose.
 */
export function checkSpaceWithout(
  id: NodeId,
  topics: readonly TopicStatus[],
  observed: readonly Observed[],
): void {
  const isLow = (nodeId: NodeId): boolean =>
    observed.some(({ summary, response }) => summary.id === nodeId && response?.isDiskLow);
  if (isLow(id)) return;
  // The message names the first match, and users know their own topics.
  const ownFirst = topics.toSorted((a, b) => Number(!!a.isInternal) - Number(!!b.isInternal));
  for (const { name, configs, partitions } of ownFirst) {
    const minInSync = Number(configs['min.insync.replicas'] ?? 1);
    for (const { partition, replicas } of partitions) {
      const { length } = replicas;
      const needed = Math.max(Math.floor(length / 2) + 1, Math.min(minInSync, length));
      const low = replicas.filter(isLow);
      if (!replicas.includes(id) || low.length === 0 || length - low.length !== needed) continue;
      throw new LograftError(
        'STORAGE_FULL',
        `cannot restart node ${id} while node ${low.join(', ')} is low on disk space: ` +
          `too few replicas of ${name}-${partition} would have space`,
        `free space on node ${low.join(', ')}, or accept failed writes: ` +
          `lograft stop ${id} && lograft start ${id}`,
      );
    }
  }
}
