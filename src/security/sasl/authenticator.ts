/**
 * Authenticates clients for all protocols, one instance per thread. It counts and logs attempts,
 * delays rejections, and caches accepted passwords and tokens. Callbacks run from the clock, never
 * before the call returns.
 */
import { createHmac, randomBytes } from 'node:crypto';
import type { TimerClock } from '../../base/clock.js';
import type { SaslMechanism } from '../../config/listeners.js';
import type { ReportError } from '../../observability/contained-errors.js';
import { INTERNAL_ERROR_TEXT } from '../../observability/error-boundary.js';
import { HashQueue } from './hash-queue.js';
import { secretOf } from './imported-hash.js';
import { failure, type Login, type LoginResult, type SaslStep, unavailable } from './login.js';
import { parseOAuthBearer, parsePlain } from './messages.js';
import { ScramServer } from './scram-server.js';
import { createCredential, SCRAM_MECHANISMS } from './scram.js';
import type { SignedRequest } from './secret-key.js';
import { SignatureVerifier } from './signature-verifier.js';
import type { UserTable } from './user-table.js';

const CACHED_LOGINS_MAX = 4096;
/** Above the hash queue plus the tokens that may wait for keys, so those cannot fill it. */
const PENDING_CHECKS_MAX = 1024;
/** Bounds how long a token outlives the removal of its key from the cached key set. */
const TOKEN_CACHE_MS = 60_000;
const BUSY = unavailable('too many logins are in progress');

export type Credentials =
  | { readonly user: string; readonly password: string }
  | { readonly token: string };

/** The part of a session that identifies the client. */
export type LoginClient = {
  readonly listener: { readonly name: string };
  readonly peer: { readonly host: string };
};

export type LoginEvent = LoginResult | { readonly kind: 'timeout'; readonly reason: string };

/** Takes the client's next message, which is read only during the call. */
export type SaslExchange = (message: Buffer, done: (step: SaslStep) => void) => void;

type Options = {
  readonly clock: TimerClock;
  readonly failureDelayMs: number;
  readonly reportError: ReportError;
  readonly users: () => UserTable;
  readonly verifyToken: (token: string) => Promise<LoginResult>;
  readonly record: (client: LoginClient, event: LoginEvent) => void;
};

export class Authenticator {
  /** Counts an outcome that the front end decided by itself, and logs it unless it is a success. */
  readonly record: Options['record'];
  /** A front end that calls {@link verifySignature} delays its rejections by this much. */
  readonly failureDelayMs: number;
  readonly #options: Options;
  readonly #hashQueue = new HashQueue();
  /** Both maps are keyed by a hash with this secret, so that they hold no passwords. */
  readonly #cacheSecret = randomBytes(32);
  readonly #cache = new Map<string, Login>();
  readonly #pending = new Map<string, Promise<LoginResult>>();
  readonly #verifiedMs = new WeakMap<Login, number>();
  readonly #signatures = new SignatureVerifier();
  readonly #signedConnections = new WeakSet<object>();

  constructor(options: Options) {
    this.#options = options;
    this.record = options.record;
    this.failureDelayMs = options.failureDelayMs;
  }

