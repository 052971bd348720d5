/**
 * The Host and Origin policy. A node on loopback trusts all local clients, but a local browser also
 * runs untrusted pages. They can send simple requests to any address, or point their own host name
 * at loopback (DNS rebinding). The Origin and Host headers reveal both.
 */
import { isIP } from 'node:net';
import { isLoopback } from '../../config/addresses.js';
import type { BrokerConfig } from '../../config/config.js';

export type OriginPolicy = {
  /** `Host` is an IP address, or a name that another site cannot own. */
  isAllowedHost(host: string): boolean;
  /** `Origin` is a page served from this machine. */
  isAllowedOrigin(origin: string): boolean;
};

const ALLOW_ALL: OriginPolicy = { isAllowedHost: () => true, isAllowedOrigin: () => true };

/** A node that does not listen on loopback allows every host and origin. */
export function originPolicyOf({ node, cluster }: BrokerConfig): OriginPolicy {
  if (!isLoopback(node.host)) return ALLOW_ALL;
  const names = new Set(cluster.nodes.map(({ advertisedHost }) => advertisedHost.toLowerCase()));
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
