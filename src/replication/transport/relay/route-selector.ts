/**
 * Chooses between the direct route and a relay for one link, on its dialing side. A relay is used
 * only if the direct route fails while a third node reports that it reaches the peer. So a dead,
 * paused or restarting peer is never relayed to. Pure.
 *
 *     direct ──── silent, or dials fail, while a relay reaches the peer ────▶ relayed
 *        ▲                                                                       │
 *        └───────────────── consecutive probes succeed ──────────────────────────┘
 */
import type { NodeId } from '../../../base/units.js';

/** The interval of reachability queries while the peer is not heard. */
const QUERY_TICKS = 3;
/** A reply outlasts one late successor. */
const REPLY_TICKS = 2 * QUERY_TICKS + 1;
/** A suspected link is abandoned once relays have reached its peer for this long. */
const ABANDON_TICKS = 10;
/** One refused dial can be a wrong address of a host that has several. */
const DIRECT_FAILURES_MAX = 2;
/** The interval of probes, and their timeout. */
export const PROBE_TICKS = 20;
/** Each change of route closes the link, so a flapping route needs more probes every time. */
const PROBES_MIN = 3;
const PROBES_MAX = 24;
/** A direct link that has worked for this long is no longer flapping. */
const STABLE_TICKS = 600;

export class RouteSelector {
  /** The nodes that reach the peer, and the ticks until their replies expire. */
  readonly #relays = new Map<NodeId, number>();
  /** Ticks without a gap in which `#relays` was not empty. */
  #reachableTicks = 0;
  #unheardTicks = 0;
  #directFailures = 0;
  /** Rotates through the relays. */
  #relayFailures = 0;
  #wasReachableAtDial = false;
  #probesPassed = 0;
  #probesNeeded = PROBES_MIN;
  #stableTicks = 0;

  /** Whether a dial would now use a relay. */
  get prefersRelay(): boolean {
    return this.#directFailures >= DIRECT_FAILURES_MAX && this.#relays.size > 0;
  }

  /** Whether the peer has been reachable for long enough to blame its silence on the route. */
  get isRouteSilent(): boolean {
    return this.#reachableTicks >= ABANDON_TICKS;
  }

  /** A tick in which the link is up and not suspected. */
  tickHeard(isDirect: boolean): void {
    if (this.#relays.size > 0) this.#relays.clear();
    this.#reachableTicks = 0;
    this.#unheardTicks = 0;
    if (!isDirect) return;
    this.#directFailures = 0;
    if (++this.#stableTicks >= STABLE_TICKS) this.#probesNeeded = PROBES_MIN;
  }

  /** Any other tick. Returns whether a query is due. */
  tickUnheard(): boolean {
    for (const [nodeId, ticks] of this.#relays) {
      if (ticks > 1) this.#relays.set(nodeId, ticks - 1);
      else this.#relays.delete(nodeId);
    }
    this.#reachableTicks = this.#relays.size > 0 ? this.#reachableTicks + 1 : 0;
    return this.#unheardTicks++ % QUERY_TICKS === 0;
  }

  onReachable(relay: NodeId): void {
    this.#relays.set(relay, REPLY_TICKS);
  }

  /** Returns the relay for a new dial, or null for the direct route. */
  startDial(): NodeId | null {
    this.#wasReachableAtDial = this.#relays.size > 0;
    this.#reachableTicks = 0;
    this.#probesPassed = 0;
    if (!this.prefersRelay) return null;
    const relays = [...this.#relays.keys()].sort((a, b) => a - b);
    return relays[this.#relayFailures % relays.length] as NodeId;
  }

  /** The dial was closed or timed out. A refusal by the peer is no failure of the route. */
  onDialFailed(via: NodeId | null, isTimeout: boolean): void {
    if (via !== null) {
      this.#relayFailures++;
      // The direct route gets the next attempt, in case no relay works.
      this.#directFailures = DIRECT_FAILURES_MAX - 1;
    } else if (this.#wasReachableAtDial) {
      this.#directFailures += isTimeout ? DIRECT_FAILURES_MAX : 1;
    }
  }

  /** The link was closed because of {@link isRouteSilent}. */
  onAbandoned(via: NodeId | null): void {
    this.#directFailures = DIRECT_FAILURES_MAX;
    if (via !== null) this.#relays.delete(via);
  }

  /** Returns true if the link should return to the direct route. */
  onProbe(isPassed: boolean): boolean {
    this.#probesPassed = isPassed ? this.#probesPassed + 1 : 0;
    if (this.#probesPassed < this.#probesNeeded) return false;
    this.#probesPassed = 0;
    this.#probesNeeded = Math.min(2 * this.#probesNeeded, PROBES_MAX);
    this.#stableTicks = 0;
    this.#directFailures = 0;
    return true;
  }
}