  /** To re-authenticate, pass the session's principal, which must not change. */
  startSasl(client: LoginClient, mechanism: SaslMechanism, principal?: string): SaslExchange {
    const step = this.#stepOf(client, mechanism);
    return (message, done) => {
      void step(message)
        .catch(this.#onBug)
        .then((next) => {
          const isOther =
            next.kind === 'success' && next.principal !== (principal ?? next.principal);
          const result = isOther ? failure('re-authentication cannot change the principal') : next;
          if (result.kind === 'challenge') this.#options.clock.soon(() => done(result));
          else this.#finish(client, result, done);
        });
    };
  }

  /** For protocols that send a password or token without SASL. */
  verify(client: LoginClient, credentials: Credentials, done: (result: LoginResult) => void): void {
    void this.#check(client, credentials)
      .catch(this.#onBug)
      .then((result) => this.#finish(client, result, done));
  }

  readonly #onBug = (error: unknown): LoginResult => {
    this.#options.reportError('request', error);
    return unavailable(INTERNAL_ERROR_TEXT);
  };

  /** For every request. Records each rejection, but only the first success of a connection. */
  verifySignature(
    client: LoginClient & { readonly connection: object },
    request: SignedRequest,
  ): LoginResult {
    const result = this.#signatures.verify(this.#options.users().set, request);
    if (result.kind === 'success') {
      if (this.#signedConnections.has(client.connection)) return result;
      this.#signedConnections.add(client.connection);
    }
    this.record(client, result);
    return result;
  }

  /** The result of a recent {@link verify}, if it still holds. */
  cached(credentials: Credentials): Login | null {
    return this.#cachedAt(this.#cacheKey(credentials));
  }

  /** Whether the credentials of an earlier {@link verify} can be accepted again unchecked. */
  isReusable(login: Login): boolean {
    const { clock, users } = this.#options;
    const { user, credential } = login;
    if (credential === null) {
      const ageMs = clock.monotonicMs() - (this.#verifiedMs.get(login) ?? -Infinity);
      return ageMs < TOKEN_CACHE_MS && clock.wallMs() < login.expiresAtMs;
    }
    if (credential.mechanism === 'HMAC-SHA1') return false;
    const { set } = users();
    const storedKey = set.users.get(user)?.[credential.mechanism]?.storedKey;
    return storedKey === credential.storedKey && set.source === credential.source;
  }

  /**
   * Whether a session must end because its user was deleted. As in Kafka, it survives a password
   * change, unless the password may already have been outdated when it was accepted.
   */
  isRevoked({ user, credential }: Login): boolean {
    if (credential === null) return false;
    const table = this.#options.users();
    if (credential.source === 'current') {
      const stored = table.set.users.get(user);
      return stored === undefined || stored.createdOffset !== credential.createdOffset;
    }
    return table.match(user, credential.mechanism, credential.storedKey) === null;
  }

  #stepOf(client: LoginClient, mechanism: SaslMechanism): (message: Buffer) => Promise<SaslStep> {
    const malformed = failure(`invalid ${mechanism} message`);
    if (mechanism === 'PLAIN') {
      return async (message) => {
        const credentials = parsePlain(message);
        return credentials === null ? malformed : this.#check(client, credentials);
      };
    }
    if (mechanism === 'OAUTHBEARER') {
      // A bad token fails at once, because kafkajs takes RFC 7628's error challenge for success.
      return async (message) => {
        const parsed = parseOAuthBearer(message);
        if (parsed === null) return malformed;
        const result = await this.#check(client, parsed);
        if (result.kind !== 'success' || ['', result.user].includes(parsed.authzid)) return result;
        return failure('the authorization id is not the subject of the token');
      };
    }
    const scram = new ScramServer(mechanism);
    return async (message) => scram.step(message, this.#options.users());
  }

  #finish(client: LoginClient, result: LoginResult, done: (result: LoginResult) => void): void {
    const { clock } = this.#options;
    clock.soon(() => {
      this.record(client, result);
      if (result.kind === 'success') done(result);
      else clock.after(this.failureDelayMs, () => done(result));
    });
  }

  /** Concurrent checks of the same credentials share their work. */
  async #check({ peer }: LoginClient, credentials: Credentials): Promise<LoginResult> {
    const key = this.#cacheKey(credentials);
    const known = this.#cachedAt(key) ?? this.#pending.get(key);
    if (known !== undefined) return known;
    const check = this.#startCheck(peer.host, credentials);
    this.#pending.set(key, check);
    const result = await check;
    this.#pending.delete(key);
    if (result.kind === 'success') this.#remember(key, result);
    return result;
  }

  async #startCheck(host: string, credentials: Credentials): Promise<LoginResult> {
    if ('user' in credentials) {
      const { user, password } = credentials;
      const check = () => this.#checkPassword(user, password);
      return (await this.#hashQueue.run(host, user, check)) ?? BUSY;
    }
    const isFull = this.#pending.size >= PENDING_CHECKS_MAX;
    return isFull ? BUSY : this.#options.verifyToken(credentials.token);
  }

  /** A rejection costs one hash per mechanism, whichever credentials the user has. */
  async #checkPassword(user: string, password: string): Promise<LoginResult> {
    const table = this.#options.users();
    for (const mechanism of SCRAM_MECHANISMS) {
      const { iterations, salt } = table.credentialOrDecoy(user, mechanism);
      const secret = secretOf(password, salt);
      const { storedKey } = await createCredential(mechanism, secret, iterations, salt);
      const result = this.#options.users().admit(user, mechanism, storedKey);
      if (result !== null) return result;
    }
    return table.reject(user);
  }

  #cacheKey(credentials: Credentials): string {
    const parts =
      'user' in credentials ? [credentials.user, credentials.password] : [credentials.token];
    return createHmac('sha256', this.#cacheSecret).update(JSON.stringify(parts)).digest('base64');
  }

  #cachedAt(key: string): Login | null {
    const login = this.#cache.get(key);
    return login !== undefined && this.isReusable(login) ? login : null;
  }

  #remember(key: string, login: Login): void {
    this.#verifiedMs.set(login, this.#options.clock.monotonicMs());
    this.#cache.delete(key);
    this.#cache.set(key, login);
    const [oldest = ''] = this.#cache.keys();
    if (this.#cache.size > CACHED_LOGINS_MAX) this.#cache.delete(oldest);
  }
}
