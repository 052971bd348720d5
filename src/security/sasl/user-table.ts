/**
 * Looks up credentials without revealing who exists. An unknown user gets a decoy: a credential
 * that no password matches, with the most common iteration count, and with a salt that is stable
 * and the same on all nodes.
 */
import { createHmac } from 'node:crypto';
import { isImported } from './imported-hash.js';
import { type Login, type Rejection, success, type UserSource } from './login.js';
import {
  isSameSecret,
  newSalt,
  SCRAM,
  SCRAM_ITERATIONS_MIN,
  type ScramCredential,
  type ScramMechanism,
  type StoredUser,
} from './scram.js';

/** Plain data, so that it can be sent to another thread. */
export type UserSet = {
  /** Users from cluster.yml have no `createdOffset`. */
  readonly users: ReadonlyMap<string, Partial<StoredUser>>;
  readonly secret: Uint8Array;
  readonly source: UserSource;
  /** From the `passwordFile` entries of this node's `initialUsers`. They may be outdated. */
  readonly initialPasswords?: ReadonlyMap<string, string> | undefined;
};

export class UserTable {
  readonly set: UserSet;
  readonly #commonIterations: Partial<Record<ScramMechanism, number>> = {};

  constructor(set: UserSet) {
    this.set = set;
  }

  credentialOrDecoy(user: string, mechanism: ScramMechanism): ScramCredential {
    return this.#orDecoy(user, mechanism, this.set.users.get(user)?.[mechanism]);
  }

  /** For a SCRAM exchange, to which a user with an imported hash is unknown. */
  challengeCredential(user: string, mechanism: ScramMechanism): ScramCredential {
    const stored = this.set.users.get(user)?.[mechanism];
    return this.#orDecoy(user, mechanism, isImported(stored) ? undefined : stored);
  }

  #orDecoy(user: string, mechanism: ScramMechanism, stored?: ScramCredential): ScramCredential {
    const { secret } = this.set;
    // Computed for real users too, so that both take the same time.
    const salt = newSalt(createHmac('sha256', secret).update(`${mechanism} ${user}`).digest());
    const key = Buffer.alloc(SCRAM[mechanism].keyBytes);
    this.#commonIterations[mechanism] ??= this.#findCommonIterations(mechanism);
    const iterations = this.#commonIterations[mechanism];
    return stored ?? { iterations, salt, storedKey: key, serverKey: key };
  }

  /** The user's credential, if it has this key. */
  match(user: string, mechanism: ScramMechanism, storedKey: Uint8Array): ScramCredential | null {
    const credential = this.set.users.get(user)?.[mechanism] ?? null;
    return isSameSecret(credential?.storedKey ?? storedKey, storedKey) ? credential : null;
  }

  /** For a client that has proved `key`, which may have been replaced in the meantime. */
  admit(user: string, mechanism: ScramMechanism, key: Uint8Array): Login | null {
    const storedKey = this.match(user, mechanism, key)?.storedKey;
    if (storedKey === undefined) return null;
    const { users, source } = this.set;
    const createdOffset = users.get(user)?.createdOffset;
    return success(user, Infinity, { mechanism, storedKey, source, createdOffset });
  }

  /** Clients treat a failure as fatal, so only a node with current metadata reports one. */
  reject(name: string): Rejection {
    const user = this.set.users.has(name) ? name : undefined;
    const reason = 'invalid user name or password';
    if (this.set.source === 'current') return { kind: 'failure', reason, user };
    return { kind: 'unavailable', reason: `${reason}, or this node's users are outdated`, user };
  }

  #findCommonIterations(mechanism: ScramMechanism): number {
    const counts = new Map<number, number>();
    for (const credentials of this.set.users.values()) {
      const iterations = credentials[mechanism]?.iterations;
      if (iterations !== undefined) counts.set(iterations, (counts.get(iterations) ?? 0) + 1);
    }
    const [common] = [...counts].sort((a, b) => b[1] - a[1] || a[0] - b[0]);
    return common?.[0] ?? SCRAM_ITERATIONS_MIN;
  }
}
