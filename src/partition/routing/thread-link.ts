/**
 * Calls and one-way notices between the threads of a node, over a MessagePort. Buffers listed in
 * `transfer` move without a copy. Every call completes exactly once, and open calls fail when the
 * other thread exits.
 */
import type { TransferListItem } from 'node:worker_threads';
import { assert } from '../../base/assert.js';
import { type ErrorCode, LograftError } from '../../base/errors.js';
import { failStop, isFatal } from '../../base/fail-stop.js';
import { THREAD_CALLS_MAX } from '../../base/limits.js';
import type { ReportError } from '../../observability/contained-errors.js';
import { INTERNAL_ERROR_TEXT } from '../../observability/error-boundary.js';

/** Responds to a call. `transfer` lists the buffers of `result` to move. */
export type Respond = (result: unknown, transfer?: readonly TransferListItem[]) => void;
export type CallHandler = (payload: unknown, respond: Respond) => void;
export type NoticeHandler = (payload: unknown) => void;

/** A MessagePort, or its single-threaded substitute in lograft/testing. */
export type ThreadPort = {
  postMessage(message: unknown, transfer?: readonly TransferListItem[]): void;
  on(event: 'message', listener: (message: unknown) => void): unknown;
  on(event: 'close', listener: () => void): unknown;
  close(): void;
};

type Wire =
  | { kind: 'call'; id: number; method: string; payload: unknown }
  | { kind: 'response'; id: number; result: unknown }
  | { kind: 'failure'; id: number; code: ErrorCode; message: string }
  | { kind: 'notice'; method: string; payload: unknown };

type Pending = (error: LograftError | null, result: unknown) => void;

const UNKNOWN_OUTCOME = { code: 'TIMED_OUT', message: INTERNAL_ERROR_TEXT } as const;

export class ThreadLink {
  /** Without it, an unexpected exception in a call's handler ends the process. */
  reportError: ReportError | null = null;
  readonly #port: ThreadPort;
  readonly #calls = new Map<string, CallHandler>();
  readonly #requests = new Map<string, (payload: unknown) => Promise<unknown>>();
  readonly #notices = new Map<string, NoticeHandler>();
  readonly #pending = new Map<number, Pending>();
  #nextId = 1;

  constructor(port: ThreadPort) {
    this.#port = port;
    port.on('message', (wire) => {
      try {
        this.#receive(wire as Wire);
      } catch (error) {
        // Notices and responses drive the engine.
        failStop(error);
      }
    });
    port.on('close', () => this.#failAll());
  }

  onCall(method: string, handler: CallHandler): void {
    this.#calls.set(method, handler);
  }

  /** {@link onCall} for an async handler. A LograftError is passed back to the caller. */
  onRequest(method: string, work: (payload: unknown) => Promise<unknown>): void {
    this.#requests.set(method, work);
  }

  onNotice(method: string, handler: NoticeHandler): void {
    this.#notices.set(method, handler);
  }

  /** `done` gets an error if the handler failed or the other thread has exited. */
  call(
    method: string,
    payload: unknown,
    transfer: readonly TransferListItem[],
    done: Pending,
  ): void {
    if (this.#pending.size >= THREAD_CALLS_MAX) {
      done(new LograftError('TIMED_OUT', `over ${THREAD_CALLS_MAX} open calls to a thread`), null);
      return;
    }
    const id = this.#nextId++;
    this.#pending.set(id, done);
    this.#port.postMessage({ kind: 'call', id, method, payload } satisfies Wire, transfer);
  }

  /** {@link call} as a promise, for use off the data path. */
  request(method: string, payload: unknown): Promise<unknown> {
    return new Promise((resolve, reject) => {
      this.call(method, payload, [], (error, result) => {
        if (error === null) resolve(result);
        else reject(error);
      });
    });
  }

  notify(method: string, payload: unknown, transfer: readonly TransferListItem[] = []): void {
    this.#port.postMessage({ kind: 'notice', method, payload } satisfies Wire, transfer);
  }

  /** At most THREAD_CALLS_MAX. */
  get openCalls(): number {
    return this.#pending.size;
  }

  close(): void {
    this.#port.close();
  }

  #receive(wire: Wire): void {
    switch (wire.kind) {
      case 'call':
        this.#serve(wire.id, wire.method, wire.payload);
        return;
      case 'notice': {
        const handler = this.#notices.get(wire.method);
        assert(handler !== undefined, 'unknown notice between threads', { method: wire.method });
        handler(wire.payload);
        return;
      }
      case 'response':
        this.#settle(wire.id, null, wire.result);
        return;
      case 'failure':
        this.#settle(wire.id, new LograftError(wire.code, wire.message), null);
        return;
    }
  }

  #serve(id: number, method: string, payload: unknown): void {
    const work = this.#requests.get(method);
    if (work !== undefined) {
      new Promise((resolve) => resolve(work(payload)))
        .then((result) => this.#port.postMessage({ kind: 'response', id, result } satisfies Wire))
        .catch((error: unknown) => this.#sendFailure(id, method, error));
      return;
    }
    const handler = this.#calls.get(method);
    assert(handler !== undefined, 'unknown call between threads', { method });
    try {
      handler(payload, (result, transfer) => {
        this.#port.postMessage({ kind: 'response', id, result } satisfies Wire, transfer ?? []);
      });
    } catch (error) {
      this.#sendFailure(id, method, error);
    }
  }

  /** After an unexpected error, the caller learns only that the outcome is unknown. */
  #sendFailure(id: number, method: string, error: unknown): void {
    const isExpected = error instanceof LograftError;
    if (!isExpected && (this.reportError === null || isFatal(error))) throw failStop(error);
    if (!isExpected) this.reportError?.('request', error, { method });
    const { code, message } = isExpected ? error : UNKNOWN_OUTCOME;
    this.#port.postMessage({ kind: 'failure', id, code, message } satisfies Wire);
  }

  #settle(id: number, error: LograftError | null, result: unknown): void {
    const done = this.#pending.get(id);
    if (done === undefined) return;
    this.#pending.delete(id);
    done(error, result);
  }

  #failAll(): void {
    const open = [...this.#pending.values()];
    this.#pending.clear();
    for (const done of open) done(new LograftError('CLOSED', 'the other thread ended'), null);
  }
}
