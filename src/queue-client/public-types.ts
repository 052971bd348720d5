/**
 * The public types of `lograft/client`. They ship as one declaration file, so they must not refer
 * to other modules.
 */

export type ClientOptions = {
  /** The HTTP or HTTPS URLs of the nodes. A request that fails on one moves to the next. */
  readonly urls: string | readonly string[];
  readonly username?: string;
  readonly password?: string;
  /** An OAuth bearer token. A function is called for every request, so it should cache. */
  readonly token?: string | (() => string | Promise<string>);
  /** PEM contents, not file names. */
  readonly tls?: Readonly<Partial<Record<'ca' | 'cert' | 'key', string | Uint8Array>>>;
  /** The time limit of a call, including its retries. Default: 30,000. */
  readonly timeoutMs?: number;
};

/** Milliseconds, or text such as `30s`, `5m` or `1h30m`. */
export type Duration = number | string;

/** Settings by name, for example `{ 'retry.delays': '5s,1m' }`. */
export type Configs = Readonly<Record<string, string | number | boolean>>;

export type QueueOptions = {
  /** Default: 1. Any number of workers can share a partition. */
  readonly partitions?: number;
  readonly replicationFactor?: number;
  readonly configs?: Configs;
};

export type SubscriptionOptions = {
  /** Default: `earliest`. */
  readonly start?: 'earliest' | 'latest' | Date;
  readonly configs?: Configs;
};

export type SendOptions = {
  /** Identifies the message for deduplication. Default: a random UUID. */
  readonly id?: string;
  readonly key?: string | Uint8Array;
  readonly tag?: string;
  /** From 0, the default, to 255. Higher priorities are delivered first. */
  readonly priority?: number;
  readonly delay?: Duration;
  /** A date, or milliseconds since the Unix epoch. */
  readonly deliverAt?: Date | number;
  /** Runs from the due time. */
  readonly ttl?: Duration;
  readonly headers?: Readonly<Record<string, string | Uint8Array | null>>;
};

/** A string is sent as text, a typed array or ArrayBuffer as bytes, and anything else as JSON. */
export type NewMessage = SendOptions & { readonly value: unknown };

export type SentMessage = {
  readonly id: string;
  readonly partition: number;
  readonly offset: number;
};

/** Keys and header values are strings unless they are not valid UTF-8. */
export type MessageContent<T> = {
  /** Parsed JSON, a string or a Buffer, by its `content-type` header. `T` is not checked. */
  readonly value: T;
  readonly key: string | Uint8Array | null;
  readonly headers: Readonly<Record<string, string | Uint8Array | null>>;
  readonly id?: string;
  readonly tag?: string;
  readonly priority?: number;
};

export type Message<T = unknown> = MessageContent<T> & {
  readonly partition: number;
  readonly offset: number;
  readonly timestamp: number;
  /** 1 for the first delivery. */
  readonly attempt: number;
  readonly deadLetter?: Readonly<{
    reason: string;
    detail: string | null;
    attempts: number;
    origin: Readonly<{ topic: string; partition: number; offset: number; subscription: string }>;
  }>;
  /** Aborted when the lease is lost or `stop` times out. Another worker may get the message. */
  readonly signal: AbortSignal;
  /** When the handler ends, retry after `delay`. Default: the subscription's retry delay. */
  release(delay?: Duration): void;
  /** When the handler ends, move the message to the dead-letter queue, or discard it. */
  reject(reason?: string): void;
};

export type PollOptions = {
  /** Receives the errors of handlers and requests; polling goes on. Default: a process warning. */
  readonly onError?: (error: Error) => void;
};

export type WorkerOptions = PollOptions & {
  /** Default: the name of the queue. */
  readonly subscription?: string;
  /** How many messages are handled at once. Default: 1. */
  readonly concurrency?: number;
  /** Renewed while the handler runs. Default: the subscription's `lease.ms`. */
  readonly lease?: Duration;
};

export type StopOptions = {
  /** How long to wait for running handlers. Their messages are then released. Default: 30,000. */
  readonly timeoutMs?: number;
};

export type Worker = {
  /** Takes no more messages, and resolves when those in progress are settled. */
  stop(options?: StopOptions): Promise<void>;
};

/** `id` also names the half message within its producer group. */
export type PrepareOptions = SendOptions & {
  /** The time until the first check. Default: 6s. */
  readonly checkAfter?: Duration;
  /** Default: 30s. */
  readonly checkInterval?: Duration;
  /** The message is rolled back after this many checks without a decision. Default: 15. */
  readonly checkLimit?: number;
  /** The same limit as a time. Default: 12h. */
  readonly rollbackAfter?: Duration;
};

/** The first decision is final: repeating it succeeds, and the opposite one fails. */
export type HalfMessage = {
  readonly id: string;
  commit(): Promise<void>;
  rollback(): Promise<void>;
};

/** After `unknown` the cluster checks again later. */
export type CheckResult = 'commit' | 'rollback' | 'unknown';

export type CheckHandler<T> = (
  message: MessageContent<T> & { readonly id: string; readonly topic: string },
) => CheckResult | Promise<CheckResult>;

/** The error of a failed request. */
export type ClientError = Error & {
  /** The server's error code, a system one such as `ECONNREFUSED`, `TIMED_OUT` or `CLOSED`. */
  readonly code: string;
  /** Null if there was no response. */
  readonly status: number | null;
  /** After a failed send: the messages that were not acknowledged, with their ids. */
  readonly unsent?: readonly NewMessage[];
};

export type Client = {
  /** Resolves to false, changing nothing, if it exists. Deduplicates for 5 minutes by default. */
  createQueue(name: string, options?: QueueOptions): Promise<boolean>;
  /** Like `createQueue`, for a subscription on a queue or an ordinary topic. */
  subscribe(topic: string, name: string, options?: SubscriptionOptions): Promise<boolean>;
  /** Resolves once the message is committed. Retries keep its id, for deduplication. */
  send(queue: string, value: unknown, options?: SendOptions): Promise<SentMessage>;
  /** Sends up to 10,000 messages and 16 MiB in one request, which is not atomic. */
  sendMany(queue: string, messages: readonly NewMessage[]): Promise<SentMessage[]>;
  /** Acknowledges a message when `handler` returns, and releases it for a retry if that throws. */
  work<T = unknown>(
    queue: string,
    handler: (message: Message<T>) => unknown,
    options?: WorkerOptions,
  ): Worker;
  /** Stores a message that no consumer sees until it is committed. */
  prepare(
    group: string,
    topic: string,
    value: unknown,
    options?: PrepareOptions,
  ): Promise<HalfMessage>;
  /** Decides the half messages that a producer group has left undecided. */
  handleChecks<T = unknown>(group: string, handler: CheckHandler<T>, options?: PollOptions): Worker;
  /** Calls any JSON route. Only a GET is repeated after it may have reached a node. */
  request<T = unknown>(method: string, path: string, body?: unknown): Promise<T>;
  /** Stops all workers, waits for the calls in progress, and closes the connections. */
  close(options?: StopOptions): Promise<void>;
};
