/**
 * Requests to the HTTP API. A read is repeated on another node if its node fails. A write is not,
 * because it may have taken effect.
 */
import { readStored, writeStored } from '../storage.js';
import { Store } from '../store.js';
import { checkTarget, fetchFrom, isOnline, type Target, target } from './nodes.js';

/** A request that takes this long may be waiting for a paused node. */
const SLOW_MS = 1_000;
/** Longer than any long poll. */
const REQUEST_MS_MAX = 60_000;
const READ_ATTEMPTS = 3;

export type RequestOptions = {
  readonly signal?: AbortSignal | undefined;
  /** Sent as JSON, unless `contentType` is set. */
  readonly body?: unknown;
  readonly contentType?: string;
  /** Replaces the stored credentials. */
  readonly authorization?: string;
};

export class ApiError extends Error {
  /** 0 if there was no response. */
  readonly status: number;
  readonly code: string;
  /** The whole problem document. */
  readonly details: Readonly<Record<string, unknown>>;

  constructor(status: number, code: string, message: string, details = {}) {
    super(message);
    this.status = status;
    this.code = code;
    this.details = details;
  }
}

/** The Authorization header. It is kept for this tab only, and cleared by a 401. */
export const credentials = new Store(readStored('sessionStorage', 'authorization'));
credentials.subscribe(() => writeStored('sessionStorage', 'authorization', credentials.value));

/** Each resolves to the parsed JSON response, and rejects with an ApiError. */
export const api = {
  get: <T>(url: string, signal?: AbortSignal) => requestJson<T>('GET', url, { signal }),
  post: <T>(url: string, body?: unknown) => requestJson<T>('POST', url, { body }),
  put: <T>(url: string, body?: unknown) => requestJson<T>('PUT', url, { body }),
  patch: <T>(url: string, body?: unknown) => requestJson<T>('PATCH', url, { body }),
  delete: <T>(url: string, body?: unknown) => requestJson<T>('DELETE', url, { body }),
};

export async function requestJson<T>(
  method: string,
  url: string,
  options: RequestOptions,
): Promise<T> {
  const text = await (await request(method, url, options)).text();
  return (text === '' ? undefined : JSON.parse(text)) as T;
}

/** Resolves to the body of a successful response. */
export async function request(method: string, url: string, options: RequestOptions): Promise<Blob> {
  for (let attempt = 1; ; attempt++) {
    const result = await send(target.value, method, url, options);
    options.signal?.throwIfAborted();
    if (result !== null) {
      isOnline.set(true);
      if (result.status < 400) return result.body;
      if (result.status === 401 && options.authorization === undefined) credentials.set(null);
      // lograft never sends these: a proxy has lost its node.
      if (result.status !== 502 && result.status !== 504) throw await errorOf(result);
    }
    await checkTarget();
    if (method !== 'GET') {
      const text = 'The node did not respond. The change may or may not have been made.';
      throw new ApiError(0, 'NO_RESPONSE', text);
    }
    if (attempt === READ_ATTEMPTS || !isOnline.value) {
      throw new ApiError(0, 'NO_RESPONSE', 'No node responds.');
    }
  }
}

type Result = { readonly status: number; readonly body: Blob };

/** Resolves to null without a whole response. */
async function send(
  node: Target,
  method: string,
  url: string,
  { signal, body, contentType, authorization = credentials.value ?? undefined }: RequestOptions,
): Promise<Result | null> {
  const headers = new Headers(authorization === undefined ? {} : { authorization });
  if (body !== undefined) headers.set('content-type', contentType ?? 'application/json');
  const signals = [node.replaced.signal, AbortSignal.timeout(REQUEST_MS_MAX), signal ?? []].flat();
  const watchdog = setInterval(() => void checkTarget(), SLOW_MS);
  try {
    const response = await fetchFrom(`${node.url}${url}`, {
      method,
      headers,
      body: contentType === undefined ? (JSON.stringify(body) ?? null) : (body as BodyInit),
      signal: AbortSignal.any(signals),
    });
    return { status: response.status, body: await response.blob() };
  } catch {
    return null;
  } finally {
    clearInterval(watchdog);
  }
}

async function errorOf({ status, body }: Result): Promise<ApiError> {
  const problem: { code?: string; detail?: string; message?: string } = await new Response(body)
    .json()
    .catch(() => ({}));
  const message = problem.detail ?? problem.message ?? `The request failed with status ${status}.`;
  return new ApiError(status, problem.code ?? 'HTTP_ERROR', message, problem);
}
