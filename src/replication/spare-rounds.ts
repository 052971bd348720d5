/**
 * When spare voters are sent the log. A majority holds it without them, so no producer waits for
 * them; and one message with what came in a few milliseconds costs their node one turn, and the
 * leader's node one answer, instead of one for each batch. Promise: whatever was held back leaves
 * with the first turn after {@link SPARE_MS}, for all leaders of the shard together. Shard thread.
 */
import type { Clock } from '../base/clock.js';
import type { MonotonicMs } from '../base/units.js';

/** So much longer than the others a follower that is slow or gone may hold up a commit. */
export const SPARE_MS = 4;
/** Alarms ring up to a millisecond early. */
const ALARM_MS = SPARE_MS + 1;

/** A leader whose spare voters lack something. */
export type Sparing = { sendSpares(): void };

export type SpareRoundsOptions = {
  readonly clock: Clock;
  /** A turn is to end after so long, whether or not anything comes until then. */
  readonly wantTurn: (afterMs: number) => void;
};

export class SpareRounds {
  readonly #options: SpareRoundsOptions;
  #held = new Set<Sparing>();
  #dueMs: MonotonicMs = 0;

  constructor(options: SpareRoundsOptions) {
    this.#options = options;
  }

  /** True: {@link Sparing.sendSpares} will be called. */
  hold(leader: Sparing): true {
    if (this.#held.size === 0) {
      this.#dueMs = this.#options.clock.monotonicMs() + SPARE_MS;
      this.#options.wantTurn(ALARM_MS);
    }
    this.#held.add(leader);
    return true;
  }

  /** At the end of a turn, before the leaders are drained. */
  sendDue(): void {
    const { clock } = this.#options;
    if (this.#held.size === 0 || clock.monotonicMs() < this.#dueMs) return;
    const held = this.#held;
    this.#held = new Set();
    for (const leader of held) leader.sendSpares();
  }
}
