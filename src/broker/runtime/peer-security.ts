/** Builds a thread's peer security from the node's configuration and its secret file. */
import type { Clock } from '../../base/clock.js';
import { LograftError } from '../../base/errors.js';
import { peerHost } from '../../config/addresses.js';
import type { BrokerConfig } from '../../config/config.js';
import { readSecretFile } from '../../config/secret-file.js';
import type { Logger } from '../../observability/logger.js';
import type { ShardCounters } from '../../observability/shard-counters.js';
import { AuthFailures } from '../../replication/transport/auth/auth-failures.js';
import { SECRETS_MAX } from '../../replication/transport/auth/handshake.js';
import type { PeerSecurity } from '../../replication/transport/auth/peer-security.js';

/** A recorded handshake allows offline guessing, so a password is not enough. */
const SECRET_LENGTH_MIN = 32;

export type ThreadPeerSecurity = PeerSecurity & { readonly failures: AuthFailures };

/** Throws CONFIG_INVALID if the secret file is unusable. */
export function loadPeerSecurity(
  { cluster, nodeId }: BrokerConfig,
  clock: Clock,
  logger: Logger,
  counters: ShardCounters,
): ThreadPeerSecurity {
  const { security, accept, secretFile } = cluster.security.peers;
  const peerIds = cluster.nodes.map(({ id }) => id).filter((id) => id !== nodeId);
  const warn = (message: string): void => logger.warn({}, message);
  return {
    method: security,
    accepted: [...new Set([security, ...accept])],
    secrets: secretFile === null ? [] : readPeerSecrets(secretFile, warn),
    hosts: new Map(cluster.nodes.map((node) => [node.id, [peerHost(node), node.advertisedHost]])),
    failures: new AuthFailures({ clock, logger, counters, peerIds }),
  };
}

export function readPeerSecrets(path: string, warn: (message: string) => void): Buffer[] {
  const secrets = readSecretFile(path, 'peers.secretFile', warn)
    .split('\n')
    .map((line) => line.trim())
    .filter((line) => line !== '');
  const isValid = (secret: string) => secret.length >= SECRET_LENGTH_MIN;
  if (secrets.length > SECRETS_MAX || !secrets.every(isValid)) {
    throw new LograftError(
      'CONFIG_INVALID',
      `peers.secretFile ${path} must hold one or two secrets, each a line of at least ` +
        `${SECRET_LENGTH_MIN} characters`,
      'create one with: openssl rand -hex 32',
    );
  }
  return secrets.map((secret) => Buffer.from(secret));
}
