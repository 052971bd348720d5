/**
 * A turn is one iteration of a thread's event loop: it handles all input, then writes, syncs and
 * sends once. `end` runs after every round of socket events, and soon after any change outside one.
 * A pause of the thread is detected before any message is handled.
 */
import type { AlarmClock } from '../../base/clock.js';
import { GapDetector } from '../../replication/gap.js';

export type TurnLoopOptions = {
  readonly clock: AlarmClock;
  /** A longer interval between turns is a pause. Equals the shortest election timeout. */
  readonly gapMs: number;
  readonly onGap: (elapsedMs: number) => void;
  /** Flushes the work of the turn. */
  readonly onEnd: () => void;
};

export class TurnLoop {
  readonly #options: TurnLoopOptions;
  readonly #gap: GapDetector;
  #isInTurn = false;
  #isWanted = false;

  constructor(options: TurnLoopOptions) {
    this.#options = options;
    this.#gap = new GapDetector(options.gapMs, options.clock.monotonicMs());
  }

  /** Call before handling any input. Further calls in the same turn have no effect. */
  begin(): void {
    if (this.#isInTurn) return;
    this.#isInTurn = true;
    this.look();
  }

  /** Also call before work outside a turn, such as timers and calls from other threads. */
  look(): void {
    if (this.#gap.look(this.#options.clock.monotonicMs())) this.#options.onGap(this.#gap.elapsedMs);
  }

  end(): void {
    this.#isInTurn = false;
    this.#options.onEnd();
  }

  /** Schedules a turn for a change made outside one, immediately or after a delay. */
  want(afterMs = 0): void {
    if (afterMs > 0) return void this.#options.clock.after(afterMs, () => this.want());
    if (this.#isWanted || this.#isInTurn) return;
    this.#isWanted = true;
    this.#options.clock.soon(() => {
      this.#isWanted = false;
      this.begin();
      this.end();
    });
  }
}
