/** The transport of `lograft/client`, with the command's cluster, credentials and error codes. */
import { LograftError } from '../../base/errors.js';
import { printable } from '../../base/printable.js';
import { RequestError } from '../../queue-client/request-error.js';
import { type Call, Transport } from '../../queue-client/transport.js';
import { type HttpOptions, httpUrlsOf } from '../cluster/http-urls.js';
import { accessError, connectionError } from '../http-errors.js';
import { usage } from '../options.js';
import { commandSecurity } from '../security/command-security.js';

export type QueueOptions = HttpOptions & {
  readonly subscription?: string;
  /** In seconds. */
  readonly timeout: number;
};

type Query = Readonly<Record<string, string | number | boolean | undefined>>;

export class QueueApi extends Transport {
  #nodeCount = 0;
  #hasResponded = false;

  static async open(options: QueueOptions): Promise<QueueApi> {
    const urls = await httpUrlsOf(options);
    const { tls, sasl } = commandSecurity();
    // Explicit, so that NODE_TLS_REJECT_UNAUTHORIZED cannot turn verification off.
    const verified = { ...tls, rejectUnauthorized: true };
    const api = new QueueApi({
      urls,
      timeoutMs: options.timeout * 1_000,
      ...(urls[0]?.startsWith('https:') && { tls: verified }),
      ...(sasl?.mechanism === 'OAUTHBEARER'
        ? { token: sasl.token }
        : sasl && { username: sasl.username, password: sasl.password }),
    });
    api.#nodeCount = urls.length;
    return api;
  }

  /** Unlike a service, a command does not wait for a cluster to start or a full queue to drain. */
  override async call<T>(call: Call): Promise<T> {
    let unreachable = 0;
    const onAttemptFailed = (error: RequestError): void => {
      call.onAttemptFailed?.(error);
      this.#hasResponded ||= error.status !== null;
      if (error.code !== 'TIMED_OUT' && !this.#hasResponded) unreachable += 1;
      if (error.code === 'QUEUE_FULL' || unreachable === this.#nodeCount) throw error;
    };
    try {
      const result = await super.call<T>({ ...call, onAttemptFailed });
      this.#hasResponded = true;
      return result;
    } catch (error) {
      throw error instanceof RequestError ? commandError(error) : error;
    }
  }

  get<T>(path: string, query: Query = {}): Promise<T> {
    return this.call({ method: 'GET', path: withQuery(path, query) });
  }

  /** Never repeated: a second purge, for example, would drop newer messages. */
  async change<T>(method: string, path: string, body?: object): Promise<T> {
    // A read can fail over, so it selects a node that responds.
    if (!this.#hasResponded) await this.get('/queues');
    return this.call({ method, path, body: () => body, isRepeatable: false });
  }
}

export function pathOf(queue: string, subscription?: string): string {
  if (queue === '' || subscription === '') throw usage('the name must not be empty');
  const path = `/queues/${encodeURIComponent(queue)}`;
  if (subscription === undefined) return path;
  return `${path}/subscriptions/${encodeURIComponent(subscription)}`;
}

export function withQuery(path: string, query: Query): string {
  const pairs = Object.entries(query).flatMap(([name, value]) =>
    value === undefined ? [] : `${name}=${encodeURIComponent(value)}`,
  );
  return pairs.length === 0 ? path : `${path}?${pairs.join('&')}`;
}

/** Names what a command acted on, for its output. */
export function targetOf(queue: string, { subscription }: QueueOptions): string {
  return subscription === undefined ? queue : `subscription ${printable(subscription)} of ${queue}`;
}

function commandError(error: RequestError): Error {
  const { code, status, message, origin } = error;
  if (code.endsWith('TIMED_OUT')) {
    return new LograftError(
      'TIMED_OUT',
      message,
      'a change may still take effect; see `lograft doctor`',
    );
  }
  if (origin === null) return error;
  if (status === null) return connectionError(origin, error.cause as Error);
  if (status === 400 && code !== 'UNSUPPORTED_VERSION') return usage(message);
  if (code === 'UNKNOWN_TOPIC' || message.includes('has no subscription')) {
    const hint = 'see `lograft queue list`, or add it with `lograft queue create NAME [-s NAME]`';
    return Object.assign(error, { hint });
  }
  return accessError(origin, status, message) ?? error;
}
