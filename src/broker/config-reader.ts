/** Resolves topic, broker and group configs, with their sources, for the front ends. */
import { DYNAMIC_BROKER_CONFIGS, GROUP_CONFIGS } from '../config/dynamic-config-registry.js';
import { withDynamicConfigs } from '../control/image/dynamic-configs.js';
import type { ClusterImage } from '../control/image/image.js';
import {
  type ConfigEntry,
  type ConfigSource,
  type ConfigSynonym,
  describeConfig,
  describeConfigs,
  type TopicDefaults,
} from '../control/image/topic-config.js';
import type { ConfigReader } from '../service/backend.js';
import type { BrokerConfig, ClusterConfig } from '../config/config.js';
import { defaultSettings, SETTINGS, type SettingInfo } from '../config/settings.js';
import { formatAddress } from '../config/addresses.js';
import { type Listener } from '../config/listeners.js';

/** What topics inherit from this cluster's settings. */
export function topicDefaults({ settings, setNames }: ClusterConfig): TopicDefaults {
  const explicit = Object.fromEntries([...setNames].map((name) => [name, settings[name]]));
  return { defaults: defaultSettings(), explicit };
}

export function configReader(config: BrokerConfig, image: () => ClusterImage): ConfigReader {
  const settings = topicDefaults(config.cluster);
  const ofThisNode = () => withDynamicConfigs(settings, image(), config.nodeId);
  return {
    topic: (configs, names) => describeConfigs(configs, ofThisNode(), names),
    broker: (names) => select(describeBroker(config, ofThisNode()), names),
    clusterDefaults: (names) => {
      const entries = describeBroker(config, withDynamicConfigs(settings, image()));
      // Kafka reports only dynamic defaults. Clients of 0.1.0 also get static settings by name.
      if (names !== null) return select(entries, names);
      return entries
        .filter(({ source }) => source === 'DYNAMIC_DEFAULT_BROKER_CONFIG')
        .map((found) => ({ ...found, synonyms: found.synonyms.slice(0, 1) }));
    },
    group: (groupId, names) => {
      const configs = image().groupConfigs.get(groupId) ?? {};
      const entries = GROUP_CONFIGS.map((info) =>
        describeConfig(info, configs, settings, 'DYNAMIC_GROUP_CONFIG'),
      );
      return select(entries, names);
    },
  };
}

function select(entries: ConfigEntry[], names: readonly string[] | null): ConfigEntry[] {
  const wanted = new Set(names);
  return entries.filter(({ name }) => names === null || wanted.has(name));
}

function describeBroker(config: BrokerConfig, defaults: TopicDefaults): ConfigEntry[] {
  const readOnly = SETTINGS.filter(({ name }) => !DYNAMIC_BROKER_CONFIGS.has(name));
  return [
    ...Array.from(DYNAMIC_BROKER_CONFIGS.values(), (info) => describeConfig(info, {}, defaults)),
    ...readOnly.map((info) => describeSetting(config.cluster, info)),
    ...derivedConfigs(config),
  ];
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
  const listeners = node.listeners.filter(({ protocol }) => protocol === 'kafka');
  // Kafka names a sole listener after its security protocol.
  const isSole = listeners.every(({ name }) => name === 'kafka');
  const list = (value: (listener: Listener) => string): string =>
    listeners
      .map((each) => `${isSole ? securityProtocol(each) : each.name.toUpperCase()}:${value(each)}`)
      .join(',');
  const urls = (key: 'address' | 'advertised') =>
    list(({ [key]: { host, port } }) => `//${formatAddress(host, port)}`);
  const fixed = (name: string, value: string, documentation: string): ConfigEntry =>
    entry(name, value, 'STATIC_BROKER_CONFIG', { type: 'string', documentation, synonyms: [] });
  return [
    fixed('log.dirs', cluster.dataDir, 'Directory for the data of the nodes.'),
    fixed('listeners', urls('address'), 'Listen addresses for Kafka clients.'),
    fixed(
      'advertised.listeners',
      urls('advertised'),
      'Addresses that Metadata responses advertise for this node.',
    ),
    fixed('listener.security.protocol.map', list(securityProtocol), 'Security of each listener.'),
    fixed('process.roles', 'broker,controller', 'Every node has both roles.'),
    ...(cluster.clusterName === null
      ? []
      : [fixed('cluster.name', cluster.clusterName, 'The clusterName of cluster.yml.')]),
  ];
}

function securityProtocol({ tls, sasl }: Listener): string {
  return `${sasl.length > 0 ? 'SASL_' : ''}${tls ? 'SSL' : 'PLAINTEXT'}`;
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
