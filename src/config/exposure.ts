/** The rule for ports that other hosts can reach: they authenticate, unless --insecure is given. */
import { LograftError } from '../base/errors.js';
import { isLoopback } from './addresses.js';
import type { NodeConfig } from './node.js';
import { hostPath, type ParsedClusterFile } from './config-source.js';
import { hasSignedRequests, type Listener, requiresAuthentication } from './listeners.js';
import type { PeersConfig } from './security-config.js';

/** Throws CONFIG_INVALID with one line for each open port of the first node that has any. */
export function refuseOpenPorts(
  parsed: ParsedClusterFile,
  nodes: readonly NodeConfig[],
  peers: PeersConfig,
): void {
  for (const node of nodes) {
    const lines: string[] = [];
    const report = (
      key: 'listeners' | 'peers',
      below: string | number,
      host: string,
      text: string,
    ) => {
      const where = parsed.where(key in parsed.value ? [key, below] : hostPath(parsed, node.id));
      if (!isLoopback(host))
        lines.push(`${where}: node ${node.id} would listen on ${host}, ${text}`);
    };
    for (const [index, listener] of node.listeners.entries()) {
      if (requiresAuthentication(listener)) continue;
      const text = `but listener ${listener.name} has neither sasl nor "clientAuth: required"`;
      report('listeners', index, listener.address.host, text);
    }
    if (peers.security === 'none') {
      report('peers', 'security', node.host, 'but peers.security is neither tls nor secret');
    } else if (peers.accept.includes('none')) {
      report('peers', 'accept', node.host, 'but peers.accept includes none');
    }
    if (lines.length === 0) continue;
    throw new LograftError(
      'CONFIG_INVALID',
      lines.join('\n'),
      'add authentication (see `lograft init`), listen on 127.0.0.1, or accept the risk with ' +
        '--insecure',
    );
  }
}

/** Not an error, because a proxy or a service mesh may encrypt the traffic. */
export function cleartextWarnings(
  parsed: ParsedClusterFile,
  nodes: readonly NodeConfig[],
): string[] {
  return (parsed.value.listeners ?? []).flatMap((entry, index) => {
    const { name, tls, sasl = [] } = entry;
    const isSigned = hasSignedRequests(entry.protocol ?? name);
    const exposed = sasl.filter((mechanism) => isSigned || !mechanism.startsWith('SCRAM'));
    const isLocal = nodes.every((node) =>
      isLoopback((node.listeners[index] as Listener).address.host),
    );
    if (tls || isLocal || exposed.length === 0) return [];
    const secrets = exposed.map((mechanism) => (mechanism === 'PLAIN' ? 'passwords' : 'tokens'));
    return (
      `${parsed.where(['listeners', index, 'sasl'])}: clients of listener ${name} send ` +
      `${isSigned ? 'replayable signatures' : secrets.join(' and ')} unencrypted; add "tls: true"`
    );
  });
}
