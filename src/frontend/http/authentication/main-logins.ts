/**
 * Authentication for the connections of Node's HTTP server: the login deadline, the check of each
 * request before its body is read, and the end of responses that outlast their login. Main thread.
 */
import type { ServerResponse } from 'node:http';
import type { Socket } from 'node:net';
import type { Login, LoginResult } from '../../../security/sasl/login.js';
import type { MainService } from '../../../service/service.js';
import type { Session } from '../../../service/session.js';
import type { MainHost } from '../../front-end.js';
import { PendingLogins } from '../../pending-logins.js';
import { Problem } from '../handlers/problem.js';
import { rejectionResponse } from './authorization-header.js';
import { ConnectionLogin } from './connection-login.js';

const RECHECK_MS = 250;
/** Node's server parses pipelined requests without a limit while none has been answered. */
const PIPELINED_BEFORE_LOGIN_MAX = 32;
const PIPELINED_MAX = 4096;

type Connection = {
  readonly service: MainService;
  readonly login: ConnectionLogin;
  /** Unfinished responses, with their login once the request has authenticated. */
  readonly responses: Map<ServerResponse, Login | null>;
  /** Checks run in sequence, so that pipelined requests keep their order. */
  lastCheck: Promise<unknown>;
};

export class MainLogins {
  readonly #host: MainHost;
  readonly #connections = new Map<Socket, Connection>();
  readonly #pending: PendingLogins<Socket>;
  #timer: NodeJS.Timeout | undefined;

  constructor(host: MainHost) {
    this.#host = host;
    const connectionsMax = host.config.cluster.settings['max.connections'];
    this.#pending = new PendingLogins(connectionsMax, (socket) => socket.destroy());
  }

  accept(socket: Socket, session: Session): void {
    if (session.principal !== null) return;
    const service = this.#host.service(session);
    const login = new ConnectionLogin(service);
    const connections = this.#connections;
    if (connections.size === 0)
      this.#timer = setInterval(
        service.boundary.guard(() => this.#recheck()),
        RECHECK_MS,
      ).unref();
    if (session.loginDeadlineMs !== undefined) this.#pending.add(socket, service, connections.size);
    connections.set(socket, { service, login, responses: new Map(), lastCheck: Promise.resolve() });
    socket.once('close', () => {
      this.#pending.delete(socket);
      connections.delete(socket);
      if (connections.size === 0) clearInterval(this.#timer);
    });
  }

  /** Call for each parsed request. Returns false if that closed the connection. */
  admit(response: ServerResponse): boolean {
    const { socket } = response.req;
    const connection = this.#connections.get(socket);
    if (connection === undefined) return true;
    const { responses } = connection;
    if (
      responses.size >= (this.#pending.has(socket) ? PIPELINED_BEFORE_LOGIN_MAX : PIPELINED_MAX)
    ) {
      socket.destroy();
      return false;
    }
    responses.set(response, null);
    response.once('close', () => responses.delete(response));
    return true;
  }

  /** Call for a response that is sent without a login. */
  announceDeadline(response: ServerResponse): void {
    const headers = this.#connections.get(response.req.socket)?.login.deadlineHeaders() ?? [];
    for (const [name, value] of headers) response.setHeader(name, value);
  }

  /**
   * Returns the principal of the response's request.
   * @throws Problem 401, or 503 if the credentials cannot be checked now
   */
  async authenticate(response: ServerResponse): Promise<string> {
    const { socket, headers } = response.req;
    const connection = this.#connections.get(socket);
    const header = headers.authorization ?? '';
    const result = connection && (await this.#check(socket, connection, header));
    if (!connection || !result) throw new Problem(401, 'UNAUTHENTICATED', 'the client has left');
    if (result.kind === 'success') {
      this.#pending.delete(socket);
      connection.responses.set(response, result);
      return result.principal;
    }
    this.announceDeadline(response);
    const rejected = rejectionResponse(result, header, connection.service.session.listener.sasl);
    for (const [name, value] of rejected.headers) response.appendHeader(name, value);
    throw rejected.problem;
  }

  /** Resolves to null if the connection has closed. */
  #check(socket: Socket, connection: Connection, header: string): Promise<LoginResult | null> {
    const { login } = connection;
    const check = connection.lastCheck.then(() => {
      if (socket.destroyed) return null;
      return login.cached(header) ?? new Promise<LoginResult>((done) => login.verify(header, done));
    });
    connection.lastCheck = check;
    return check;
  }

  /** Writes run to completion, so that their clients learn the outcome. */
  #recheck(): void {
    for (const [socket, connection] of this.#connections) {
      for (const [{ req }, login] of connection.responses) {
        if (login === null || (req.method !== 'GET' && req.complete)) continue;
        if (connection.login.hasEnded(login)) socket.destroy();
      }
    }
  }
}
