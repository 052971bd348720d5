/** Issues a node's certificate, which serves its listeners and identifies it to other nodes. */
import { peerHost } from '../../config/addresses.js';
import type { NodeConfig } from '../../config/node.js';
import { issueCertificate, type KeyPairPem } from '../../security/tls/certificates.js';
import { nodeUri } from '../../security/tls/node-identity.js';

/** For health checks and forwarded ports. */
const LOCAL_HOSTS = ['localhost', '127.0.0.1', '::1'];

export async function issueNodeCertificate(
  ca: KeyPairPem,
  node: NodeConfig,
  { otherHosts = [], ...validity }: { otherHosts?: readonly string[]; days?: number } = {},
): Promise<KeyPairPem & { readonly hosts: readonly string[] }> {
  const advertised = node.listeners.map(({ advertised }) => advertised.host);
  const all = [node.advertisedHost, peerHost(node), ...advertised, ...otherHosts, ...LOCAL_HOSTS];
  const hosts = [...new Set(all)];
  const identity = { subject: `CN=node-${node.id}`, hosts, uris: [nodeUri(node.id)] };
  return { ...(await issueCertificate(ca, { ...identity, ...validity })), hosts };
}
