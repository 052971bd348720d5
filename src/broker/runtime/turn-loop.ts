/**
 * A turn is one iteration of a thread's event loop: it handles all input, then writes, syncs and
 * sends once. `end` runs after every round of socket events, and soon after any change outside one.
 * A pause of the thread is detected before any message is handled.
 */
import type { TimerClock } from '../../base/clock.js';
import { failStop } from '../../base/fail-stop.js';
import { PauseDetector } from '../../replication/pause-detector.js';

export type TurnLoopOptions = {
  readonly clock: TimerClock;
  /** A longer interval between turns is a pause. Equals the shortest election timeout. */
  readonly pauseMs: number;
  readonly onPause: (elapsedMs: number) => void;
  /** Flushes the work of the turn. */
  readonly onEnd: () => void;
};

export class TurnLoop {
  readonly #options: TurnLoopOptions;
  readonly #gap: PauseDetector;
  #isInTurn = false;
  #isWanted = false;

  constructor(options: TurnLoopOptions) {
    this.#options = options;
    this.#gap = new PauseDetector(options.pauseMs, options.clock.monotonicMs());
  }

  /** Call before handling any input. Further calls in the same turn have no effect. */
  begin(): void {
    if (this.#isInTurn) return;
    this.#isInTurn = true;
    this.checkForPause();
  }

  /** Also call before work outside a turn, such as timers and calls from other threads. */
  checkForPause(): void {
    if (!this.#gap.check(this.#options.clock.monotonicMs())) return;
    try {
      this.#options.onPause(this.#gap.elapsedMs);
    } catch (error) {
      throw failStop(error);
    }
  }

  end(): void {
    this.#isInTurn = false;
    this.#options.onEnd();
  }

  /** Schedules a turn for a change made outside one, immediately or after a delay. */
  schedule(afterMs = 0): void {
    if (afterMs > 0) return void this.#options.clock.after(afterMs, this.#run);
    if (this.#isWanted || this.#isInTurn) return;
    this.#isWanted = true;
    this.#options.clock.soon(() => {
      this.#isWanted = false;
      this.#run();
    });
  }

  readonly #run = (): void => {
    this.begin();
    this.end();
  };
}
