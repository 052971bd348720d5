/**
 * Asks producer groups about their undecided messages, and rolls back those that reach a limit. A
 * due check goes to one polling producer, and counts only then.
 */
import { type Deadline, Deadlines } from '../../base/deadlines.js';
import { takeStep } from './half-bodies.js';
import {
  type HalfCheck,
  type HalfRequest,
  type PollCall,
  type RespondHalf,
  UNAVAILABLE,
} from './half-calls.js';
import type { HalfParts } from './half-environment.js';
import type { OpenMessage } from './half-records.js';

type Poll = HalfRequest<PollCall> & { readonly respond: RespondHalf };

export class CheckBack {
  readonly #parts: HalfParts;
  /** On the wall clock, so that they survive a failover. */
  readonly #deadlines = new Deadlines();
  readonly #timers = new Map<OpenMessage, Deadline>();
  readonly #fired: OpenMessage[] = [];
  /** By group. No set is empty. */
  readonly #due = new Map<string, Set<OpenMessage>>();
  /** The waiting polls, oldest first, with the functions that cancel their timers. */
  readonly #polls = new Map<Poll, () => void>();
  #tickedAtMs = 0;

  constructor(parts: HalfParts) {
    this.#parts = parts;
  }

  get undecidedCount(): number {
    return this.#timers.size;
  }

  /** Call when a message was loaded, prepared, checked or decided. */
  update(message: OpenMessage): void {
    const due = this.#due.get(message.group);
    if (due?.delete(message) && due.size === 0) this.#due.delete(message.group);
    const timer = this.#timerOf(message);
    if (message.state === 'prepared') {
      const { checks, policy, checkAtMs } = message;
      // The stored time may come from a clock that was ahead.
      const waitMs = checks === 0 ? policy.checkAfterMs : policy.checkIntervalMs;
      const latestMs = checks < policy.checksMax ? this.#parts.clock.wallMs() + waitMs : Infinity;
      this.#deadlines.set(timer, Math.min(checkAtMs, latestMs, expiryOf(message)));
    } else {
      this.#deadlines.cancel(timer);
      this.#timers.delete(message);
    }
  }

  /** Returns a function that ends the wait. */
  poll(request: HalfRequest<PollCall>, respond: RespondHalf): (() => void) | undefined {
    const { clock, limits, context } = this.#parts;
    const poll = { ...request, respond };
    if (this.#serve(poll)) return undefined;
    if (this.#polls.size >= limits.pollsMax) {
      respond({ kind: 'full' });
      return undefined;
    }
    const end = context.guard(() => {
      if (this.#remove(poll)) respond({ kind: 'checks', checks: [] });
    });
    this.#polls.set(poll, clock.after(request.call.waitMs, end));
    return end;
  }

  tick(): void {
    const nowMs = this.#parts.clock.wallMs();
    if (nowMs < this.#tickedAtMs) for (const message of this.#timers.keys()) this.update(message);
    this.#tickedAtMs = nowMs;
    this.#deadlines.expire(nowMs);
    if (this.#fired.length === 0) return;
    const fired = this.#fired.splice(0);
    this.#expire(fired.filter((message) => expiryOf(message) <= nowMs));
    const groups = new Set<string>();
    for (const message of fired.filter(({ state }) => state === 'prepared')) {
      this.#deadlines.set(this.#timerOf(message), expiryOf(message));
      this.#due.set(message.group, (this.#due.get(message.group) ?? new Set()).add(message));
      groups.add(message.group);
    }
    for (const poll of [...this.#polls.keys()]) {
      if (groups.has(poll.group)) this.#serve(poll);
    }
  }

  close(): void {
    for (const poll of [...this.#polls.keys()]) {
      if (this.#remove(poll)) poll.respond(UNAVAILABLE);
    }
  }

  #timerOf(message: OpenMessage): Deadline {
    const timer =
      this.#timers.get(message) ?? this.#deadlines.create(() => this.#fired.push(message));
    this.#timers.set(message, timer);
    return timer;
  }

  #expire(messages: readonly OpenMessage[]): void {
    if (messages.length === 0) return;
    const { context, counts } = this.#parts;
    const serials = messages.map(({ serial }) => serial);
    context.write([{ kind: 'decide', serials, state: 'expired' }], (error) => {
      if (error === null) counts.expired += serials.length;
    });
    for (const message of messages) this.update(message);
  }

  /** Returns false if nothing is due for this poll. */
  #serve(poll: Poll): boolean {
    const { context, clock, counts, mayWrite } = this.#parts;
    const isVisible = ({ topic }: OpenMessage): boolean => mayWrite(poll.requester, topic);
    const messages = takeStep(this.#due.get(poll.group) ?? [], poll.call.countMax, isVisible);
    if (messages.length === 0) return false;
    this.#remove(poll);
    const serials = messages.map(({ serial }) => serial);
    context.write([{ kind: 'check', serials, atMs: clock.wallMs() }], (error) => {
      if (error !== null) return poll.respond(UNAVAILABLE);
      counts.checks += serials.length;
      poll.respond({ kind: 'checks', checks: messages.flatMap((open) => this.#checkOf(open)) });
    });
    for (const message of messages) this.update(message);
    return true;
  }

  #checkOf(message: OpenMessage): HalfCheck[] {
    const { id, topic, checks, preparedAtMs, state } = message;
    const body = state === 'prepared' ? this.#parts.bodies.read(message) : null;
    return body === null ? [] : [{ id, topic, checks, preparedAtMs, body }];
  }

  #remove(poll: Poll): boolean {
    this.#polls.get(poll)?.();
    return this.#polls.delete(poll);
  }
}

function expiryOf({ policy, checks, checkAtMs, preparedAtMs }: OpenMessage): number {
  const lastCheckEndMs = checks >= policy.checksMax ? checkAtMs : Infinity;
  return Math.min(preparedAtMs + policy.timeoutMs, lastCheckEndMs);
}
