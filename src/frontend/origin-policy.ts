/**
 * The Host and Origin policy. A node on loopback trusts all local clients, but a local browser also
 * runs untrusted pages. They can send simple requests to any address, or point their own host name
 * at loopback (DNS rebinding). The Origin and Host headers reveal both.
 */
import { isIP } from 'node:net';
import { isLoopback } from '../config/addresses.js';
import type { BrokerConfig } from '../config/config.js';
import type { Listener } from '../config/listeners.js';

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

/**
 * Why a WebSocket handshake is refused, or null. Browsers let any page read from a WebSocket, so
 * unless the listener asks for a password, pages are checked on every address.
 */
export function webSocketRefusal(
  config: BrokerConfig,
  listener: Listener,
  host: string,
  origin: string | undefined,
): string | null {
  if (listener.sasl.length > 0) return null;
  const hint = 'use the IP address, or set advertisedHost in cluster.yml';
  if (!originPolicyOf(config, listener).isAllowedHost(host)) return `unknown host ${host}: ${hint}`;
  const policy = strictPolicyOf(config, listener);
  if (origin === undefined || policy.isAllowedOrigin(origin)) return null;
  if (policy.isAllowedHost(host) && nameIn(origin) === nameIn(`http://${host}`)) return null;
  return `pages from the origin ${origin} need a listener with SASL`;
}

/** A listener that is not on loopback allows every host and origin. */
function originPolicyOf(config: BrokerConfig, listener: Listener): OriginPolicy {
  return isLoopback(listener.address.host) ? strictPolicyOf(config, listener) : ALLOW_ALL;
}

function strictPolicyOf({ cluster }: BrokerConfig, listener: Listener): OriginPolicy {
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
