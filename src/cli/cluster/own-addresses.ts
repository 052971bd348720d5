/**
 * The addresses that only a node itself knows, as in a container. They come from the flags or the
 * environment of `lograft broker`, so that all nodes can share one cluster.yml.
 */
import type { NodeId } from '../../base/units.js';
import type { LoadOptions } from '../../config/config.js';
import { flagOverride } from '../../config/config-overrides.js';
import { usage } from '../options.js';

/** Other commands warn that they ignore these. */
const BROKER_VARIABLES = /^LOGRAFT_(NODE_ID|ADVERTISED_HOST|ADVERTISED_LISTENERS)$/;
/** `NAME=HOST:PORT`, or `NAME://HOST:PORT` as in Kafka. */
const ENTRY = /^([A-Za-z][\w-]*)(?:=|:\/\/)(?:\[([^\]]+)\]|([^:[\]]+))(?::(\d+))?$/;

export type OwnAddresses = {
  readonly advertisedHost?: string;
  readonly advertisedListeners?: string;
};

/** Throws USAGE. */
export function withOwnAddresses(
  options: LoadOptions,
  nodeId: NodeId,
  { advertisedHost = '', advertisedListeners = '' }: OwnAddresses,
): LoadOptions {
  const own = (label: string, path: readonly string[], value = '') =>
    value === '' ? [] : [flagOverride(label, ['nodes', String(nodeId), ...path], value)];
  const overrides = own(`--advertised-host ${advertisedHost}`, ['advertisedHost'], advertisedHost);
  for (const entry of advertisedListeners.match(/[^\s,]+/g) ?? []) {
    const label = `--advertised-listeners ${entry}`;
    const [, name, ipv6, host = ipv6, port] = ENTRY.exec(entry) ?? [];
    if (name === undefined) throw usage(`${label}: expected NAME=HOST or NAME=HOST:PORT`);
    if (port !== undefined && options.basePort !== undefined) {
      throw usage(`${label}: --base-port sets all ports`, 'use --set basePort=PORT instead');
    }
    overrides.push(
      ...own(label, ['listeners', name, 'advertisedHost'], host),
      ...own(label, ['listeners', name, 'advertisedPort'], port),
    );
  }
  const variables = Object.entries(options.env).filter(([name]) => !BROKER_VARIABLES.test(name));
  return { ...options, env: Object.fromEntries(variables), overrides };
}
