/**
 * This node's pending controller requests. Each is resent with the same id after a controller
 * change or a retry interval, until its deadline. Retries are safe because the controller stores
 * results by request id.
 */
import { Packr } from 'msgpackr/pack';
import type { Clock } from '../base/clock.js';
import { LograftError } from '../base/errors.js';
import type { MonotonicMs, NodeId } from '../base/units.js';
import type { ControllerResponse } from './controller/active-controller.js';
import { METADATA_BATCH_BYTES_MAX, REQUEST_RETRY_MS, REQUESTS_PENDING_MAX } from './limits.js';
import type { ControlOp, ControlResult } from './operations.js';

export type RequestsOptions = {
  readonly clock: Clock;
  readonly newRequestId: () => string;
  /** The current controller, or -1 if unknown. */
  readonly controllerId: () => NodeId;
  /** Sends to a local or remote controller. The request may be lost. */
  readonly send: (to: NodeId, requestId: string, op: ControlOp) => void;
};

/** With TIMED_OUT, the operation may still take effect. */
export type RequestResult = ControlResult<ControlOp['kind']> | LograftError;

type Pending = {
  readonly op: ControlOp;
  readonly deadlineMs: MonotonicMs;
  readonly timeoutMs: number;
  readonly done: (result: RequestResult) => void;
  sentTo: NodeId;
  sentAtMs: MonotonicMs;
};

const packr = new Packr({ useRecords: false });

export class Requests {
  readonly #options: RequestsOptions;
  readonly #pending = new Map<string, Pending>();
  #isClosed = false;

  constructor(options: RequestsOptions) {
    this.#options = options;
  }

  /** Calls `done` once, with the result or TIMED_OUT, INVALID_REQUEST or CLOSED. */
  submit(op: ControlOp, timeoutMs: number, done: (result: RequestResult) => void): void {
    if (this.#isClosed) return done(closing());
    if (this.#pending.size >= REQUESTS_PENDING_MAX) {
      return done(new LograftError('TIMED_OUT', `${this.#pending.size} operations are pending`));
    }
    if (packr.pack(op).length > METADATA_BATCH_BYTES_MAX) {
      const reason = `${op.kind} request is too large`;
      return done(new LograftError('INVALID_REQUEST', reason, 'split it into smaller requests'));
    }
    const deadlineMs = this.#options.clock.monotonicMs() + timeoutMs;
    const requestId = this.#options.newRequestId();
    const pending = { op, deadlineMs, timeoutMs, done, sentTo: -1, sentAtMs: -Infinity };
    this.#pending.set(requestId, pending);
    this.#maybeSend(requestId, pending);
  }

  /**
   * Accepts a response only from the latest recipient: a newer controller may carry out a request
   * that an older one rejected.
   */
  onResponse(from: NodeId, requestId: string, answer: ControllerResponse): void {
    const pending = this.#pending.get(requestId);
    if (pending === undefined || answer.kind === 'busy' || from !== pending.sentTo) return;
    if (answer.kind === 'not-controller') {
      // Resend now if the controller has changed, otherwise at the next retry.
      if (this.#options.controllerId() !== pending.sentTo) this.#maybeSend(requestId, pending);
      return;
    }
    this.#pending.delete(requestId);
    // The operation's kind determines the shape of the value.
    const result = { offset: answer.offset, value: answer.value };
    pending.done(result as ControlResult<ControlOp['kind']>);
  }

  /** Resends and times out requests. Also called when the controller may have changed. */
  tick(): void {
    const nowMs = this.#options.clock.monotonicMs();
    for (const [requestId, pending] of this.#pending) {
      if (nowMs < pending.deadlineMs) {
        this.#maybeSend(requestId, pending);
        continue;
      }
      this.#pending.delete(requestId);
      const { op, timeoutMs, done } = pending;
      done(
        new LograftError(
          'TIMED_OUT',
          `${op.kind} timed out after ${timeoutMs} ms`,
          'a majority of the nodes must be running; the operation may still take effect',
        ),
      );
    }
  }

  /** Resends all requests, which a controller may have rejected before it became active. */
  retryNow(): void {
    for (const [requestId, pending] of this.#pending) {
      pending.sentAtMs = -Infinity;
      this.#maybeSend(requestId, pending);
    }
  }

  close(): void {
    this.#isClosed = true;
    const pending = [...this.#pending.values()];
    this.#pending.clear();
    for (const { done } of pending) done(closing());
  }

  #maybeSend(requestId: string, pending: Pending): void {
    const to = this.#options.controllerId();
    const nowMs = this.#options.clock.monotonicMs();
    if (to === -1) return;
    if (to === pending.sentTo && nowMs - pending.sentAtMs < REQUEST_RETRY_MS) return;
    pending.sentTo = to;
    pending.sentAtMs = nowMs;
    this.#options.send(to, requestId, pending.op);
  }
}

function closing(): LograftError {
  return new LograftError('CLOSED', 'the broker is closing');
}
