/** The broker and group configs that can be changed at run time. */
import { SETTING_SHAPES } from './settings.js';
import { INHERITED_CONFIGS, SHARE_SYNONYMS } from './subscription-configs.js';
import { config, TOPIC_CONFIGS, type TopicConfigInfo } from './topic-config-registry.js';

const PRODUCER_EXPIRATION = config(
  'producer.id.expiration.ms',
  'long',
  SETTING_SHAPES['producer.id.expiration.ms'].description,
  { brokerSetting: 'producer.id.expiration.ms', min: 1 },
);

/** By broker-level name. Most are the defaults of topic configs. */
export const DYNAMIC_BROKER_CONFIGS: ReadonlyMap<string, TopicConfigInfo> = new Map(
  [...TOPIC_CONFIGS, PRODUCER_EXPIRATION].flatMap((info) => {
    const name = info.brokerSetting ?? info.dynamicDefault;
    return name === null ? [] : [[name, { ...info, name }]];
  }),
);

export const GROUP_CONFIGS: readonly TopicConfigInfo[] = [
  config('consumer.heartbeat.interval.ms', 'int', 'Heartbeat interval given to the members.', {
    brokerSetting: 'group.consumer.heartbeat.interval.ms',
  }),
  config('consumer.session.timeout.ms', 'int', 'Time without a heartbeat that removes a member.', {
    brokerSetting: 'group.consumer.session.timeout.ms',
  }),
  ...Object.values(SHARE_SYNONYMS),
  ...INHERITED_CONFIGS,
];
