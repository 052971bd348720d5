/**
 * Selects a command's client config file and resolves its credentials. The client.properties beside
 * a cluster.yml is used only for that cluster, never for addresses on the command line.
 */
import { accessSync, constants } from 'node:fs';
import { dirname, join } from 'node:path';
import type { ClusterConfig } from '../../config/config.js';
import { primaryListener } from '../../config/listeners.js';
import { tlsFilesOf } from '../../config/security-config.js';
import { resolveUserPath } from '../../config/user-path.js';
import { clusterConfigOf, type LocateOptions } from '../cluster/locate.js';
import { type ClientConfig, readClientConfig } from './client-config.js';
import { setCommandSecurity } from './command-security.js';
import { resolveSecurity } from './credentials.js';
import type { SecurityOptions } from './security-options.js';

type Options = SecurityOptions & LocateOptions & { readonly url?: string };
type Warn = (message: string) => void;

/** Returns `options`, with the file's `bootstrap.servers` if they name no cluster themselves. */
export async function prepareSecurity(
  options: Options,
  protocol: 'kafka' | 'http',
  warn: Warn,
): Promise<Options> {
  let config: ClientConfig = {};
  if (options.commandConfig) {
    config = readClientConfig(resolveUserPath(process.cwd(), options.commandConfig), warn);
  } else if ((options.bootstrap ?? options.url) === undefined) {
    const cluster = await clusterConfigOf(options);
    if (cluster !== null) config = defaultsOf(cluster, protocol, warn);
  }
  setCommandSecurity(await resolveSecurity({ options, env: process.env, config, warn }));
  const { bootstrap } = config;
  const isNamed = (options.bootstrap ?? options.data ?? options.config) !== undefined;
  return isNamed || bootstrap === undefined ? options : { ...options, bootstrap };
}

/** Takes only what the listener uses, which may still be nothing while security is turned on. */
function defaultsOf(cluster: ClusterConfig, protocol: string, warn: Warn): ClientConfig {
  const [node] = cluster.nodes;
  const listener = node && primaryListener(node.listeners, protocol);
  if (!node || !listener || (!listener.tls && listener.sasl.length === 0)) return {};
  const file = join(dirname(cluster.configFile), 'client.properties');
  const stored = isReadable(file) ? readClientConfig(file, warn) : {};
  const { bootstrap: _, mechanism: preferred, username, password, ...tls } = stored;
  const offered = listener.sasl.filter((name) => name !== 'OAUTHBEARER');
  const mechanism = offered.find((name) => name === (preferred ?? 'SCRAM-SHA-512')) ?? offered[0];
  const sasl = mechanism === undefined ? {} : { mechanism, username, password };
  if (!listener.tls || cluster.security.tls === null) return sasl;
  const peerCa = tls.caText === undefined ? tlsFilesOf(cluster.security.tls, node.id).ca : null;
  const caFile = tls.caFile ?? peerCa ?? undefined;
  return { ...sasl, ...tls, protocol: 'SSL', caFile };
}

/** Other accounts cannot read the administrator's file, and bring their own credentials. */
function isReadable(file: string): boolean {
  try {
    accessSync(file, constants.R_OK);
    return true;
  } catch {
    return false;
  }
}
