/** Reads the dynamic broker and group configs of an image. Pure. */
import type { NodeId } from '../../base/units.js';
import type { Refusal } from '../operations.js';
import type { ClusterImage } from './image.js';
import { FEATURE_LEVEL_DYNAMIC_CONFIGS } from './records.js';
import type { TopicDefaults } from './topic-config.js';

/** The broker resource whose configs apply to all brokers. */
export const CLUSTER_DEFAULT = '';

/** Adds the dynamic configs to static settings. Without a node, only the cluster defaults. */
export function withDynamicConfigs(
  settings: TopicDefaults,
  { brokerConfigs }: ClusterImage,
  nodeId?: NodeId,
): TopicDefaults {
  return {
    ...settings,
    cluster: brokerConfigs.get(CLUSTER_DEFAULT),
    broker: nodeId === undefined ? undefined : brokerConfigs.get(String(nodeId)),
  };
}

/** Undefined if the group uses the broker's default. */
export function groupConfig(
  image: ClusterImage,
  groupId: string,
  name: `${'consumer' | 'share'}.${'session.timeout.ms' | 'heartbeat.interval.ms'}`,
): number | undefined {
  const value = image.groupConfigs.get(groupId)?.[name];
  return value === undefined ? undefined : Number(value);
}

/** Null once every node can read dynamic configs. */
export function refuseDynamicConfigs({ featureLevel }: ClusterImage): Refusal | null {
  if (featureLevel >= FEATURE_LEVEL_DYNAMIC_CONFIGS) return null;
  return {
    error: 'UNSUPPORTED_VERSION',
    message:
      `Broker and group configs need feature level ${FEATURE_LEVEL_DYNAMIC_CONFIGS}, and the ` +
      `cluster is at ${featureLevel}. Upgrade all nodes first.`,
  };
}
