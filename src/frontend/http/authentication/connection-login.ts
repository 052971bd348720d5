/**
 * Authenticates the requests of one HTTP connection, on either thread. Each request stands alone,
 * because a proxy may send those of many users, but a repeated header needs no new check.
 */
import {
  failure,
  type Login,
  type LoginResult,
  unavailable,
} from '../../../security/sasl/login.js';
import type { Service } from '../../../service/service.js';
import { parseAuthorization } from './authorization-header.js';

const NO_CREDENTIALS = failure('send an Authorization header with a scheme from WWW-Authenticate');
const NO_USERS = unavailable('this node has not loaded its users yet');

export class ConnectionLogin {
  readonly #service: Service;
  #header = '';
  #login: Login | null = null;

  constructor(service: Service) {
    this.#service = service;
  }

  /** The login of the latest accepted request. */
  get latest(): Login | null {
    return this.#login;
  }

  /** Before the first login: the header that tells connection pools about the deadline. */
  deadlineHeaders(): [string, string][] {
    const { session, clock } = this.#service;
    if (this.#login !== null || session.loginDeadlineMs === undefined) return [];
    const leftS = Math.floor((session.loginDeadlineMs - clock.wallMs()) / 1000);
    return [['keep-alive', `timeout=${Math.max(0, leftS)}`]];
  }

  /** Returns null if the header needs {@link verify}. */
  cached(header: string): Login | null {
    const { authenticator, session } = this.#service;
    const latest = this.#login;
    if (latest !== null && header === this.#header && authenticator.isReusable(latest))
      return latest;
    const credentials = parseAuthorization(header, session.listener.sasl);
    const login = credentials === null ? null : authenticator.cached(credentials);
    return login !== null && this.#accept(header, login) ? login : null;
  }

  /** `header` is empty if the request has none. `done` never runs before the call returns. */
  verify(header: string, done: (result: LoginResult) => void): void {
    const { authenticator, session, clock } = this.#service;
    const credentials = parseAuthorization(header, session.listener.sasl);
    if (credentials === null) {
      // Not counted as a failure: many clients wait for the challenge.
      clock.soon(() => done(NO_CREDENTIALS));
      return;
    }
    authenticator.verify(
      session,
      credentials,
      this.#service.boundary.guard((result) => {
        done(result.kind !== 'success' || this.#accept(header, result) ? result : NO_USERS);
      }),
    );
  }

  /** Whether a response in progress must end. */
  hasEnded(login: Login): boolean {
    const { authenticator, clock } = this.#service;
    return clock.wallMs() >= login.expiresAtMs || authenticator.isRevoked(login);
  }

  #accept(header: string, login: Login): boolean {
    if (login.credential?.source === 'initial') return false;
    this.#header = header;
    this.#login = login;
    return true;
  }
}
