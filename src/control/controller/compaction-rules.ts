/** The checks of a compacted topic's configs that involve more than one value. Pure. */
import { hasCleanupPolicy } from '../../base/cleanup-policy.js';
import { withDynamicConfigs } from '../image/dynamic-configs.js';
import type { ClusterImage } from '../image/image.js';
import { FEATURE_LEVEL_COMPACTION } from '../image/records.js';
import { type Configs, effectiveConfigs, type TopicDefaults } from '../image/topic-config.js';
import type { Refusal } from '../operations.js';

/** Topics without compaction are exempt: version 0.1.0 stored any pair of lags for them. */
export function refuseCompaction(
  image: ClusterImage,
  configs: Configs,
  defaults: TopicDefaults,
): Refusal | null {
  if (hasCleanupPolicy(configs, 'compact') && image.featureLevel < FEATURE_LEVEL_COMPACTION) {
    const message =
      `cleanup.policy=compact needs feature level ${FEATURE_LEVEL_COMPACTION}, and the cluster ` +
      `is at ${image.featureLevel}. Upgrade all nodes first.`;
    return { error: 'INVALID_CONFIG', message };
  }
  const effective = effectiveConfigs(configs, withDynamicConfigs(defaults, image));
  const min = Number(effective['min.compaction.lag.ms']);
  const max = Number(effective['max.compaction.lag.ms']);
  if (min <= max || !hasCleanupPolicy(effective, 'compact')) return null;
  const message = `min.compaction.lag.ms (${min}) must not exceed max.compaction.lag.ms (${max}).`;
  return { error: 'INVALID_CONFIG', message };
}
