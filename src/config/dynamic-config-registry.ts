/** The broker and group configs that can be changed at run time. */
import { parseOffsetReset } from './offset-reset.js';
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
  config(
    'share.auto.offset.reset',
    'string',
    'Start in a new topic: latest, earliest, or an age such as by_duration:PT1H.',
    {
      fixedDefault: 'latest',
      check: (value) =>
        parseOffsetReset(value) === null
          ? 'Value must be latest, earliest or by_duration:PnDTnHnMn.nS'
          : null,
    },
  ),
  config('share.heartbeat.interval.ms', 'int', 'Heartbeat interval given to the members.', {
    brokerSetting: 'group.share.heartbeat.interval.ms',
  }),
  config('share.renew.acknowledge.enable', 'boolean', 'Whether members may renew their locks.', {
    fixedDefault: 'true',
    choices: ['true', 'false'],
  }),
  config('share.session.timeout.ms', 'int', 'Time without a heartbeat that removes a member.', {
    brokerSetting: 'group.share.session.timeout.ms',
  }),
  ...Object.values(SHARE_SYNONYMS),
  ...INHERITED_CONFIGS,
];
