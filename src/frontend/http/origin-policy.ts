/**
 * The Host and Origin policy. A node on loopback trusts all local clients, but a local browser also
 * runs untrusted pages. They can send simple requests to any address, or point their own host name
 * at loopback (DNS rebinding). The Origin and Host headers reveal both.
 */
import { isIP } from 'node:net';
import { isLoopback } from '../../config/addresses.js';
import type { BrokerConfig } from '../../config/config.js';
import type { Listener } from '../../config/listeners.js';

export type OriginPolicy = {
  /** `Host` is an IP address, or a name that another site cannot own. */
  isAllowedHost(host: string): boolean;
  /** `Origin` is a page served from this machine. */
  isAllowedOrigin(origin: string): boolean;
};

const ALLOW_ALL: OriginPolicy = { isAllowedHost: () => true, isAllowedOrigin: () => true };

/** Returns the policy of each of the node's listeners. */
export function originPolicies(config: BrokerConfig): (listener: Listener) => OriginPolicy {
  const { listeners } = config.node;
  const policies = new Map(listeners.map((each) => [each.name, originPolicyOf(config, each)]));
  return ({ name }) => policies.get(name) as OriginPolicy;
}

/** A listener that is not on loopback allows every host and origin. */
function originPolicyOf({ cluster }: BrokerConfig, listener: Listener): OriginPolicy {
  if (!isLoopback(listener.address.host)) return ALLOW_ALL;
  const names = new Set(
    cluster.nodes
      .flatMap(({ listeners }) => listeners.filter(({ name }) => name === listener.name))
      .map(({ advertised }) => advertised.host.toLowerCase()),
  );
  const isOwnName = (name: string): boolean =>
    name === 'localhost' || name.endsWith('.localhost') || names.has(name);
  return {
    isAllowedHost: (host) => {
      const name = nameIn(`http://${host}`);
      return name !== null && (isIP(name) !== 0 || isOwnName(name));
    },
    isAllowedOrigin: (origin) => {
      const name = nameIn(origin);
      return name !== null && (isLoopback(name) || isOwnName(name));
    },
  };
}

/** The lower-case host name without port or brackets; null for an opaque origin or invalid URL. */
function nameIn(url: string): string | null {
  const hostname = URL.canParse(url) ? new URL(url).hostname : '';
  return hostname === '' ? null : hostname.replace(/^\[(.*)\]$/, '$1');
}
