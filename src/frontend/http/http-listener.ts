/**
 * The main-thread part of the HTTP front end: Node's server and Fastify, for connections that the
 * fast path does not serve. Fastify loads on the first such request.
 */
import {
  createServer,
  STATUS_CODES,
  type IncomingMessage,
  type Server,
  type ServerResponse,
} from 'node:http';
import type { Socket } from 'node:net';
import {
  HTTP_HEADER_BYTES_MAX,
  HTTP_HEADERS_MS_MAX,
  HTTP_IDLE_MS_MAX,
  HTTP_REQUEST_MS_MAX,
} from '../../base/limits.js';
import { systemClock } from '../../base/clock.js';
import { TLS_HELLO_START, TLS_ON_PLAINTEXT } from '../../native/sockets.js';
import { rateLimitedWarning } from '../../observability/rate-limited-warning.js';
import { MainLogins } from './authentication/main-logins.js';
import { isEventSource, sendReconnect } from './event-stream.js';
import { PipelineGuard } from './pipeline-guard.js';
import { PROBLEM_TYPE, problemText, RETRY_AFTER_S } from './problem-json.js';
import type { HttpApi, HttpApp } from './fastify-app.js';
import type { MainFrontEnd, MainHost } from '../front-end.js';
import type { Session } from '../../service/session.js';

/** Interval of the check for request timeouts. */
const LATE_CHECK_MS = 1_000;

export class HttpListener implements MainFrontEnd {
  readonly #host: MainHost;
  readonly #logins: MainLogins;
  readonly #sessions = new WeakMap<Socket, Session>();
  /** Created for the first connection, because it keeps a timer running. */
  #server: Server | null = null;
  /** Resolves to null if the application can no longer be loaded. */
  #app: Promise<HttpApp | null> | null = null;

  constructor(host: MainHost) {
    this.#host = host;
    this.#logins = new MainLogins(host);
  }

  accept(socket: Socket, session: Session): void {
    this.#sessions.set(socket, session);
    this.#logins.accept(socket, session);
    this.#server ??= this.#makeServer();
    this.#server.emit('connection', socket);
  }

  async close(): Promise<void> {
    // Closes the idle connections and stops the server's timer.
    this.#server?.close();
    const app = await this.#app;
    await app?.close();
  }

  /** A subclass serves another API. */
  protected async loadApi(): Promise<HttpApi> {
    return (await import('./app.js')).LOGRAFT_API;
  }

  #makeServer(): Server {
    const pipeline = new PipelineGuard();
    const server = createServer(
      {
        maxHeaderSize: HTTP_HEADER_BYTES_MAX,
        headersTimeout: HTTP_HEADERS_MS_MAX,
        requestTimeout: HTTP_REQUEST_MS_MAX,
        keepAliveTimeout: HTTP_IDLE_MS_MAX,
        connectionsCheckingInterval: LATE_CHECK_MS,
        // Nagle's algorithm would only delay responses.
        noDelay: true,
      },
      (request, response) => {
        this.#onRequest(pipeline, request, response).catch((error: unknown) => {
          this.#host.tasks.report('connection', error);
          request.socket.destroy();
        });
      },
    );
    const warn = rateLimitedWarning(this.#host.logger, systemClock, 'client connection refused');
    server.on('clientError', (error, socket) => {
      if (isTlsHello(error)) {
        const { listener, peer } = this.#sessions.get(socket as Socket) as Session;
        warn({ listener: listener.name, client: peer.host, reason: TLS_ON_PLAINTEXT });
      }
      pipeline.onClientError(socket, () => refuse(error, socket as Socket));
    });
    // The server gets its connections from shards and never listens. This starts its timeouts.
    server.emit('listening');
    return server;
  }

  async #onRequest(pipeline: PipelineGuard, request: IncomingMessage, response: ServerResponse) {
    if (!pipeline.admit(response) || !this.#logins.admit(response)) return;
    this.#app ??= loadApp(
      () => this.loadApi(),
      this.#host,
      this.#logins,
      (socket) => this.#sessions.get(socket) as Session,
    );
    const app = await this.#app;
    if (app === null) sendUnavailable(response, 'REPLACED', 'this node must be restarted');
    else app.handle(request, response);
  }
}

/**
 * An upgrade replaces the program files of running nodes, so the lazy import can fail. The node
 * then keeps serving Kafka clients.
 */
async function loadApp(
  loadApi: () => Promise<HttpApi>,
  host: MainHost,
  logins: MainLogins,
  sessionOf: (socket: Socket) => Session,
): Promise<HttpApp | null> {
  try {
    const { makeApp } = await import('./fastify-app.js');
    return await makeApp(await loadApi(), host, logins, sessionOf);
  } catch (error) {
    const { code, message } = error as NodeJS.ErrnoException;
    if (code !== 'ERR_MODULE_NOT_FOUND') throw error;
    host.logger.error(
      { reason: message },
      'cannot serve HTTP: program files changed, restart this node',
    );
    return null;
  }
}

function sendUnavailable(response: ServerResponse, code: string, text: string): void {
  if (isEventSource(response.req)) return sendReconnect(response, code);
  const headers = { 'content-type': PROBLEM_TYPE, 'retry-after': RETRY_AFTER_S };
  response.writeHead(503, headers).end(problemText(503, code, text, {}));
}

function isTlsHello({ rawPacket }: Error & { rawPacket?: Buffer }): boolean {
  return (
    rawPacket !== undefined && rawPacket.length >= 2 && rawPacket.readUInt16BE() === TLS_HELLO_START
  );
}

/** Responds to a request that is malformed, has oversized headers or has timed out. */
function refuse(error: NodeJS.ErrnoException, socket: Socket): void {
  if (!socket.writable || error.code === 'ECONNRESET') {
    socket.destroy();
    return;
  }
  const isLarge = error.code === 'HPE_HEADER_OVERFLOW';
  const isLate = error.code === 'ERR_HTTP_REQUEST_TIMEOUT';
  const status = isLarge ? 431 : isLate ? 408 : 400;
  const text = isLarge
    ? `the request's headers are larger than ${HTTP_HEADER_BYTES_MAX} bytes`
    : isLate
      ? 'the request did not arrive in time'
      : `invalid HTTP/1.1 request: ${error.message}`;
  const body = problemText(status, isLarge ? 'HEADERS_TOO_LARGE' : 'BAD_REQUEST', text, {});
  socket.end(
    `HTTP/1.1 ${status} ${STATUS_CODES[status]}\r\n` +
      `content-type: ${PROBLEM_TYPE}\r\nconnection: close\r\n` +
      `content-length: ${Buffer.byteLength(body)}\r\n\r\n${body}`,
  );
}
