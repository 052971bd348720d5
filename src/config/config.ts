/**
 * Builds a complete, validated cluster configuration. Errors name their source and the remedy. Runs
 * on the main thread before startup. Precedence:
 *
 *     --set k=v   >   LOGRAFT_K=v   >   cluster.yml   >   the default in the registry
 */
import { existsSync, readFileSync } from 'node:fs';
import { dirname, join, sep } from 'node:path';
import { LograftError } from '../base/errors.js';
import { detectEncoding } from '../base/text-encoding.js';
import type { NodeId } from '../base/units.js';
import { normalHost } from './addresses.js';
import { checkNodes } from './check-nodes.js';
import { parseClusterFile } from './config-file.js';
import type { Override, Warn } from './config-overrides.js';
import { overridesOf } from './config-overrides.js';
import type { ClusterFile, NodeEntry } from './config-schema.js';
import type { ParsedClusterFile } from './config-source.js';
import {
  DEFAULT_BASE_PORT,
  DEFAULT_DATA_DIR,
  DEFAULT_HOST,
  HTTP_PORT_SHIFT,
  PEER_PORT_SHIFT,
  packagedConfigFile,
} from './defaults.js';
import { cleartextWarnings, refuseOpenPorts } from './exposure.js';
import { defaultListeners } from './listeners.js';
import type { NodeConfig } from './node.js';
import { resolveListeners } from './resolve-listeners.js';
import { resolveSecurity } from './resolve-security.js';
import { type SecurityConfig, withNodeId } from './security-config.js';
import {
  type BrokerSettings,
  defaultSettings,
  REPLICATION_FACTORS,
  type SettingName,
} from './settings.js';
import { resolveUserPath } from './user-path.js';

const DEFAULT_NODES: readonly NodeEntry[] = [{ id: 1 }, { id: 2 }, { id: 3 }];

export type { NodeConfig };

export type ClusterConfig = {
  readonly clusterName: string | null;
  /** Absolute path of the file that was read. */
  readonly configFile: string;
  /** Absolute path. */
  readonly dataDir: string;
  /** Ascending by id, at least one. */
  readonly nodes: readonly NodeConfig[];
  /** Initial voters of the metadata group: the ids of `nodes`. */
  readonly voters: readonly NodeId[];
  readonly security: SecurityConfig;
  readonly settings: BrokerSettings;
  /** Settings that were set explicitly, which DescribeConfigs reports as such. */
  readonly setNames: ReadonlySet<SettingName>;
};

export type BrokerConfig = {
  readonly nodeId: NodeId;
  readonly node: NodeConfig;
  /** `dataDir/node-<id>`, absolute. */
  readonly nodeDir: string;
  readonly cluster: ClusterConfig;
};

export type LoadOptions = {
  /** Path of a cluster.yml; without it `./cluster.yml`, and without that the packaged one. */
  readonly file?: string | undefined;
  readonly cwd: string;
  readonly env: Readonly<Record<string, string | undefined>>;
  /** `k=v` as given to `--set`; later ones win. */
  readonly sets?: readonly string[] | undefined;
  /** From other flags. They win over `sets`. */
  readonly overrides?: readonly Override[];
  readonly dataDir?: string | undefined;
  /** Use nodes 1..N instead of the list in the file. */
  readonly nodeCount?: number | undefined;
  /** Derive every port from this one, ignoring the ports in the file. */
  readonly basePort?: number | undefined;
  /** Allow ports without authentication on addresses other than loopback. */
  readonly isInsecure?: boolean | undefined;
  /** Called for input that is risky or ignored, such as an unknown variable. */
  readonly warn?: Warn;
};

/** Reads, overlays, validates and completes. Throws LograftError CONFIG_INVALID. */
export function loadClusterConfig(options: LoadOptions): ClusterConfig {
  const configFile = findConfigFile(options.cwd, options.file);
  return clusterConfigOf(configFile, readConfigText(configFile), options);
}

/** Like {@link loadClusterConfig} for the text of a file, which need not exist. */
export function clusterConfigOf(
  configFile: string,
  text: string,
  options: LoadOptions,
): ClusterConfig {
  const overrides = [
    ...overridesOf(options.env, options.sets ?? [], options.warn),
    ...(options.overrides ?? []),
  ];
  const parsed = parseClusterFile(configFile, text, overrides, options.warn);
  const file = parsed.value;
  const nodes = completeNodes(parsed, options);
  const settings: BrokerSettings = { ...defaultSettings(), ...file.settings };
  fitReplication(settings, nodes.length, overrides);
  checkSettings(settings, parsed);
  checkNodes(parsed, nodes);
  const security = resolveSecurity(parsed, dirname(configFile));
  if (options.isInsecure !== true) refuseOpenPorts(parsed, nodes, security.peers);
  for (const warning of cleartextWarnings(parsed, nodes)) options.warn?.(warning);
  return {
    clusterName: file.clusterName ?? null,
    configFile,
    dataDir: dataDirectory(file, configFile, options),
    nodes,
    voters: nodes.map((node) => node.id),
    security,
    settings,
    setNames: new Set(Object.keys(file.settings ?? {}) as SettingName[]),
  };
}

/** Absolute path of the cluster.yml to use. Throws CONFIG_INVALID when a named one is missing. */
function findConfigFile(cwd: string, named?: string): string {
  if (named !== undefined) {
    const path = resolveUserPath(cwd, named);
    if (!existsSync(path)) throw invalid(`there is no config file ${path}`);
    return path;
  }
  const local = join(cwd, 'cluster.yml');
  return existsSync(local) ? local : packagedConfigFile();
}

