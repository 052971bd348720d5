/** One node's URL and connection pool. Makes single attempts at JSON requests. */
import * as http from 'node:http';
import * as https from 'node:https';
import { text } from 'node:stream/consumers';
import type { ClientOptions } from './public-types.js';
import { RequestError } from './request-error.js';

/** Below the server's limit, so that no request is sent on a connection that it is closing. */
const IDLE_MS_MAX = 30_000;
/** How long a node gets to end an aborted long poll. */
const ABORT_MS_MAX = 1_000;

export type Attempt = {
  readonly method: string;
  readonly path: string;
  readonly body: string;
  readonly authorization: string | null;
  readonly timeoutMs: number;
  readonly signal: AbortSignal | undefined;
};

export class Endpoint {
  readonly #url: URL;
  readonly #protocol: typeof http | typeof https;
  readonly #agent: http.Agent;

  constructor(url: string, tls: ClientOptions['tls']) {
    // The messages omit the URL, which may contain a password.
    if (!/^https?:\/\//i.test(url) || !URL.canParse(url)) {
      throw new TypeError('each of urls must look like http://127.0.0.1:9293 or https://HOST:PORT');
    }
    this.#url = new URL(url);
    if (this.#url.username !== '') {
      throw new TypeError('give credentials as username and password, not in urls');
    }
    const isTls = this.#url.protocol === 'https:';
    if (tls !== undefined && !isTls) throw new TypeError('the tls option needs https urls');
    this.#protocol = isTls ? https : http;
    const options = { ...(tls as https.AgentOptions), keepAlive: true, timeout: IDLE_MS_MAX };
    this.#agent = new this.#protocol.Agent(options);
  }

  /** Resolves to the response's JSON, or null without a body. */
  async request(attempt: Attempt): Promise<unknown> {
    const { response, body } = await this.#exchange(attempt);
    const status = response.statusCode as number;
    const json = maybeParse(body);
    if (status < 300 && json !== undefined) return json;
    const problem: { code?: string; detail?: string } = json ?? {};
    const detail = problem.detail ?? `${this.#url.origin} sent an unexpected ${status} response`;
    const error = new RequestError(problem.code ?? 'BAD_RESPONSE', detail, status, problem);
    error.origin = this.#url.origin;
    if (status === 429) error.retryAfterMs = 1_000 * (Number(response.headers['retry-after']) || 1);
    throw error;
  }

  close(): void {
    this.#agent.destroy();
  }

  #exchange({ method, path, body, authorization, timeoutMs, signal }: Attempt) {
    const { origin, pathname } = this.#url;
    const headers = {
      'content-length': Buffer.byteLength(body),
      ...(body === '' ? {} : { 'content-type': 'application/json' }),
      ...(authorization === null ? {} : { authorization }),
    };
    const target = pathname.replace(/\/$/, '') + path;
    const options = { method, path: target, headers, agent: this.#agent };
    const request = this.#protocol.request(origin, options);
    let timer: NodeJS.Timeout;
    // A half-close ends the wait, but a response that is under way still arrives with its leases.
    const abort = (): void => {
      clearTimeout(timer);
      // Timers run before I/O, so after a stall the response may be here but still unread.
      timer = setTimeout(() => setImmediate(() => request.destroy()), ABORT_MS_MAX);
      if (request.socket?.connecting === false) request.socket.end();
      else request.destroy();
    };
    return new Promise<{ response: http.IncomingMessage; body: string }>((resolve, reject) => {
      const fail = (cause: { code?: string; message: string }) => {
        const { code = 'ECONNRESET', message } = cause;
        const error = new RequestError(code, `${origin}: ${message || code}`);
        reject(Object.assign(error, { origin, cause }));
        request.destroy();
      };
      const late = { code: 'TIMED_OUT', message: `no response in ${Math.round(timeoutMs)} ms` };
      timer = setTimeout(fail, timeoutMs, late);
      signal?.addEventListener('abort', abort);
      request.on('error', fail).on('response', (response) => {
        signal?.removeEventListener('abort', abort);
        text(response).then((received) => resolve({ response, body: received }), fail);
      });
      request.end(body);
    }).finally(() => {
      clearTimeout(timer);
      signal?.removeEventListener('abort', abort);
    });
  }
}

function maybeParse(body: string): object | null | undefined {
  try {
    return body === '' ? null : JSON.parse(body);
  } catch {
    // A proxy's error page, or another kind of server.
    return undefined;
  }
}
