/** Validates the options that `startCluster` shares with cluster.yml, by the same rules. */
import { LograftError } from '../base/errors.js';
import { type ClusterFile, checkClusterFile } from '../config/config-schema.js';
import { invalidAt, type ParsedClusterFile } from '../config/config-source.js';
import { LISTENER_PROTOCOLS } from '../config/listeners.js';
import { type ListenerSpec, listenerSpecs } from '../config/resolve-listeners.js';
import { resolveSecurity } from '../config/resolve-security.js';
import type { SecurityConfig } from '../config/security-config.js';
import { ListenerAddressSchema } from '../config/security-schema.js';

export type ClusterSecurity = {
  /** Null for the default listeners. */
  readonly listeners: readonly ListenerSpec[] | null;
  readonly security: SecurityConfig;
};

/** @throws LograftError CONFIG_INVALID naming the option */
export function securityFor(sections: object): ClusterSecurity {
  // Drops the keys that are undefined.
  const value = JSON.parse(JSON.stringify(sections)) as ClusterFile;
  const parsed: ParsedClusterFile = { value, where: (path) => path.join('.') };
  const [finding] = checkClusterFile(value);
  if (finding !== undefined) {
    throw new LograftError('CONFIG_INVALID', `${parsed.where(finding.path)}: ${finding.message}`);
  }
  for (const [index, entry] of (value.listeners ?? []).entries()) {
    entry.protocol ??= LISTENER_PROTOCOLS.find((protocol) => protocol === entry.name) ?? 'kafka';
    const hasAddress = Object.keys(ListenerAddressSchema.properties).some((key) => key in entry);
    if (!hasAddress) continue;
    const problem = 'a test cluster chooses the addresses of its listeners';
    throw invalidAt(parsed, ['listeners', index], problem, 'brokersOf(name) returns them');
  }
  if (value.peers?.security === 'tls' || value.peers?.accept?.includes('tls')) {
    const problem = 'the nodes of a test cluster connect in memory, without TLS';
    throw invalidAt(parsed, ['peers'], problem, 'use secret or none');
  }
  return {
    listeners: value.listeners === undefined ? null : listenerSpecs(parsed),
    security: resolveSecurity(parsed, process.cwd()),
  };
}
