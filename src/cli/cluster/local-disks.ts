/** Measures the disks of a local cluster's nodes that are down, and so cannot report on them. */
import { join } from 'node:path';
import type { NodeId } from '../../base/units.js';
import { fileSystemCapacity } from '../../broker/admin/log-dir.js';
import type { Observed } from './cluster-status.js';

/** The free bytes of those that have less than `freeBytesMin`, or nothing at all. */
export async function lowLocalDisks(
  dataDir: string,
  observed: readonly Observed[],
  freeBytesMin: number,
): Promise<Map<NodeId, number>> {
  const low = new Map<NodeId, number>();
  for (const { summary, response } of observed) {
    if (response !== null) continue;
    // On a full disk, the node may have failed to create its directory.
    const capacity = await fileSystemCapacity(join(dataDir, `node-${summary.id}`))
      .catch(() => fileSystemCapacity(dataDir))
      .catch(() => null);
    if (capacity === null || capacity.usableBytes >= Math.max(1, freeBytesMin)) continue;
    low.set(summary.id, capacity.usableBytes);
  }
  return low;
}
