/**
 * The RPC protocol on one connection. Both ends call and serve. Every call that is not cancelled
 * completes exactly once, and requests are served in the order of the calls. Pure.
 *
 *     request stream     [id, request], or [id] to cancel
 *     response stream    [id, response], or [id] if the request was refused without being run
 *
 * Messages are msgpack. Each stream has its own credit (credit-stream.ts). Responses are always
 * read, but requests only while few responses are queued, so a slow caller throttles itself.
 */
import { Packr } from 'msgpackr';
import { readUint32 } from '../../base/int64.js';
import { isCount } from '../../base/checks.js';
import type { Clock } from '../../base/clock.js';
import { FORWARDED_CALLS_MAX } from '../../base/limits.js';
import type { MonotonicMs } from '../../base/units.js';
import {
  STREAM_HEADER_BYTES,
  StreamReceiver,
  StreamSender,
  WINDOW_BYTES,
  type WriteBytes,
} from './credit-stream.js';
import {
  FRAME_CREDIT,
  FRAME_FRAGMENT,
  FRAME_KEEPALIVE,
  FRAME_LAST_FRAGMENT,
} from './peer-frame.js';
import { WireReader } from './wire-reader.js';

const REQUESTS = 0;
const RESPONSES = 1;
/** Further calls are refused while this many request bytes wait for credit. */
const QUEUED_REQUEST_BYTES_MAX = 4 * WINDOW_BYTES;

/** `refused`: the request did not run. `indefinite`: it may have run, or may still run. */
export type RpcResult<Response = unknown> =
  | { readonly error: null; readonly response: Response }
  | { readonly error: 'refused' | 'indefinite' };

export type RpcCallback<Response = unknown> = (result: RpcResult<Response>) => void;
export type CancelCall = () => void;

export const REFUSED = { error: 'refused' } as const;
export const INDEFINITE = { error: 'indefinite' } as const;
export const NOTHING_TO_CANCEL: CancelCall = () => {};

export type RpcSessionOptions = {
  readonly clock: Clock;
  /** Starts an unvalidated request, or returns null to refuse it. */
  readonly serve: (request: unknown, respond: (response: unknown) => void) => CancelCall | null;
  /** Schedules a flush at the end of the event loop iteration. */
  readonly wantFlush: () => void;
};

type Message = readonly [id: number, body?: unknown];

const packr = new Packr({ useRecords: false });

export class RpcSession {
  readonly #options: RpcSessionOptions;
  readonly #senders = [new StreamSender(REQUESTS), new StreamSender(RESPONSES)] as const;
  readonly #receivers = [new StreamReceiver(REQUESTS), new StreamReceiver(RESPONSES)] as const;
  readonly #calls = new Map<number, { deadlineMs: MonotonicMs; done: RpcCallback }>();
  readonly #serving = new Map<number, CancelCall>();
  #nextId = 0;
  #isClosed = false;

  constructor(options: RpcSessionOptions) {
    this.#options = options;
  }

  get openCalls(): number {
    return this.#calls.size;
  }

  /** Also true after a protocol violation. The owner then closes the connection. */
  get isClosed(): boolean {
    return this.#isClosed;
  }

  /** Encodes the request before returning, so the caller may reuse its buffers. */
  call(request: unknown, timeoutMs: number, done: RpcCallback): CancelCall {
    const isFull =
      this.#calls.size >= FORWARDED_CALLS_MAX ||
      this.#senders[REQUESTS].queuedBytes >= QUEUED_REQUEST_BYTES_MAX;
    if (isFull || this.#isClosed) {
      done(REFUSED);
      return NOTHING_TO_CANCEL;
    }
    const id = this.#nextId++;
    this.#calls.set(id, { deadlineMs: this.#options.clock.monotonicMs() + timeoutMs, done });
    this.#send(REQUESTS, [id, request]);
    return () => this.#cancel(id);
  }

  /** `frame` excludes the length prefix and is not retained. */
  onFrame(frame: Uint8Array): void {
    if (this.#receive(frame)) this.#dispatch();
    else this.close();
  }

  flush(write: WriteBytes): void {
    for (const sender of this.#senders) sender.flush(write);
    // Sending responses may have unblocked requests.
    this.#dispatch();
    for (const receiver of this.#receivers) receiver.flush(write);
  }

  expireCalls(): void {
    const nowMs = this.#options.clock.monotonicMs();
    for (const [id, { deadlineMs, done }] of this.#calls) {
      if (nowMs < deadlineMs) continue;
      this.#cancel(id);
      done(INDEFINITE);
    }
  }

  close(): void {
    this.#isClosed = true;
    for (const id of this.#serving.keys()) this.#stopServing(id);
    for (const id of this.#calls.keys()) this.#complete(id, INDEFINITE);
  }

  #receive(frame: Uint8Array): boolean {
    const kind = frame[0];
    const stream = frame[1];
    if (kind === FRAME_KEEPALIVE) return true;
    if (stream !== REQUESTS && stream !== RESPONSES) return false;
    const body = frame.subarray(STREAM_HEADER_BYTES);
    if (kind === FRAME_FRAGMENT || kind === FRAME_LAST_FRAGMENT) {
      return this.#receivers[stream].receive(body, kind === FRAME_LAST_FRAGMENT);
    }
    if (kind !== FRAME_CREDIT || body.length !== 4) return false;
    this.#senders[stream].addCredit(readUint32(body, 0));
    return true;
  }

  #dispatch(): void {
    for (let next = this.#read(RESPONSES); next !== null; next = this.#read(RESPONSES)) {
      this.#complete(next[0], next.length === 1 ? REFUSED : { error: null, response: next[1] });
    }
    while (this.#senders[RESPONSES].queuedBytes < WINDOW_BYTES) {
      const next = this.#read(REQUESTS);
      if (next === null) return;
      if (next.length === 1) this.#stopServing(next[0]);
      else this.#serve(next[0], next[1]);
    }
  }

  #read(stream: 0 | 1): Message | null {
    const bytes = this.#isClosed ? null : this.#receivers[stream].read();
    if (bytes === null) return null;
    const reader = new WireReader(bytes, 0, bytes.length);
    const message = reader.value();
    if (reader.isComplete && isMessage(message)) return message;
    this.close();
    return null;
  }

  #serve(id: number, request: unknown): void {
    if (this.#serving.has(id) || this.#serving.size >= FORWARDED_CALLS_MAX) return this.close();
    const finish = (message: Message): void => {
      if (this.#serving.delete(id)) this.#send(RESPONSES, message);
    };
    this.#serving.set(id, NOTHING_TO_CANCEL);
    const cancel = this.#options.serve(request, (response) => finish([id, response]));
    if (cancel === null) finish([id]);
    else if (this.#serving.has(id)) this.#serving.set(id, cancel);
  }

  #stopServing(id: number): void {
    const cancel = this.#serving.get(id);
    this.#serving.delete(id);
    cancel?.();
  }

  #complete(id: number, result: RpcResult): void {
    const call = this.#calls.get(id);
    this.#calls.delete(id);
    call?.done(result);
  }

  #cancel(id: number): void {
    if (this.#calls.delete(id)) this.#send(REQUESTS, [id]);
  }

  #send(stream: 0 | 1, message: Message): void {
    this.#senders[stream].push(packr.pack(message));
    this.#options.wantFlush();
  }
}

function isMessage(value: unknown): value is Message {
  return Array.isArray(value) && value.length <= 2 && isCount(value[0]);
}
