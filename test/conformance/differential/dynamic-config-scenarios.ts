/** Differential scenarios for dynamic broker and group configs. */
import { DYNAMIC_BROKER_CONFIGS } from '#src/config/dynamic-config-registry.js';
import {
  RESOURCE_BROKER,
  RESOURCE_GROUP,
  RESOURCE_TOPIC,
} from '#src/frontend/kafka/handlers/configs/config-codes.js';
import { alterConfigsApi } from '#src/protocol/kafka/messages/alter-configs.js';
import { describeConfigsApi } from '#src/protocol/kafka/messages/describe-configs.js';
import { incrementalAlterConfigsApi } from '#src/protocol/kafka/messages/incremental-alter-configs.js';
import { listConfigResourcesApi } from '#src/protocol/kafka/messages/list-config-resources.js';
import { waitFor } from '../../support/wait-for.js';
import { errorsOf, type Probe, TIMEOUT_MS } from './probe.js';

export const DYNAMIC_CONFIG_SCENARIOS = {
  'broker configs': brokerConfigs,
  precedence,
  'group configs': groupConfigs,
};

type Resource = { readonly resourceType: number; readonly resourceName: string };

const CLUSTER = { resourceType: RESOURCE_BROKER, resourceName: '' };
const BROKER = { resourceType: RESOURCE_BROKER, resourceName: '1' };

/** `name=value` sets a config, and `name` deletes it. */
function requestOf(resource: Resource, change: string, validateOnly: boolean) {
  const [name = '', value = null] = change.split('=');
  const configs = [{ name, value, configOperation: value === null ? 1 : 0 }];
  return { resources: [{ ...resource, configs }], validateOnly };
}

function validate(probe: Probe, label: string, resource: Resource, change: string) {
  const request = requestOf(resource, change, true);
  return probe.observeErrors(`${label} ${change}`, incrementalAlterConfigsApi, request);
}

async function describe(probe: Probe, resource: Resource, name: string) {
  const resources = [{ ...resource, configurationKeys: null }];
  const response = await probe.request(describeConfigsApi, { resources, includeSynonyms: true });
  const entry = response.results[0]?.configs.find((config) => config.name === name);
  if (entry === undefined) return errorsOf(response);
  const synonyms = entry.synonyms.map((s) => `${s.source}:${s.name}=${s.value}`);
  return `${entry.value} source ${entry.configSource} read-only ${entry.readOnly} [${synonyms}]`;
}

/** Kafka applies a change after it has responded. */
async function alter(
  probe: Probe,
  resource: Resource,
  change: string,
  read: () => Promise<string>,
) {
  const before = await read();
  await probe.request(incrementalAlterConfigsApi, requestOf(resource, change, false));
  await waitFor(change, async () => (await read()) !== before, { timeoutMs: TIMEOUT_MS });
}

async function brokerConfigs(probe: Probe): Promise<void> {
  const changes = [
    ...['5', '-1', '-2', 'x', '', '9223372036854775807'].map(
      (value) => `log.retention.ms=${value}`,
    ),
    'log.retention.ms',
    'log.retention.hours=1',
    'message.max.bytes=-1',
    'compression.type=zstd',
    'compression.type=none',
    'min.insync.replicas=2',
    'auto.create.topics.enable=true',
    'auto.create.topics.enable',
    'num.partitions=2',
    'num.io.threads=8',
    'max.connections=1000',
    'producer.id.expiration.ms=60000',
    'unknown=1',
    'unknown',
  ];
  for (const change of changes) {
    await validate(probe, 'cluster', CLUSTER, change);
    await validate(probe, 'broker', BROKER, change);
  }
  for (const resourceName of ['2', '-1', 'x']) {
    await validate(probe, `id ${resourceName}`, { ...BROKER, resourceName }, 'log.roll.ms=5');
  }
  const resources = [
    {
      ...BROKER,
      configurationKeys: [...DYNAMIC_BROKER_CONFIGS.keys(), 'auto.create.topics.enable'],
    },
  ];
  const { results } = await probe.request(describeConfigsApi, { resources });
  for (const { name, configType, readOnly } of results[0]?.configs ?? []) {
    await probe.observe(`describe ${name}`, `type ${configType} read-only ${readOnly}`);
  }
}

async function precedence(probe: Probe): Promise<void> {
  const topic = { resourceType: RESOURCE_TOPIC, resourceName: await probe.createTopic() };
  const ofTopic = () => describe(probe, topic, 'max.message.bytes');
  const steps = [
    ['set cluster', CLUSTER, 'message.max.bytes=2000'],
    ['set broker', BROKER, 'message.max.bytes=3000'],
    ['set topic', topic, 'max.message.bytes=4000'],
    ['delete topic', topic, 'max.message.bytes'],
    ['delete broker', BROKER, 'message.max.bytes'],
    ['delete cluster', CLUSTER, 'message.max.bytes'],
  ] as const;
  for (const [step, resource, change] of steps) {
    await alter(probe, resource, change, ofTopic);
    // Kafka updates the synonyms before the value.
    await waitFor(step, async () => /^(\d+) [^=]*=\1\b/.test(await ofTopic()));
    await probe.observe(`${step}: topic`, ofTopic());
    await probe.observe(`${step}: broker`, describe(probe, BROKER, 'message.max.bytes'));
    await probe.observe(`${step}: cluster`, describe(probe, CLUSTER, 'message.max.bytes'));
  }
}

async function groupConfigs(probe: Probe): Promise<void> {
  const group = { resourceType: RESOURCE_GROUP, resourceName: probe.unusedName('g') };
  const session = 'consumer.session.timeout.ms';
  const changes = [
    ...[44_999, 45_000, 60_000, 60_001, 'x'].map((value) => `${session}=${value}`),
    ...[4_999, 5_000, 15_000, 15_001].map((value) => `consumer.heartbeat.interval.ms=${value}`),
    'share.session.timeout.ms=50000',
    'unknown=1',
    'unknown',
  ];
  for (const change of changes) await validate(probe, 'alter', group, change);
  const valid = `${session}=50000`;
  const unnamed = { ...group, resourceName: '' };
  await validate(probe, 'empty id', unnamed, valid);
  await probe.observe('describe empty id', describe(probe, unnamed, session));
  await probe.observeErrors('replace', alterConfigsApi, requestOf(group, valid, true));
  const read = () => describe(probe, group, session);
  for (const change of [valid, session]) {
    await alter(probe, group, change, read);
    await probe.observe(`describe after ${change}`, read());
    const { configResources } = await probe.request(listConfigResourcesApi, {
      resourceTypes: [RESOURCE_GROUP],
    });
    const isListed = configResources.some(
      ({ resourceName }) => resourceName === group.resourceName,
    );
    await probe.observe(`listed after ${change}`, String(isListed));
  }
}
