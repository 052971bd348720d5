/** Sends requests to one node until it fails, then retries on the next, within a time limit. */
import { randomInt } from 'node:crypto';
import { setTimeout as sleep } from 'node:timers/promises';
import { Endpoint } from './endpoint.js';
import { checkInteger, checkOptionNames, TIMER_MS_MAX } from './options.js';
import type { ClientOptions } from './public-types.js';
import { RequestError } from './request-error.js';

const TIMEOUT_MS_DEFAULT = 30_000;
/** An attempt gets this share of the time limit, so that a hung node leaves time for the others. */
const ATTEMPT_SHARE = 1 / 3;
const BACKOFF_MS_MIN = 50;
const BACKOFF_MS_MAX = 1_000;
const TRANSIENT_STATUSES = [408, 429, 502, 503, 504];
const NOT_CONNECTED = /^(ECONNREFUSED|ENOTFOUND|EAI_AGAIN)$/;
/** Waiting does not cure a wrong certificate or protocol, but another node may work. */
const MISCONFIGURED = /CERT|SSL|TLS|SIGNATURE|EPROTO|^HPE_/;

export type Call = {
  /** POST by default. */
  readonly method?: string;
  readonly path: string;
  /** Called for each attempt. */
  readonly body?: (isRetry: boolean) => unknown;
  readonly onAttemptFailed?: (error: RequestError) => void;
  /** True by default. Otherwise the call is retried only if it never reached a node. */
  readonly isRepeatable?: boolean;
  /** The duration of a long poll, which extends the time limits. */
  readonly waitMs?: number;
  /** Applies if it is shorter than the client's. */
  readonly timeoutMs?: number | undefined;
  readonly signal?: AbortSignal;
};

export class Transport {
  readonly #options: ClientOptions;
  readonly #timeoutMs: number;
  readonly #endpoints: readonly Endpoint[];
  readonly #calls = new Set<Promise<unknown>>();
  #current: number;
  #isClosed = false;

  constructor(options: ClientOptions) {
    checkOptionNames(options, ['urls', 'username', 'password', 'token', 'tls', 'timeoutMs']);
    const { urls = [], username, password, token, tls, timeoutMs = TIMEOUT_MS_DEFAULT } = options;
    checkInteger('timeoutMs', timeoutMs, 1, TIMER_MS_MAX);
    const isBasic = username !== undefined;
    if (isBasic !== (password !== undefined) || (isBasic && token !== undefined)) {
      throw new TypeError('give either username and password, or token');
    }
    this.#options = options;
    this.#timeoutMs = timeoutMs;
    this.#endpoints = [urls].flat().map((url) => new Endpoint(url, tls));
    if (this.#endpoints.length === 0) throw new TypeError('urls must name at least one node');
    this.#current = randomInt(this.#endpoints.length);
  }

  /** Rejects with the error of the last attempt. */
  async call<T>(call: Call): Promise<T> {
    if (this.#isClosed) throw new RequestError('CLOSED', 'this client is closed');
    const result = this.#retry(call);
    this.#calls.add(result);
    return result.finally(() => this.#calls.delete(result)) as Promise<T>;
  }

  async close(): Promise<void> {
    this.#isClosed = true;
    await Promise.allSettled(this.#calls);
    for (const endpoint of this.#endpoints) endpoint.close();
  }

  async #retry(call: Call): Promise<unknown> {
    const { method = 'POST', path, waitMs = 0, isRepeatable = true, signal } = call;
    const limitMs = Math.min(call.timeoutMs ?? this.#timeoutMs, this.#timeoutMs);
    const deadlineMs = performance.now() + limitMs + waitMs;
    const attemptMs = isRepeatable ? limitMs * ATTEMPT_SHARE : limitMs;
    const count = this.#endpoints.length;
    for (let attempt = 1, index = this.#current; ; attempt++) {
      const body = JSON.stringify(call.body?.(attempt > 1)) ?? '';
      const authorization = await this.#authorization();
      signal?.throwIfAborted();
      const timeoutMs = waitMs + Math.max(1, Math.min(attemptMs, deadlineMs - performance.now()));
      try {
        const endpoint = this.#endpoints[index] as Endpoint;
        return await endpoint.request({ method, path, body, authorization, timeoutMs, signal });
      } catch (error) {
        if (!(error instanceof RequestError) || signal?.aborted) throw error;
        call.onAttemptFailed?.(error);
        if (error.status !== null && !TRANSIENT_STATUSES.includes(error.status)) throw error;
        // Concurrent calls that fail on the same node move the client only once.
        if (this.#current === index) this.#current = (index + 1) % count;
        index = (index + 1) % count;
        if (!isRepeatable && !NOT_CONNECTED.test(error.code)) throw error;
        if (attempt >= count && MISCONFIGURED.test(error.code)) throw error;
        const pauseMs = Math.max(error.retryAfterMs, backoffMs(attempt - count));
        if (performance.now() + pauseMs + BACKOFF_MS_MIN >= deadlineMs) throw error;
        await sleep(pauseMs, null, { signal });
      }
    }
  }

  async #authorization(): Promise<string | null> {
    const { username, password, token } = this.#options;
    if (token !== undefined) return `Bearer ${typeof token === 'function' ? await token() : token}`;
    if (username === undefined) return null;
    return `Basic ${Buffer.from(`${username}:${password}`).toString('base64')}`;
  }
}

/** No pause until every node has been tried; then exponential, with jitter. */
function backoffMs(exponent: number): number {
  if (exponent < 0) return 0;
  const ms = Math.min(BACKOFF_MS_MIN * 2 ** exponent, BACKOFF_MS_MAX);
  return randomInt(ms / 2, ms);
}
