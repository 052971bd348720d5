/** The addresses of a node: which one it binds, which one peers dial, and who can reach it. */
import { isIP, isIPv4, isIPv6 } from 'node:net';
import { LograftError } from '../base/errors.js';
import { systemLookup } from '../base/dns.js';
import type { NodeConfig } from './node.js';
import type { Listener } from './listeners.js';

export const PORT_MAX = 65_535;

type NodeHosts = { readonly host: string; readonly advertisedHost: string };

/** `localhost` as the address it stands for; everything else unchanged. */
export function normalHost(host: string): string {
  return host.toLowerCase() === 'localhost' ? '127.0.0.1' : host;
}

export function isLoopback(host: string): boolean {
  if (isIPv4(host)) return host.startsWith('127.');
  return isIPv6(host) ? host === '::1' : normalHost(host) === '127.0.0.1';
}

export function isWildcard(host: string): boolean {
  return host === '0.0.0.0' || host === '::';
}

/** `host:port`, with an IPv6 address in brackets. */
export function formatAddress(host: string, port: number): string {
  return isIPv6(host) ? `[${host}]:${port}` : `${host}:${port}`;
}

export function httpUrlOf({ tls, advertised }: Pick<Listener, 'tls' | 'advertised'>): string {
  return `${tls ? 'https' : 'http'}://${formatAddress(advertised.host, advertised.port)}`;
}

/**
 * The host that other nodes dial. An advertised name may resolve for clients only, so a specific
 * listen address takes precedence over it.
 */
export function peerHost(node: NodeHosts): string {
  const advertised = normalHost(node.advertisedHost);
  return isIP(advertised) !== 0 || isWildcard(node.host) ? advertised : node.host;
}

/** Equal for nodes on one machine. Those that listen on every address differ in their name. */
export function machineOf(node: NodeHosts): string {
  return (isWildcard(node.host) ? peerHost(node) : node.host).toLowerCase();
}

/** The node with the IP addresses to bind. Throws CONFIG_INVALID if a host does not resolve. */
export async function withListenAddresses(node: NodeConfig): Promise<NodeConfig> {
  const host = await listenAddress(node.host);
  const listeners = node.listeners.map(async ({ address, ...listener }) => {
    const own = address.host === node.host ? host : await listenAddress(address.host);
    return { ...listener, address: { ...address, host: own } };
  });
  return { ...node, host, listeners: await Promise.all(listeners) };
}

async function listenAddress(host: string): Promise<string> {
  if (isIP(host) !== 0) return host;
  try {
    return (await systemLookup(host))[0] as string;
  } catch (cause) {
    throw new LograftError(
      'CONFIG_INVALID',
      `cannot resolve the listen host ${host}: ${(cause as NodeJS.ErrnoException).code}`,
      'set host to an address of this machine or to 0.0.0.0, and advertisedHost to the name',
      { cause },
    );
  }
}
