/**
 * The Host and Origin policy. A node on loopback trusts all local clients, but a local browser also
 * runs untrusted pages. They can send simple requests to any address, or point their own host name
 * at loopback (DNS rebinding). The Origin and Host headers reveal both.
 */
import { isIP } from 'node:net';
import { isLoopback } from '../../config/addresses.js';
import type { BrokerConfig } from '../../config/config.js';

export type Visitors = {
  /** `Host` is an IP address, or a name that another site cannot own. */
  isOwnHost(host: string): boolean;
  /** `Origin` is a page served from this machine. */
  isOwnPage(origin: string): boolean;
};

const EVERYBODY: Visitors = { isOwnHost: () => true, isOwnPage: () => true };

/** A node that does not listen on loopback allows every host and origin. */
export function visitorsOf({ node, cluster }: BrokerConfig): Visitors {
  if (!isLoopback(node.host)) return EVERYBODY;
  const names = new Set(cluster.nodes.map(({ advertisedHost }) => advertisedHost.toLowerCase()));
  const isOwnName = (name: string): boolean =>
    name === 'localhost' || name.endsWith('.localhost') || names.has(name);
  return {
    isOwnHost: (host) => {
      const name = nameIn(`http://${host}`);
      return name !== null && (isIP(name) !== 0 || isOwnName(name));
    },
    isOwnPage: (origin) => {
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
