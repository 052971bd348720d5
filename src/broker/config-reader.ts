/** Resolves topic configs and broker settings, with their sources, for DescribeConfigs. */
import {
  type ConfigEntry,
  type ConfigSource,
  type ConfigSynonym,
  describeConfigs,
  type TopicDefaults,
} from '../control/image/topic-config.js';
import type { ConfigReader } from '../service/backend.js';
import type { BrokerConfig, ClusterConfig } from '../config/config.js';
import { defaultSettings, SETTINGS, type SettingInfo } from '../config/settings.js';

/** What topics inherit from this cluster's settings. */
export function topicDefaults({ settings, setNames }: ClusterConfig): TopicDefaults {
  const explicit = Object.fromEntries([...setNames].map((name) => [name, settings[name]]));
  return { defaults: defaultSettings(), explicit };
}

export function configReader(config: BrokerConfig): ConfigReader {
  const { cluster } = config;
  const defaults = topicDefaults(cluster);
  return {
    topic: (configs, names) => describeConfigs(configs, defaults, names),
    broker: (names) => {
      const wanted = names === null ? null : new Set(names);
      return [
        ...SETTINGS.map((info) => describeSetting(cluster, info)),
        ...derivedConfigs(config),
      ].filter(({ name }) => wanted === null || wanted.has(name));
    },
  };
}

function describeSetting({ settings, setNames }: ClusterConfig, info: SettingInfo): ConfigEntry {
  const { name, type, doc } = info;
  const value = String(settings[name]);
  const source: ConfigSource = setNames.has(name) ? 'STATIC_BROKER_CONFIG' : 'DEFAULT_CONFIG';
  const inherited: ConfigSynonym = {
    name,
    value: String(info.defaultValue),
    source: 'DEFAULT_CONFIG',
  };
  const synonyms = setNames.has(name) ? [{ name, value, source }, inherited] : [inherited];
  return entry(name, value, source, { type, documentation: doc, synonyms });
}

/** Kafka broker configs that are derived from the cluster layout. */
function derivedConfigs({ cluster, node }: BrokerConfig): ConfigEntry[] {
  const { host, kafkaPort, advertisedHost, advertisedPort } = node;
  const fixed = (name: string, value: string, documentation: string): ConfigEntry =>
    entry(name, value, 'STATIC_BROKER_CONFIG', { type: 'string', documentation, synonyms: [] });
  return [
    fixed('log.dirs', cluster.dataDir, 'Directory for the data of the nodes.'),
    fixed('listeners', `PLAINTEXT://${host}:${kafkaPort}`, 'Listen address for Kafka clients.'),
    fixed(
      'advertised.listeners',
      `PLAINTEXT://${advertisedHost}:${advertisedPort}`,
      'Address that Metadata responses advertise for this node.',
    ),
    fixed('process.roles', 'broker,controller', 'Every node has both roles.'),
    ...(cluster.clusterName === null
      ? []
      : [fixed('cluster.name', cluster.clusterName, 'The clusterName of cluster.yml.')]),
  ];
}

function entry(
  name: string,
  value: string,
  source: ConfigSource,
  more: Pick<ConfigEntry, 'type' | 'documentation' | 'synonyms'>,
): ConfigEntry {
  const isDefault = source === 'DEFAULT_CONFIG';
  return { name, value, source, isDefault, isReadOnly: true, isSensitive: false, ...more };
}
