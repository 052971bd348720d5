/**
 * Explains a failed request by a lost majority. The Kafka protocol has no error for that: clients
 * only see transient codes, such as COORDINATOR_LOAD_IN_PROGRESS, until they time out.
 */
import type { NodeId } from '../../base/units.js';
import type { KafkaClient } from '../../client/client.js';
import { isRetriable, KafkaError } from '../../client/errors.js';
import { fetchNodeStatus } from './node-status.js';

const STATUS_TIMEOUT_MS = 2_000;

/** Replaces the message of an error that an outage caused. Its code stays, for scripts. */
export async function explainOutage(client: KafkaClient, error: unknown): Promise<void> {
  const code = error instanceof KafkaError ? error.code : null;
  if (code === 'UNKNOWN_TOPIC_OR_PARTITION') return;
  if (!isRetriable(error) && code !== 'BROKER_NOT_AVAILABLE') return;
  const outage = await describeOutage(client);
  if (outage !== null) (error as Error).message = outage;
}

/** Looks at the metadata quorum and the topics that `client` used. Null if all have a majority. */
export async function describeOutage(client: KafkaClient): Promise<string | null> {
  const outcomes = await Promise.allSettled(
    client.knownAddresses().map((address) => fetchNodeStatus(address, STATUS_TIMEOUT_MS)),
  );
  const statuses = outcomes.flatMap((outcome) =>
    outcome.status === 'fulfilled' ? [outcome.value] : [],
  );
  const quorum = statuses.find((status) => status.quorum?.length)?.quorum;
  if (quorum === undefined) return null;
  const groups = new Map<string, readonly NodeId[]>([['the cluster', quorum]]);
  for (const { name, partitions } of client.topics.values()) {
    for (const { partition, replicas } of partitions) groups.set(`${name}-${partition}`, replicas);
  }
  for (const [name, voters] of groups) {
    const missing = voters.filter((id) => !statuses.some(({ nodeId }) => nodeId === id));
    const needed = Math.floor(voters.length / 2) + 1;
    if (voters.length - missing.length >= needed) continue;
    const silent = missing.map((id) => `node ${id}`).join(', ');
    return (
      `${name} has no majority: it needs ${needed} of ${voters.length} nodes, ` +
      `and there is no response from ${silent}`
    );
  }
  if (statuses.some(({ controllerId }) => controllerId >= 0)) return null;
  return (
    'the cluster has no majority: its nodes run, but have not elected a controller; ' +
    'check the network between their peer ports'
  );
}
