/**
 * The failure detector of one link. It decides when to send a heartbeat, suspect the peer and close
 * the link. Silence is counted in ticks of the owning thread, and the sockets are polled between
 * ticks, so a thread that was itself blocked reads pending data before it suspects a peer. Pure.
 *
 *     alive ──suspectTicks──▶ suspected ──closeTicks──▶ closed
 *       ▲                        │
 *       └──── any bytes read ────┘
 */
import { assert } from '../../base/assert.js';

export type FailureDetectorTuning = {
  /** The heartbeat interval of an idle link. */
  readonly heartbeatTicks: number;
  /** The heartbeat interval of a busy link, which still has to send the quiescence digest. */
  readonly heartbeatTicksMax: number;
  /** After this much silence, the partitions that the peer leads start elections. */
  readonly suspectTicks: number;
  /** After this much silence, the link is closed. */
  readonly closeTicks: number;
  /** Stall notices excuse a peer's silence for this long after its last frame. */
  readonly stallTicksMax: number;
};

/**
 * With 50 ms ticks: a heartbeat every 100 ms (400 ms when busy), suspicion after 400 ms and a close
 * after 1.8 s. Closing early avoids TCP's exponential backoff, with which a 6 s network partition
 * could keep two nodes apart for 12 s.
 */
export const DEFAULT_FAILURE_DETECTOR_TUNING: FailureDetectorTuning = {
  heartbeatTicks: 2,
  heartbeatTicksMax: 8,
  suspectTicks: 8,
  closeTicks: 36,
  stallTicksMax: 160,
};

/** What the owner must do after a tick. `suspect` is returned once per silence. */
export type DetectorAction = 'none' | 'beat' | 'suspect' | 'close';

export class FailureDetector {
  readonly #tuning: FailureDetectorTuning;
  #silentTicks = 0;
  /** Like `#silentTicks`, but stall notices do not reset it. */
  #ticksSinceFrame = 0;
  #idleTicks = 0;
  #ticksSinceHeartbeat = 0;

  constructor(tuning: FailureDetectorTuning) {
    const { heartbeatTicks, suspectTicks, closeTicks } = tuning;
    assert(
      heartbeatTicks < suspectTicks && suspectTicks < closeTicks,
      'heartbeat interval < suspicion timeout < close timeout',
      tuning,
    );
    this.#tuning = tuning;
  }

  get isSuspected(): boolean {
    return this.#silentTicks >= this.#tuning.suspectTicks;
  }

  get silentTicks(): number {
    return this.#silentTicks;
  }

  /** A frame or part of one was received. */
  onReceived(): void {
    this.#silentTicks = 0;
    this.#ticksSinceFrame = 0;
  }

  /** The peer is alive, but its thread is blocked. Returns false once the grace period is over. */
  excuseStall(): boolean {
    if (this.#ticksSinceFrame >= this.#tuning.stallTicksMax) return false;
    this.#silentTicks = 0;
    return true;
  }

  onSent(): void {
    this.#idleTicks = 0;
  }

  onHeartbeatSent(): void {
    this.#idleTicks = 0;
    this.#ticksSinceHeartbeat = 0;
  }

  /** Called for a new connection. */
  reset(): void {
    this.onReceived();
    this.#idleTicks = 0;
    this.#ticksSinceHeartbeat = 0;
  }

  tick(): DetectorAction {
    const { heartbeatTicks, heartbeatTicksMax, suspectTicks, closeTicks } = this.#tuning;
    this.#silentTicks++;
    this.#ticksSinceFrame++;
    this.#idleTicks++;
    this.#ticksSinceHeartbeat++;
    if (this.#silentTicks > closeTicks) return 'close';
    // A heartbeat that is also due waits for the next tick.
    if (this.#silentTicks === suspectTicks) return 'suspect';
    const isDue =
      this.#idleTicks >= heartbeatTicks || this.#ticksSinceHeartbeat >= heartbeatTicksMax;
    return isDue ? 'beat' : 'none';
  }
}
