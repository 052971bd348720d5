/**
 * Checks a request's signature against the current users. A user signs with its secret key. An
 * initial user may also sign with the password in this node's configuration, while that is valid.
 */
import { secretOf } from './imported-hash.js';
import { type LoginResult, success, unavailable } from './login.js';
import { isPasswordOf, SCRAM_MECHANISMS, type StoredUser } from './scram.js';
import { isSignedWith, newSecretKey, type SignedRequest } from './secret-key.js';
import type { UserSet } from './user-table.js';

const LOADING = unavailable('this node is loading its users');

type User = Partial<StoredUser>;

export class SignatureVerifier {
  /** Stands in for missing keys, so that every rejection costs two HMACs. */
  readonly #decoy = newSecretKey();
  /** Any change of a user replaces its object. */
  readonly #hasInitialPassword = new WeakMap<User, boolean>();

  verify({ users, source, initialPasswords }: UserSet, request: SignedRequest): LoginResult {
    if (source !== 'current') return LOADING;
    const name = request.user;
    const user = users.get(name);
    const password = initialPasswords?.get(name);
    const keys = user?.secretKey === undefined ? [password, undefined] : [user.secretKey, password];
    for (const key of keys) {
      if (!isSignedWith(key ?? this.#decoy, request) || user === undefined) continue;
      if (key === undefined || (key !== user.secretKey && !this.#isValid(user, key))) continue;
      const { createdOffset } = user;
      return success(name, Infinity, { mechanism: 'HMAC-SHA1', source, createdOffset });
    }
    const reason = 'invalid access key or signature';
    return { kind: 'failure', reason, user: user === undefined ? undefined : name };
  }

  /** Blocks for milliseconds, but once per change of the user, and only if the client has proof. */
  #isValid(user: User, password: string): boolean {
    const isValid =
      this.#hasInitialPassword.get(user) ??
      SCRAM_MECHANISMS.some((mechanism) => {
        const stored = user[mechanism];
        return stored && isPasswordOf(mechanism, stored, secretOf(password, stored.salt));
      });
    this.#hasInitialPassword.set(user, isValid);
    return isValid;
  }
}
