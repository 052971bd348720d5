/** Differential scenarios for topic configs. Each broker supplies its own list of names. */
import { CONFIG_TYPES } from '#src/frontend/kafka/handlers/configs/config-codes.js';
import {
  RESOURCE_BROKER,
  RESOURCE_TOPIC,
} from '#src/frontend/kafka/handlers/configs/config-codes.js';
import { alterConfigsApi } from '#src/protocol/kafka/messages/alter-configs.js';
import { createTopicsApi } from '#src/protocol/kafka/messages/create-topics.js';
import { describeConfigsApi } from '#src/protocol/kafka/messages/describe-configs.js';
import { incrementalAlterConfigsApi } from '#src/protocol/kafka/messages/incremental-alter-configs.js';
import { errorsOf, newTopic, type Probe } from './probe.js';

export const CONFIG_SCENARIOS = { configs, alter };

const INTEGERS = ['-3', '-2', '-1', '0', '1', '9', '1024', '1048576', ' +02000000 ', '1.0', '1e3'];
const VALUES_BY_TYPE: Readonly<Record<number, readonly string[]>> = {
  [CONFIG_TYPES.boolean]: ['true', 'false', ' FALSE ', '0'],
  [CONFIG_TYPES.int]: [...INTEGERS, '2147483647', '2147483648'],
  [CONFIG_TYPES.long]: [...INTEGERS, '9223372036854775807', '9223372036854775808'],
  [CONFIG_TYPES.double]: ['-0.1', '0', '.25', '1', '1e-1', '1.1'],
};
const REPLICA_LISTS = ['*', '0:1', '0:1, 1:1', '0:1,*'];
const VALUES_BY_NAME: Readonly<Record<string, readonly string[]>> = {
  'cleanup.policy': ['compact', 'compact,delete', ' delete ', 'delete,delete', 'DELETE'],
  'compression.type': ['uncompressed', 'none', 'gzip', 'GZIP', 'snappy', 'lz4', ' zstd '],
  'compression.gzip.level': ['10'],
  'compression.lz4.level': ['17', '18'],
  'compression.zstd.level': ['-131073', '-131072', '22', '23'],
  'message.timestamp.type': ['LogAppendTime', 'logappendtime'],
  'leader.replication.throttled.replicas': REPLICA_LISTS,
  'follower.replication.throttled.replicas': REPLICA_LISTS,
};
const OPERATIONS = ['set', 'delete', 'append', 'subtract'];

function describeRequest(resourceType: number, resourceName: string) {
  return { resources: [{ resourceType, resourceName, configurationKeys: null }] };
}

async function describe(probe: Probe, values: Record<string, string>) {
  const request = describeRequest(RESOURCE_TOPIC, await probe.createTopic(values));
  return (await probe.request(describeConfigsApi, request)).results[0]?.configs ?? [];
}

/** The error, or the values as the broker reports them back. */
async function validate(probe: Probe, values: Record<string, string | null>): Promise<string> {
  const topics = [newTopic('validated', values)];
  const response = await probe.request(createTopicsApi, { topics, validateOnly: true });
  const reported = response.topics[0]?.configs?.filter(({ name }) => name in values) ?? [];
  return [errorsOf(response), ...reported.map(({ value }) => `'${value}'`).sort()].join(' ');
}

async function configs(probe: Probe): Promise<void> {
  // The Kafka launcher changes the default of this config.
  const defaults = await describe(probe, { 'file.delete.delay.ms': '60000' });
  for (const { name, value, configType, readOnly } of defaults) {
    await probe.observe(`${name} default`, `'${value}' type ${configType} read-only ${readOnly}`);
    const values = [
      null,
      '',
      'x',
      ...(VALUES_BY_TYPE[configType] ?? []),
      ...(VALUES_BY_NAME[name] ?? []),
    ];
    for (const tried of new Set(values))
      await probe.observe(`${name}=${tried}`, validate(probe, { [name]: tried }));
  }
  const spelled = {
    'segment.ms': ' +07 ',
    preallocate: 'FALSE',
    'cleanup.policy': 'delete, delete',
    'min.cleanable.dirty.ratio': '1',
  };
  for (const { name, value, configSource } of await describe(probe, spelled)) {
    if (name in spelled) await probe.observe(`${name} parsed`, `'${value}' source ${configSource}`);
  }
  const combinations = {
    'removed in Kafka 4': { 'message.format.version': '3.0' },
    'min lag above max lag': { 'min.compaction.lag.ms': '9', 'max.compaction.lag.ms': '5' },
    'local above total retention': { 'local.retention.ms': '9', 'retention.ms': '5' },
  };
  for (const [name, values] of Object.entries(combinations))
    await probe.observe(name, validate(probe, values));
}

async function alter(probe: Probe): Promise<void> {
  const topic = { resourceType: RESOURCE_TOPIC, resourceName: await probe.createTopic() };
  const validateOnly = true;
  const entries = [
    ['retention.ms', '5'],
    ['retention.ms', 'x'],
    ['retention.ms', null],
    ['cleanup.policy', 'delete'],
    ['unknown', '1'],
  ] as const;
  for (const [name, value] of entries) {
    for (const [configOperation, operation] of OPERATIONS.entries()) {
      const resources = [{ ...topic, configs: [{ name, value, configOperation }] }];
      await probe.observeErrors(`${operation} ${name}=${value}`, incrementalAlterConfigsApi, {
        resources,
        validateOnly,
      });
    }
    const resources = [{ ...topic, configs: [{ name, value }] }];
    await probe.observeErrors(`replace ${name}=${value}`, alterConfigsApi, {
      resources,
      validateOnly,
    });
  }
  const entry = { name: 'retention.ms', value: '5', configOperation: 0 };
  const valid = { ...topic, configs: [entry] };
  const requests = {
    'unknown topic': [{ ...valid, resourceName: 'missing' }],
    'illegal topic': [{ ...valid, resourceName: 'a b' }],
    'repeated key': [{ ...topic, configs: [entry, entry] }],
    'no keys': [{ ...topic, configs: [] }],
    broker: [
      {
        resourceType: RESOURCE_BROKER,
        resourceName: '',
        configs: [{ ...entry, name: 'log.retention.ms' }],
      },
    ],
  };
  for (const [name, resources] of Object.entries(requests)) {
    await probe.observeErrors(`set, ${name}`, incrementalAlterConfigsApi, {
      resources,
      validateOnly,
    });
    await probe.observeErrors(`replace, ${name}`, alterConfigsApi, { resources, validateOnly });
  }
  // Kafka 4.3.1 never responds to the same request as AlterConfigs.
  await probe.observeErrors('set, repeated topic', incrementalAlterConfigsApi, {
    resources: [valid, valid],
    validateOnly,
  });
  for (const name of ['', '1', '2', 'a b']) {
    await probe.observeErrors(
      `describe topic '${name}'`,
      describeConfigsApi,
      describeRequest(RESOURCE_TOPIC, name),
    );
    await probe.observeErrors(
      `describe broker '${name}'`,
      describeConfigsApi,
      describeRequest(RESOURCE_BROKER, name),
    );
  }
}
