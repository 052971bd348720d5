/** The result of authenticating a client, in any protocol. */
import type { Offset, WallMs } from '../../base/units.js';
import type { ScramMechanism } from './scram.js';

/** Unauthenticated connections close after this time, which leaves 2 of 10 s for a busy node. */
export const LOGIN_MS_MAX = 8_000;

export type Login = {
  readonly kind: 'success';
  readonly user: string;
  readonly principal: string;
  /** Infinity for a password. */
  readonly expiresAtMs: WallMs;
  /** The credential that the client proved; null for a token. */
  readonly credential: PasswordProof | SignatureProof | null;
};

type PasswordProof = {
  readonly mechanism: ScramMechanism;
  readonly storedKey: Uint8Array;
  readonly source: UserSource;
  /** Identifies the user, whose name may be reused. */
  readonly createdOffset: Offset | undefined;
};

/** Holds for one request. */
type SignatureProof = {
  readonly mechanism: 'HMAC-SHA1';
  readonly source: 'current';
  readonly createdOffset: Offset | undefined;
};

/**
 * `current`: the cluster's metadata. `stale`: this node's copy, before it has caught up. `initial`:
 * cluster.yml, on a node without stored users. Those may have been deleted long ago, so front ends
 * give them nothing but the node's status.
 */
export type UserSource = 'current' | 'stale' | 'initial';

export type Rejection = {
  /** `unavailable`: the credentials may be valid, and the client should retry. */
  readonly kind: 'failure' | 'unavailable';
  /** Safe to log and to send to the client. */
  readonly reason: string;
  /** For the log, and only if the user exists: an unknown name may be a misplaced password. */
  readonly user?: string | undefined;
};

export type LoginResult = Login | Rejection;
export type SaslStep =
  | Rejection
  | { readonly kind: 'challenge'; readonly message: Buffer }
  | (Login & { readonly message?: Buffer });

export function failure(reason: string): Rejection {
  return { kind: 'failure', reason };
}

export function unavailable(reason: string): Rejection {
  return { kind: 'unavailable', reason };
}

export function success(user: string, expiresAtMs: WallMs, credential: Login['credential']): Login {
  return { kind: 'success', user, principal: `User:${user}`, expiresAtMs, credential };
}
