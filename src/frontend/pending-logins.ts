/**
 * The connections of one front end and thread that have not authenticated yet. They are closed at
 * their deadline. Near the connection limit the oldest makes way for each new one, so that they
 * cannot lock real clients out.
 */
import type { CancelTimer } from '../base/clock.js';
import { LOGIN_MS_MAX } from '../security/sasl/login.js';
import type { Service } from '../service/service.js';

/** Leaves headroom, because a closed connection counts until its close event arrives. */
const CROWDED_SHARE = 0.75;

type Pending = { readonly service: Service; readonly cancel: CancelTimer };

export class PendingLogins<Connection> {
  readonly #pending = new Map<Connection, Pending>();
  readonly #connectionsMax: number;
  readonly #close: (connection: Connection) => void;

  constructor(connectionsMax: number, close: (connection: Connection) => void) {
    this.#connectionsMax = connectionsMax;
    this.#close = close;
  }

  /** `connections` counts all open ones, authenticated or not. */
  add(connection: Connection, service: Service, connections: number): void {
    const { clock, session } = service;
    const [oldest] = this.#pending.keys();
    const authenticated = connections - this.#pending.size;
    const pendingMax = (this.#connectionsMax - authenticated) * CROWDED_SHARE;
    if (oldest !== undefined && this.#pending.size > pendingMax) {
      this.#expire(oldest, 'too many unauthenticated connections');
    }
    const leftMs = Math.min(LOGIN_MS_MAX, (session.loginDeadlineMs ?? Infinity) - clock.wallMs());
    const expire = () => this.#expire(connection, 'the client did not log in in time');
    this.#pending.set(connection, { service, cancel: clock.after(Math.max(0, leftMs), expire) });
  }

  has(connection: Connection): boolean {
    return this.#pending.has(connection);
  }

  /** The connection has authenticated, closed or left this thread. */
  delete(connection: Connection): void {
    this.#pending.get(connection)?.cancel();
    this.#pending.delete(connection);
  }

  #expire(connection: Connection, reason: string): void {
    const { service } = this.#pending.get(connection) as Pending;
    service.authenticator.record(service.session, { kind: 'timeout', reason });
    this.delete(connection);
    this.#close(connection);
  }
}
