/**
 * How long a link has said and heard nothing, in ticks of the thread that owns it: when it beats,
 * when the node at its other end is suspected to be gone, and when the link is given up. One
 * promise: silence counts only while this thread runs. Each tick is followed by a look at the
 * sockets, so whoever stood still itself reads what came meanwhile before it judges. Pure.
 *
 *     heard ──suspectTicks──▶ suspected ──closeTicks──▶ given up
 *       ▲                        │
 *       └── a frame, or a part ──┘
 */
import { assert } from '../../base/assert.js';

export type PulseKnobs = {
  /** A link that said nothing for so long says that it is there. */
  readonly beatTicks: number;
  /** So does a busy one: a beat also says which groups are quiet. */
  readonly beatTicksMax: number;
  /** Who was not heard for so long may be gone: what it leads looks for another leader. */
  readonly suspectTicks: number;
  /** A link over which nothing came for longer is closed. */
  readonly closeTicks: number;
  /** Stall notices excuse a peer's silence for this long after its last frame. */
  readonly stallTicksMax: number;
};

/**
 * With 50 ms ticks: beats every 100 ms (every 400 ms where it is busy), suspects after 400 ms, and
 * closes after 1.8 s. The last is short, because a connection over a cut recovers only when TCP
 * sends again, and it waits twice as long each time: a cut of 6 s would keep two nodes apart for
 * 12 s.
 */
export const DEFAULT_PULSE_KNOBS: PulseKnobs = {
  beatTicks: 2,
  beatTicksMax: 8,
  suspectTicks: 8,
  closeTicks: 36,
  stallTicksMax: 160,
};

/** What a tick asks of the owner: each silence is told once. */
export type Pulse = 'calm' | 'beat' | 'suspect' | 'close';

export class LinkPulse {
  readonly #knobs: PulseKnobs;
  #silentTicks = 0;
  /** Like `#silentTicks`, but stall notices do not reset it. */
  #ticksSinceFrame = 0;
  #idleTicks = 0;
  #beatTicks = 0;

  constructor(knobs: PulseKnobs) {
    const { beatTicks, suspectTicks, closeTicks } = knobs;
    assert(beatTicks < suspectTicks && suspectTicks < closeTicks, 'beats, doubt, the end', knobs);
    this.#knobs = knobs;
  }

  /** Nothing was heard for so long that the other end may be gone. */
  get isSuspected(): boolean {
    return this.#silentTicks >= this.#knobs.suspectTicks;
  }

  get silentTicks(): number {
    return this.#silentTicks;
  }

  /** A frame came, or more of one. */
  heard(): void {
    this.#silentTicks = 0;
    this.#ticksSinceFrame = 0;
  }

  /** The peer is alive, but its thread is blocked. Returns false once the grace period is over. */
  excuseStall(): boolean {
    if (this.#ticksSinceFrame >= this.#knobs.stallTicksMax) return false;
    this.#silentTicks = 0;
    return true;
  }

  /** A frame left. */
  said(): void {
    this.#idleTicks = 0;
  }

  /** A beat left. */
  beaten(): void {
    this.#idleTicks = 0;
    this.#beatTicks = 0;
  }

  /** A new connection. */
  reset(): void {
    this.heard();
    this.#idleTicks = 0;
    this.#beatTicks = 0;
  }

  tick(): Pulse {
    const { beatTicks, beatTicksMax, suspectTicks, closeTicks } = this.#knobs;
    this.#silentTicks++;
    this.#ticksSinceFrame++;
    this.#idleTicks++;
    this.#beatTicks++;
    if (this.#silentTicks > closeTicks) return 'close';
    // A beat that is due waits for the next tick.
    if (this.#silentTicks === suspectTicks) return 'suspect';
    const isDue = this.#idleTicks >= beatTicks || this.#beatTicks >= beatTicksMax;
    return isDue ? 'beat' : 'calm';
  }
}
