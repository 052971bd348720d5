/** JSON messages to and from the HTTP load processes. */

/** Load before the window, and the window; what is under way at its end is waited for. */
export type HttpWindow = { readonly warmupMs: number; readonly measureMs: number };

export type LoadJob = {
  readonly kind: 'load';
  /** Connections take them in turn. */
  readonly urls: readonly string[];
  readonly method: 'GET' | 'POST';
  readonly contentType: string | null;
  readonly body: string | null;
  readonly connections: number;
  readonly pipelining: number;
  /** Total requests per second. Null selects a closed loop. */
  readonly rate: number | null;
  readonly window: HttpWindow;
};

export type LoadResult = {
  /** Of the window. */
  readonly elapsedMs: number;
  readonly answeredInWindow: number;
  readonly p50Us: number;
  readonly p99Us: number;
  /** Of the whole run, with everything before and behind the window. */
  readonly sent: number;
  readonly statuses: Readonly<Record<string, number>>;
  /** Error responses without a Retry-After header. */
  readonly withoutRetryAfter: number;
  /** From the first answer that was not 200 to the last one. */
  readonly refusedMs: number;
  /** Longest time between two answers with 200. */
  readonly gapMs: number;
  readonly faults: Readonly<Record<string, number>>;
};

export type DrainJob = {
  readonly kind: 'drain';
  readonly host: string;
  readonly port: number;
  readonly path: string;
  readonly window: HttpWindow;
};

export type DrainResult = {
  readonly elapsedMs: number;
  readonly bytesInWindow: number;
  /** Whole answers of the whole run. */
  readonly answers: number;
  readonly bytesPerAnswer: number;
  readonly faults: Readonly<Record<string, number>>;
};

export type HttpJob = LoadJob | DrainJob;
export type ResultOf<J extends HttpJob> = J extends LoadJob ? LoadResult : DrainResult;

export type FromWorker =
  | { readonly kind: 'window'; readonly isOpen: boolean }
  | { readonly kind: 'result'; readonly result: LoadResult | DrainResult };

/** The job, optionally followed by a request to stop early. */
export type ToWorker = HttpJob | { readonly kind: 'stop' };
