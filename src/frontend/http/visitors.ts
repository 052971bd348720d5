/**
 * Whom a browser may speak for. A node on loopback believes everybody on its machine, and a browser
 * brings strangers there: any page may send a plain request to any address, and the name of a
 * stranger's page may lead here, too (DNS rebinding). But a browser tells of which page a request
 * is, and for which name. Pure.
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

/** Everybody who can reach a node that listens for others is trusted, pages included. */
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

/** In lower case, without port and brackets; null for what is no address of a page ("null"). */
function nameIn(url: string): string | null {
  const hostname = URL.canParse(url) ? new URL(url).hostname : '';
  return hostname === '' ? null : hostname.replace(/^\[(.*)\]$/, '$1');
}