/**
 * `dataDir` is relative to the config file. For the packaged file of an installed copy it is
 * relative to the working directory, because npm may delete anything inside node_modules.
 */
function dataDirectory(file: ClusterFile, configFile: string, options: LoadOptions): string {
  if (options.dataDir !== undefined) return resolveUserPath(options.cwd, options.dataDir);
  const isInstalledCopy =
    configFile === packagedConfigFile() && configFile.includes(`${sep}node_modules${sep}`);
  const beside = isInstalledCopy ? options.cwd : dirname(configFile);
  return resolveUserPath(beside, file.dataDir ?? DEFAULT_DATA_DIR);
}

function readConfigText(path: string): string {
  try {
    const bytes = readFileSync(path);
    return new TextDecoder(detectEncoding(bytes)?.encoding).decode(bytes);
  } catch (cause) {
    const reason = (cause as NodeJS.ErrnoException).code ?? String(cause);
    throw new LograftError('CONFIG_INVALID', `cannot read ${path}: ${reason}`, undefined, {
      cause,
    });
  }
}

function completeNodes(parsed: ParsedClusterFile, options: LoadOptions): NodeConfig[] {
  const file = parsed.value;
  const listed = file.nodes ?? DEFAULT_NODES;
  // Ids and ports are counted from the same node, whether it is called 1 or 0.
  const firstId = listed.some(({ id }) => id === 0) ? 0 : 1;
  const entries = chosenEntries(listed, firstId, options.nodeCount);
  const basePort = options.basePort ?? file.basePort ?? DEFAULT_BASE_PORT;
  const isDerived = options.basePort !== undefined;
  const nodes = entries
    .map((entry) => completeNode(entry, file, basePort + entry.id - firstId, isDerived))
    .sort((a, b) => a.id - b.id);
  return resolveListeners({ parsed, nodes, firstId, isDerived });
}

function chosenEntries(entries: readonly NodeEntry[], firstId: number, count: number | undefined) {
  if (count === undefined) return entries;
  return Array.from({ length: count }, (_, i) => {
    const id = firstId + i;
    return entries.find((entry) => entry.id === id) ?? { id };
  });
}

function completeNode(
  entry: NodeEntry,
  file: ClusterFile,
  port: number,
  isDerived: boolean,
): NodeConfig {
  const host = normalHost(withNodeId(entry.host ?? file.host ?? DEFAULT_HOST, entry.id));
  const own = isDerived ? { id: entry.id } : entry;
  const kafkaPort = own.kafkaPort ?? port;
  const node = {
    id: entry.id,
    host,
    kafkaPort,
    peerPort: own.peerPort ?? port + PEER_PORT_SHIFT,
    httpPort: own.httpPort ?? port + HTTP_PORT_SHIFT,
    advertisedHost: withNodeId(entry.advertisedHost ?? host, entry.id),
    advertisedPort: own.advertisedPort ?? kafkaPort,
    rack: entry.rack ?? null,
  };
  return { ...node, listeners: defaultListeners(node) };
}

/**
 * Lowers a replication factor from the file or the defaults to the node count, so that `--nodes 1`
 * works. An override that exceeds the node count is an error.
 */
function fitReplication(
  settings: BrokerSettings,
  nodeCount: number,
  overrides: readonly Override[],
): void {
  for (const name of REPLICATION_FACTORS) {
    if (settings[name] <= nodeCount) continue;
    const override = overrides.findLast((o) => o.path[0] === 'settings' && o.path[1] === name);
    if (override !== undefined) {
      throw invalid(`${override.label}: there are only ${nodeCount} nodes to hold replicas`);
    }
    settings[name] = nodeCount;
  }
}

/** In each pair the first setting must be less than the second. */
const ORDERED: readonly (readonly [SettingName, SettingName])[] = [
  ['raft.heartbeat.interval.ms', 'raft.election.timeout.ms'],
  ['broker.heartbeat.interval.ms', 'broker.session.timeout.ms'],
  ['group.min.session.timeout.ms', 'group.max.session.timeout.ms'],
  ['group.consumer.heartbeat.interval.ms', 'group.consumer.session.timeout.ms'],
  ['group.share.heartbeat.interval.ms', 'group.share.session.timeout.ms'],
];

const BOUNDED = [
  ['group.consumer', 'session.timeout.ms'],
  ['group.consumer', 'heartbeat.interval.ms'],
  ['group.share', 'session.timeout.ms'],
  ['group.share', 'heartbeat.interval.ms'],
] as const;

function checkSettings(settings: BrokerSettings, parsed: ParsedClusterFile): void {
  for (const [prefix, suffix] of BOUNDED) {
    const name = `${prefix}.${suffix}` as const;
    const [min, max] = [`${prefix}.min.${suffix}`, `${prefix}.max.${suffix}`] as const;
    if (settings[min] <= settings[name] && settings[name] <= settings[max]) continue;
    throw invalid(
      `${parsed.where(['settings', name])}: ${name} (${settings[name]}) must be between ` +
        `${min} (${settings[min]}) and ${max} (${settings[max]})`,
    );
  }
  for (const [less, more] of ORDERED) {
    if (settings[less] < settings[more]) continue;
    throw invalid(
      `${parsed.where(['settings', less])}: ${less} (${settings[less]}) must be less than ` +
        `${more} (${settings[more]})`,
    );
  }
}

function invalid(message: string): LograftError {
  return new LograftError('CONFIG_INVALID', message);
}
