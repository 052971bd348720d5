/** Validates changes of broker and group configs, and adds their records to the draft. Pure. */
import { DYNAMIC_BROKER_CONFIGS, GROUP_CONFIGS } from '../../config/dynamic-config-registry.js';
import { INPUT_SHAPES } from '../../config/setting-aliases.js';
import { CLUSTER_DEFAULT, refuseDynamicConfigs } from '../image/dynamic-configs.js';
import type { ClusterImage } from '../image/image.js';
import { type Configs, changeConfigs, type TopicDefaults } from '../image/topic-config.js';
import { CONFIGURED_GROUP_ID_LENGTH_MAX, CONFIGURED_GROUPS_MAX } from '../limits.js';
import {
  type AlterDynamicConfigsOp,
  invalidRequest,
  type Outcome,
  type Refusal,
  SUCCESS,
} from '../operations.js';
import { decideInheritedConfigs } from './decide-subscriptions.js';
import type { TopicDecisionContext } from './decide-topics.js';
import type { Draft } from './draft.js';

type Resource = AlterDynamicConfigsOp['resources'][number];
type Changed = { readonly configs: Configs } | Refusal;

export function decideDynamicConfigs(
  draft: Draft,
  { resources }: AlterDynamicConfigsOp,
  context: TopicDecisionContext,
): Outcome[] {
  return resources.map(
    (resource) => draft.atomically(() => alter(draft, resource, context)) ?? SUCCESS,
  );
}

function alter(draft: Draft, resource: Resource, context: TopicDecisionContext): Refusal | null {
  const { image } = draft;
  const { type, name, isReplacement } = resource;
  const stored = (type === 'broker' ? image.brokerConfigs : image.groupConfigs).get(name);
  const change = type === 'broker' ? changeBroker : changeGroup;
  const changed = change(isReplacement ? {} : (stored ?? {}), resource, context.topicDefaults);
  if ('error' in changed) return changed;
  const { configs } = changed;
  if (stored === undefined && Object.keys(configs).length === 0) return null;
  return (
    refuseDynamicConfigs(image) ??
    (stored === undefined ? refuseNewResource(image, resource) : null) ??
    draft.add({ kind: 'dynamic-configs', type, name, configs }) ??
    (type === 'group' ? decideInheritedConfigs(draft, resource, context) : null)
  );
}

function refuseNewResource(image: ClusterImage, { type, name }: Resource): Refusal | null {
  if (type === 'broker') {
    const names = [CLUSTER_DEFAULT, ...Array.from(image.brokers.keys(), String)];
    return names.includes(name) ? null : invalidRequest(`Broker ${name} is not registered.`);
  }
  if (name === '' || name.length > CONFIGURED_GROUP_ID_LENGTH_MAX) {
    return invalidRequest(
      `The id of a group with configs must have 1 to ${CONFIGURED_GROUP_ID_LENGTH_MAX} characters.`,
    );
  }
  if (image.groupConfigs.size < CONFIGURED_GROUPS_MAX) return null;
  const message = `At most ${CONFIGURED_GROUPS_MAX} groups may have configs.`;
  return { error: 'POLICY_VIOLATION', message };
}

function changeBroker(before: Configs, { changes }: Resource, settings: TopicDefaults): Changed {
  const fixed = changes.find(
    ({ name, operation }) => operation !== 'delete' && !DYNAMIC_BROKER_CONFIGS.has(name),
  );
  if (fixed !== undefined) {
    const reason = Object.hasOwn(INPUT_SHAPES, fixed.name)
      ? 'set it in cluster.yml and restart the node'
      : 'it is not one of the settings of cluster.yml';
    return invalidRequest(`Cannot update ${fixed.name} dynamically: ${reason}.`);
  }
  const changed = changeConfigs(before, changes, settings, {
    type: 'broker',
    find: (name) => DYNAMIC_BROKER_CONFIGS.get(name),
  });
  // Kafka reports an invalid broker config as an invalid request.
  return 'error' in changed ? invalidRequest(changed.message) : changed;
}

function changeGroup(before: Configs, { changes }: Resource, settings: TopicDefaults): Changed {
  const setting = (name: string) => Number(settings.explicit[name] ?? settings.defaults[name]);
  const bounded = GROUP_CONFIGS.map((info) =>
    info.brokerSetting === null
      ? info
      : {
          ...info,
          min: setting(`group.${info.name.replace('.', '.min.')}`),
          max: setting(`group.${info.name.replace('.', '.max.')}`),
        },
  );
  const changed = changeConfigs(before, changes, settings, {
    type: 'group',
    find: (name) => bounded.find((info) => info.name === name),
  });
  if ('error' in changed) return changed;
  const effective = (name: string) => Number(changed.configs[name] ?? setting(`group.${name}`));
  for (const type of ['consumer', 'share']) {
    const [session, heartbeat] = [`${type}.session.timeout.ms`, `${type}.heartbeat.interval.ms`];
    if (effective(session) > effective(heartbeat)) continue;
    return { error: 'INVALID_CONFIG', message: `${session} must be greater than ${heartbeat}.` };
  }
  return changed;
}
