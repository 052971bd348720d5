/** Derives the settings of a consumer group (KIP-848) from its configs and the broker settings. */
import type { BrokerSettings } from '../../config/settings.js';
import { groupConfig } from '../../control/image/dynamic-configs.js';
import type { ClusterImage } from '../../control/image/image.js';
import type { ConsumerSettings } from '../../groups/consumer/consumer-environment.js';

export function consumerSettings(
  settings: BrokerSettings,
  image: ClusterImage,
  groupId: string,
): ConsumerSettings {
  const effective = (name: 'session.timeout.ms' | 'heartbeat.interval.ms'): number => {
    const value =
      groupConfig(image, groupId, `consumer.${name}`) ?? settings[`group.consumer.${name}`];
    // The bounds may have changed since the group config was set.
    return Math.min(
      Math.max(value, settings[`group.consumer.min.${name}`]),
      settings[`group.consumer.max.${name}`],
    );
  };
  return {
    sessionTimeoutMs: effective('session.timeout.ms'),
    heartbeatIntervalMs: effective('heartbeat.interval.ms'),
    maxSize: settings['group.consumer.max.size'],
    assignors: settings['group.consumer.assignors'].split(','),
    migrationPolicy: settings['group.consumer.migration.policy'],
  };
}
