/**
 * Whether a connection's client may still use this node as its master. A client changes its master
 * only when it polls a name server, so a draining node has to wait for that.
 */
import { systemClock } from '../../base/clock.js';
import type { MonotonicMs } from '../../base/units.js';
import { REQUEST } from './codec/codes.js';

/** For the requests that were on their way when the client got its new route. */
const SETTLE_MS = 2_000;
/** Consumers send these to slaves too. */
const ANY_NODE_REQUESTS: readonly number[] = [REQUEST.HEARTBEAT, REQUEST.UNREGISTER];

export class RouteHold {
  /** The longest time between a client's polls. */
  readonly #pollMsMax: number;
  #isRedirected = false;
  #usedAtMs: MonotonicMs = -Infinity;

  constructor(pollMsMax: number) {
    this.#pollMsMax = pollMsMax;
  }

  get isHeld(): boolean {
    const holdMs = this.#isRedirected ? SETTLE_MS : this.#pollMsMax;
    return systemClock.monotonicMs() < this.#usedAtMs + holdMs;
  }

  onRequest(code: number): void {
    if (!ANY_NODE_REQUESTS.includes(code)) this.#usedAtMs = systemClock.monotonicMs();
  }

  /** The client has got a route whose master is another node. */
  onRedirected(): void {
    this.#isRedirected = true;
  }
}
