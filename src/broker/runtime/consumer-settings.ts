/** Derives the settings of a consumer or share group from its configs and the broker settings. */
import type { BrokerSettings } from '../../config/settings.js';
import { groupConfig } from '../../control/image/dynamic-configs.js';
import type { ClusterImage } from '../../control/image/image.js';
import type { ConsumerSettings } from '../../groups/consumer/consumer-environment.js';

export function consumerSettings(
  settings: BrokerSettings,
  image: ClusterImage,
  groupId: string,
  type: 'consumer' | 'share' = 'consumer',
): ConsumerSettings {
  const effective = (name: 'session.timeout.ms' | 'heartbeat.interval.ms'): number => {
    const value =
      groupConfig(image, groupId, `${type}.${name}`) ?? settings[`group.${type}.${name}`];
    // The bounds may have changed since the group config was set.
    return Math.min(
      Math.max(value, settings[`group.${type}.min.${name}`]),
      settings[`group.${type}.max.${name}`],
    );
  };
  return {
    sessionTimeoutMs: effective('session.timeout.ms'),
    heartbeatIntervalMs: effective('heartbeat.interval.ms'),
    maxSize: settings[`group.${type}.max.size`],
    assignors: settings['group.consumer.assignors'].split(','),
    migrationPolicy: settings['group.consumer.migration.policy'],
  };
}
