/**
 * Decides whether a certificate with a verified chain identifies a node. The chain is not enough,
 * because the same CA may sign client certificates. The subject never counts: it names users. Pure.
 */
import type { X509Certificate } from 'node:crypto';
import { isIP } from 'node:net';
import type { NodeId } from '../../base/units.js';

const NODE_URI_PREFIX = 'urn:lograft:node:';
const SERVER_AUTH_OID = '1.3.6.1.5.5.7.3.1';

/** The subject alternative name that binds a certificate to one node. */
export function nodeUri(nodeId: NodeId): string {
  return `${NODE_URI_PREFIX}${nodeId}`;
}

/** Why the certificate is not the node's, or null. `hosts` has the configured nodes. */
export function identityMismatch(
  certificate: X509Certificate,
  nodeId: NodeId,
  hosts: ReadonlyMap<NodeId, readonly string[]>,
): string | null {
  // Despite its name and type, this is the extended key usage, and undefined without one.
  if (certificate.keyUsage?.includes(SERVER_AUTH_OID) === false) {
    return 'it is a client certificate: its extended key usage lacks serverAuth';
  }
  // Node escapes commas within a name.
  const names = certificate.subjectAltName?.split(', ') ?? [];
  const found = `it has ${names.join(', ') || 'none'}`;
  const uri = `URI:${nodeUri(nodeId)}`;
  if (names.some((name) => name.startsWith(`URI:${NODE_URI_PREFIX}`))) {
    return names.includes(uri) ? null : `it needs the alternative name ${uri}, but ${found}`;
  }
  // A node that was added later may share a host or a wildcard with a configured one.
  const candidates = [...new Set(hosts.get(nodeId) ?? [...hosts.values()].flat())];
  if (candidates.some((host) => coversHost(certificate, host))) return null;
  return `it needs the alternative name ${[uri, ...candidates].join(' or ')}, but ${found}`;
}

function coversHost(certificate: X509Certificate, host: string): boolean {
  if (isIP(host) !== 0) return certificate.checkIP(host.replace(/%.*/, '')) !== undefined;
  const options = { subject: 'never', partialWildcards: false } as const;
  return certificate.checkHost(host.replace(/\.$/, ''), options) !== undefined;
}
