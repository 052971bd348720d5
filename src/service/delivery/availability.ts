/**
 * Waits for messages without leasing them. A thread has one long poll per subscription partition,
 * and each response wakes only the longest-waiting consumer, so idle consumers cost nothing.
 */
import type {
  CallDispatcher,
  LeaseRequest,
  SubscriptionPartition,
} from '../../delivery/dispatcher-calls.js';
import { POLL_MS_MAX } from './limits.js';

/** Asks whether a message is available now. */
export const PROBE: LeaseRequest = {
  owner: { consumerId: 'probe', process: null },
  countMax: 0,
  bytesMax: 0,
  leaseMs: 1,
  waitMs: 0,
};

type Poll = { readonly waiters: Set<() => void>; cancel: () => void };

export class Availability {
  readonly #call: CallDispatcher;
  readonly #soon: (run: () => void) => void;
  readonly #polls = new Map<string, Poll>();

  constructor(call: CallDispatcher, soon: (run: () => void) => void) {
    this.#call = call;
    this.#soon = soon;
  }

  /**
   * Calls `wake` once, and not before returning, when a message is available or the subscription
   * has been deleted. Returns a cancel function.
   */
  wait(target: SubscriptionPartition, wake: () => void): () => void {
    const id = `${target.subscriptionId}:${target.partition}`;
    const poll = this.#polls.get(id) ?? { waiters: new Set(), cancel: () => {} };
    if (!this.#polls.has(id)) this.#pollSoon(id, target, poll);
    this.#polls.set(id, poll);
    poll.waiters.add(wake);
    return () => {
      if (poll.waiters.delete(wake) && poll.waiters.size === 0) poll.cancel();
    };
  }

  #pollSoon(id: string, target: SubscriptionPartition, poll: Poll): void {
    this.#soon(() => {
      if (poll.waiters.size === 0) return void this.#polls.delete(id);
      poll.cancel = this.#call('lease', target, { ...PROBE, waitMs: POLL_MS_MAX }, (result) => {
        const [first] = poll.waiters;
        const isReady =
          typeof result === 'string' ? result === 'UNKNOWN_SUBSCRIPTION' : result.hasMore;
        if (isReady && first !== undefined) {
          poll.waiters.delete(first);
          first();
        }
        this.#pollSoon(id, target, poll);
      });
    });
  }
}
