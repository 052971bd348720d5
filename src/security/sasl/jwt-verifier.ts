/**
 * Verifies JSON Web Tokens against a cached key set (JWKS). The set is reloaded when it is old, and
 * when it does not verify a token, so that a new signing key works at once.
 */
import { createLocalJWKSet, errors, type JWTPayload, type JWTVerifyOptions, jwtVerify } from 'jose';
import type { TimerClock } from '../../base/clock.js';
import type { OAuthConfig } from '../../config/security-config.js';
import type { Logger } from '../../observability/logger.js';
import { failure, type LoginResult, success, unavailable } from './login.js';

/** Asymmetric only: with HMAC, anyone who can read the key set could sign. */
const ALGORITHMS = ['RS', 'PS', 'ES']
  .flatMap((family) => [256, 384, 512].map((bits) => `${family}${bits}`))
  .concat('EdDSA', 'Ed25519');
export const KEYS_FRESH_MS = 5 * 60_000;
/** How long cached keys bridge an outage of the identity provider. */
export const KEYS_AGE_MS_MAX = 60 * 60_000;
/** Keeps forged tokens from flooding the identity provider. */
const RELOAD_INTERVAL_MS_MIN = 1_000;
/** Keeps forged tokens from using up the logins that a thread may have in progress. */
export const WAITING_TOKENS_MAX = 256;
/** For `nbf`, if the issuer's clock is ahead. Expiry is exact. */
const CLOCK_SKEW_S = 30;
const SUBJECT = /^[^\p{Cc}]{1,255}$/u;
const UNVERIFIED = failure('invalid token: no known key verifies its signature');
const EXPIRED = failure('invalid token: it has expired');

type KeySet = ReturnType<typeof createLocalJWKSet>;

type Options = {
  readonly oauth: Omit<OAuthConfig, 'jwksUrl'>;
  readonly clock: TimerClock;
  readonly logger: Logger;
  readonly readKeySet: () => Promise<string>;
};

export class JwtVerifier {
  readonly #options: Options;
  #keys: KeySet | null = null;
  #loadedMs = -Infinity;
  #attemptedMs = -Infinity;
  #isFailing = false;
  #waiting = 0;
  #reloading: Promise<void> | null = null;

  constructor(options: Options) {
    this.#options = options;
  }

  async verify(token: string): Promise<LoginResult> {
    const isStale = this.#ageMs() > KEYS_FRESH_MS;
    // During an outage, logins do not wait for every attempt to time out.
    if (!isStale || this.#isFailing) {
      if (isStale) void this.#reload();
      const result = await this.#check(token);
      if (result !== UNVERIFIED) return result;
    }
    if (this.#waiting >= WAITING_TOKENS_MAX) return unavailable('too many tokens wait for keys');
    this.#waiting++;
    await this.#reload();
    this.#waiting--;
    const result = await this.#check(token);
    const isUndecided = result === UNVERIFIED && this.#isFailing;
    return isUndecided ? unavailable('cannot load the token signing keys') : result;
  }

  #ageMs(): number {
    return this.#options.clock.monotonicMs() - this.#loadedMs;
  }

  async #check(token: string): Promise<LoginResult> {
    const { clock, oauth } = this.#options;
    if (this.#keys === null || this.#ageMs() > KEYS_AGE_MS_MAX) return UNVERIFIED;
    try {
      const claims = await verifyWithAnyKey(token, this.#keys, {
        algorithms: ALGORITHMS,
        issuer: oauth.issuer,
        audience: oauth.audience,
        requiredClaims: ['exp'],
        clockTolerance: CLOCK_SKEW_S,
        currentDate: new Date(clock.wallMs()),
      });
      const subject = claims[oauth.subjectClaim];
      const expiresAtMs = (claims.exp as number) * 1000;
      if (expiresAtMs <= clock.wallMs()) return EXPIRED;
      if (typeof subject !== 'string' || !SUBJECT.test(subject))
        return badClaim(oauth.subjectClaim);
      return success(subject, expiresAtMs, null);
    } catch (error) {
      return rejectionOf(error);
    }
  }

  #reload(): Promise<void> {
    this.#reloading ??= this.#load().finally(() => {
      this.#reloading = null;
    });
    return this.#reloading;
  }

  async #load(): Promise<void> {
    const { clock, logger, readKeySet } = this.#options;
    const waitMs = this.#attemptedMs + RELOAD_INTERVAL_MS_MIN - clock.monotonicMs();
    if (waitMs > 0) await new Promise<void>((resolve) => clock.after(waitMs, resolve));
    this.#attemptedMs = clock.monotonicMs();
    try {
      this.#keys = createLocalJWKSet(JSON.parse(await readKeySet()));
      this.#loadedMs = clock.monotonicMs();
      this.#isFailing = false;
    } catch (error) {
      const { message } = ((error as Error).cause ?? error) as Error;
      // A syntax error quotes the input, which may be a private key.
      const reason = error instanceof SyntaxError ? 'not JSON' : message;
      if (!this.#isFailing) logger.error({ reason }, 'cannot load the keys of oauth.jwksUrl');
      this.#isFailing = true;
    }
  }
}

/** A token without a key id can match several keys during a rotation. */
async function verifyWithAnyKey(
  token: string,
  keys: KeySet,
  options: JWTVerifyOptions,
): Promise<JWTPayload> {
  try {
    return (await jwtVerify(token, keys, options)).payload;
  } catch (candidates) {
    if (!(candidates instanceof errors.JWKSMultipleMatchingKeys)) throw candidates;
    for await (const key of candidates) {
      try {
        return (await jwtVerify(token, key, options)).payload;
      } catch (error) {
        if (!(error instanceof errors.JWSSignatureVerificationFailed)) throw error;
      }
    }
    throw new errors.JWSSignatureVerificationFailed();
  }
}

/** The library's own messages may quote the token. */
function rejectionOf(error: unknown): LoginResult {
  if (error instanceof errors.JWKSNoMatchingKey) return UNVERIFIED;
  if (error instanceof errors.JWSSignatureVerificationFailed) return UNVERIFIED;
  if (error instanceof errors.JWTExpired) return EXPIRED;
  if (error instanceof errors.JWTClaimValidationFailed) return badClaim(error.claim);
  return failure('invalid token: not a JWT with a supported public-key signature');
}

function badClaim(claim: string): LoginResult {
  return failure(`invalid token: the ${claim} claim is missing or not accepted`);
}
