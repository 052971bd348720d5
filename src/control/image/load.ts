/** Counts the preferred leaders and replicas of each broker, which placement balances. Pure. */
import type { VoterId } from '../../base/partition-key.js';
import type { NodeId } from '../../base/units.js';

export type BrokerLoad = { readonly leaders: number; readonly replicas: number };

/** Adds (`sign` 1) or subtracts (-1) replica lists. Brokers without replicas are removed. */
export function withLoad(
  loads: ReadonlyMap<NodeId, BrokerLoad>,
  partitions: readonly (readonly VoterId[])[],
  sign: 1 | -1,
): Map<NodeId, BrokerLoad> {
  const next = new Map(loads);
  for (const replicas of partitions) {
    replicas.forEach(({ nodeId }, i) => {
      const load = next.get(nodeId) ?? { leaders: 0, replicas: 0 };
      next.set(nodeId, {
        leaders: load.leaders + (i === 0 ? sign : 0),
        replicas: load.replicas + sign,
      });
    });
  }
  for (const [nodeId, load] of next) if (load.replicas === 0) next.delete(nodeId);
  return next;
}
