/**
 * `--set k=v` and LOGRAFT_… variables as values at a path of cluster.yml. A key is a setting
 * (`num.partitions`), a key of the file (`dataDir`) or one of a node (`nodes.2.rack`). A
 * misspelled key is an error that names the right one. Other unknown variables cause a warning.
 *
 *     num.partitions = LOGRAFT_NUM_PARTITIONS     basePort = LOGRAFT_BASE_PORT
 *     nodes.2.advertisedHost = LOGRAFT_NODES_2_ADVERTISED_HOST
 */
import { LograftError } from '../base/errors.js';
import { allowedKeys, nearestName, shapeAt } from './config-schema.js';

export type Override = {
  /** How the user gave it: `--set num.partitions=6`. */
  readonly label: string;
  /** `nodes` paths carry the node's id, not its index in the list. */
  readonly path: readonly string[];
  readonly value: string;
  /** Higher wins; cluster.yml has 0. */
  readonly precedence: number;
};

export type Warn = (message: string) => void;

const PRECEDENCE = { environment: 1, commandLine: 2 } as const;

const ENV_PREFIX = 'LOGRAFT_';
/** Variables of the client, the supervisor, the build and the tests, which are not settings. */
const RESERVED = /^LOGRAFT_(BOOT_ID$|CACHE$|(CLIENT|SUPERVISOR|BUILD|GLIBC|TEST|FUZZ)_)/;
const TYPO_DISTANCE_MAX = 3;
/** Short names resemble each other by chance: PORT is not a misspelling of HOST. */
const LETTERS_PER_TYPO = 6;
const PLAIN_KEYS = ['clusterName', 'dataDir', 'host', 'basePort'];

/** In rising precedence: the environment first, then `sets` in their order. */
export function overridesOf(
  env: Readonly<Record<string, string | undefined>>,
  sets: readonly string[],
  warn?: Warn,
): readonly Override[] {
  return [...environmentOverrides(env, warn), ...sets.map(setOverride)];
}

/** The variable that sets `key`. */
export function environmentName(key: string): string {
  const words = key.replaceAll(/([a-z])([A-Z])/g, '$1_$2').replaceAll(/[.-]/g, '_');
  return `${ENV_PREFIX}${words.toUpperCase()}`;
}

export function flagOverride(label: string, path: readonly string[], text: string): Override {
  return { label, path, value: text.trim(), precedence: PRECEDENCE.commandLine };
}

function setOverride(text: string): Override {
  const equals = text.indexOf('=');
  if (equals < 1) throw invalid(`--set ${text}: expected KEY=VALUE, such as num.partitions=6`);
  const key = text.slice(0, equals).trim();
  const path = pathOf(key);
  if (path === undefined) {
    const nearest = nearestName(key, knownKeys());
    const advice = nearest === undefined ? '' : `; did you mean "${nearest}"?`;
    throw invalid(`--set ${text}: there is no setting "${key}"${advice}`);
  }
  return flagOverride(`--set ${text}`, path, text.slice(equals + 1));
}

function environmentOverrides(
  env: Readonly<Record<string, string | undefined>>,
  warn?: Warn,
): Override[] {
  const keys = new Map(knownKeys().map((key) => [environmentName(key), key]));
  const found: Override[] = [];
  for (const [name, text] of Object.entries(env)) {
    if (!name.startsWith(ENV_PREFIX) || RESERVED.test(name) || text === undefined) continue;
    if (isServiceLink(name, text)) continue;
    const key = keys.get(name) ?? nodeKey(name) ?? '';
    const path = pathOf(key);
    if (path !== undefined) {
      const precedence = PRECEDENCE.environment;
      found.push({ label: `${name}=${text}`, path, value: text.trim(), precedence });
      continue;
    }
    // Other programs may use the prefix, so only what looks like a typo is refused.
    const typos = Math.floor((name.length - ENV_PREFIX.length) / LETTERS_PER_TYPO);
    const nearest = nearestName(name, [...keys.keys()], Math.min(typos, TYPO_DISTANCE_MAX));
    if (nearest !== undefined) {
      throw invalid(`${name}: there is no such setting; did you mean ${nearest}?`);
    }
    warn?.(`${name} is not a setting and is ignored; see \`lograft broker --list-settings\``);
  }
  return found;
}

/**
 * Kubernetes gives every pod these variables for each service named `lograft` or `lograft-…`.
 * Only the value tells the service `lograft-base` from the setting LOGRAFT_BASE_PORT.
 */
function isServiceLink(name: string, value: string): boolean {
  return (
    /_SERVICE_(HOST$|PORT$|PORT_.)|_PORT_\d+_(TCP|UDP|SCTP)(_(PROTO|PORT|ADDR))?$/.test(name) ||
    (name.endsWith('_PORT') && /^(tcp|udp|sctp):\/\//.test(value))
  );
}

function nodeKey(name: string): string | undefined {
  const match = /^LOGRAFT_NODES_(\d+)_(.+)$/.exec(name);
  const key = allowedKeys(['nodes']).find(
    (k) => environmentName(k) === `${ENV_PREFIX}${match?.[2]}`,
  );
  return match === null || key === undefined ? undefined : `nodes.${match[1]}.${key}`;
}

function knownKeys(): string[] {
  return [...allowedKeys(['settings']), ...PLAIN_KEYS];
}

function pathOf(key: string): readonly string[] | undefined {
  const bare = key.startsWith('settings.') ? key.slice('settings.'.length) : key;
  if (allowedKeys(['settings']).includes(bare)) return ['settings', bare];
  if (PLAIN_KEYS.includes(key)) return [key];
  if (!/^nodes\.\d+\.(listeners\.[A-Za-z][\w-]*\.)?\w+$/.test(key)) return undefined;
  if (/^nodes\.\d+\.(id|listeners)$/.test(key)) return undefined;
  const path = key.split('.');
  return shapeAt(['nodes', 0, ...path.slice(2)]) === undefined ? undefined : path;
}

function invalid(message: string): LograftError {
  return new LograftError(
    'CONFIG_INVALID',
    message,
    '`lograft broker --list-settings` lists all settings',
  );
}
