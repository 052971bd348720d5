/**
 * Authentication on the fast path: binds a connection's service to the user of each request, before
 * its body is read. The connection is on hold while new credentials are checked. Shard thread.
 */
import { STATUS_CODES } from 'node:http';
import { shardConnectionsMax } from '../../../base/limits.js';
import type { Rejection } from '../../../security/sasl/login.js';
import type { Session } from '../../../service/session.js';
import type { ShardHost } from '../../front-end.js';
import { PendingLogins } from '../../pending-logins.js';
import { rejectionResponse } from '../authentication/authorization-header.js';
import { ConnectionLogin } from '../authentication/connection-login.js';
import { PROBLEM_TYPE, problemText } from '../problem-json.js';
import type { FastConnection } from './fast-connection.js';
import type { RequestHead } from './request-head.js';

/** Fastify handles the rest, because it bounds pipelined requests and unread responses. */
const REJECTIONS_MAX = 8;

type Listener = {
  readonly resume: (connection: FastConnection) => void;
  readonly fallBack: (connection: FastConnection) => void;
};

export class FastLogins {
  readonly #onLogin: ShardHost['onLogin'];
  readonly #listener: Listener;
  readonly #pending: PendingLogins<FastConnection>;

  constructor({ config, sockets, onLogin }: ShardHost, listener: Listener) {
    const { settings } = config.cluster;
    const connectionsMax = shardConnectionsMax(settings['max.connections'], settings['num.shards']);
    this.#onLogin = onLogin;
    this.#listener = listener;
    this.#pending = new PendingLogins(connectionsMax, ({ id }) => sockets.close(id));
  }

  accept(connection: FastConnection, connections: number): void {
    const { service } = connection;
    if (service.session.principal !== null) return;
    connection.login = new ConnectionLogin(service);
    this.#pending.add(connection, service, connections);
  }

  /** Returns false if the connection is now on hold. The caller must then buffer the request. */
  authenticate(connection: FastConnection, head: RequestHead): boolean {
    const { login, service } = connection;
    if (login === null) return true;
    const principal = login.cached(head.authorization ?? '')?.principal;
    if (principal === undefined) {
      this.#verify(connection, login, head);
      return false;
    }
    connection.rejections = 0;
    if (principal === service.session.principal) return true;
    this.#pending.delete(connection);
    this.#onLogin(connection.id);
    connection.service = service.withPrincipal(principal);
    return true;
  }

  /** Whether a read or stream in progress has outlasted its login. */
  hasEnded({ login, task }: FastConnection): boolean {
    if (task === null || login === null || login.latest === null) return false;
    return login.hasEnded(login.latest);
  }

  /** Forgets a connection. Returns its session for the main thread, which authenticates anew. */
  release(connection: FastConnection): Session {
    this.#pending.delete(connection);
    const { session } = connection.service;
    if (connection.login === null || session.principal === null) return session;
    return { ...session, principal: null, loginDeadlineMs: undefined };
  }

  #verify(connection: FastConnection, login: ConnectionLogin, head: RequestHead): void {
    connection.isHeld = true;
    connection.isVerifying = true;
    connection.sockets.pauseReading(connection.id);
    login.verify(head.authorization ?? '', (result) => {
      connection.isVerifying = false;
      if (connection.isDisconnected || connection.isFallingBack) return;
      if (result.kind === 'success' || reject(connection, login, head, result)) {
        this.#listener.resume(connection);
      } else this.#listener.fallBack(connection);
    });
  }
}

/** Responds to the first buffered request and discards it. Returns false if Fastify must. */
function reject(
  connection: FastConnection,
  login: ConnectionLogin,
  { authorization, headBytes, contentLength, isKeepAlive }: RequestHead,
  rejection: Rejection,
): boolean {
  const { responses, service } = connection;
  const requestBytes = headBytes + contentLength;
  // Closing before the body has arrived would reset the connection and lose the response.
  if (!isKeepAlive && connection.unreadBytes < requestBytes) return false;
  if (++connection.rejections > REJECTIONS_MAX) return false;
  const { sasl } = service.session.listener;
  const { problem, headers } = rejectionResponse(rejection, authorization ?? '', sasl);
  const body = problemText(problem.status, problem.code, problem.message, {});
  const lines = [
    ...headers,
    ...(isKeepAlive ? login.deadlineHeaders() : [['connection', 'close']]),
    ['content-type', `${PROBLEM_TYPE}; charset=utf-8`],
    ['content-length', Buffer.byteLength(body)],
  ].map(([name, value]) => `${name}: ${value}\r\n`);
  const status = `HTTP/1.1 ${problem.status} ${STATUS_CODES[problem.status]}`;
  const content = Buffer.from(`${status}\r\n${lines.join('')}\r\n${body}`);
  connection.discardBytes = isKeepAlive ? requestBytes : connection.unreadBytes;
  connection.hasFinalRequest = !isKeepAlive;
  responses.fill(responses.reserve(), { content, isLast: !isKeepAlive });
  return true;
}
