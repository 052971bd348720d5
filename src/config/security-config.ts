/** The resolved security keys of cluster.yml. They hold absolute paths and never a secret. */
import type { NodeId } from '../base/units.js';

export const PEER_SECURITY_MODES = ['none', 'secret', 'tls'] as const;
export type PeerSecurity = (typeof PEER_SECURITY_MODES)[number];

/** PEM files. */
export type TlsConfig = {
  readonly cert: string;
  readonly key: string;
  /** Verifies other nodes. Not null if peers dial with or accept TLS. */
  readonly ca: string | null;
  /** Verifies clients. Not null if a listener has `clientAuth`. */
  readonly clientCa: string | null;
  /** The part of a client certificate that names its user. */
  readonly principal: 'subject' | 'cn';
};

export type PeersConfig = {
  /** How this node dials. It always accepts the same. */
  readonly security: PeerSecurity;
  /** What else it accepts. */
  readonly accept: readonly PeerSecurity[];
  /** Not null if peers dial with or accept `secret`. */
  readonly secretFile: string | null;
};

export type OAuthConfig = {
  /** `https:`, `file:`, or `http:` on loopback. */
  readonly jwksUrl: string;
  readonly issuer: string;
  readonly audience: string;
  readonly subjectClaim: string;
};

export type AuthorizationConfig = {
  readonly enabled: boolean;
  readonly superUsers: readonly string[];
  readonly allowIfNoAcl: boolean;
};

/** Invariant: exactly one of the two paths is null. */
export type InitialUser = {
  readonly name: string;
  readonly passwordFile: string | null;
  /** A file with one SCRAM verifier per line. */
  readonly credentials: string | null;
};

export type SecurityConfig = {
  /** Its paths may contain `{id}`: see {@link tlsFilesOf}. */
  readonly tls: TlsConfig | null;
  readonly peers: PeersConfig;
  readonly oauth: OAuthConfig | null;
  readonly authorization: AuthorizationConfig;
  readonly initialUsers: readonly InitialUser[];
};

export const NO_SECURITY: SecurityConfig = {
  tls: null,
  peers: { security: 'none', accept: [], secretFile: null },
  oauth: null,
  authorization: { enabled: false, superUsers: [], allowIfNoAcl: false },
  initialUsers: [],
};

export function withNodeId(template: string, nodeId: NodeId): string {
  return template.replaceAll('{id}', String(nodeId));
}

/** The files of one node. */
export function tlsFilesOf(tls: TlsConfig, nodeId: NodeId): TlsConfig {
  const { cert, key, ca, clientCa } = tls;
  const own = (path: string) => withNodeId(path, nodeId);
  return {
    ...tls,
    cert: own(cert),
    key: own(key),
    ca: ca && own(ca),
    clientCa: clientCa && own(clientCa),
  };
}
