/** Offers dead letters for moving. Refused ones are offered again later, behind new ones. */
import type { WallMs } from '../../base/units.js';
import {
  MOVE_MESSAGES_MAX,
  type MoveCause,
  type MoveItem,
  type PlannedMove,
} from '../moves/mover-port.js';
import { MOVE_BACKOFF_MS_MAX, MOVE_BACKOFF_MS_MIN } from './limits.js';
import type { MoveBatch } from './move-runner.js';
import type { SubscriptionHost } from './subscription-host.js';
import type { SubscriptionState } from './subscription-state.js';
import { endOf, rangesOf } from './tracked-run.js';

export class DeadLetters {
  /** The last reason why one could not be moved. */
  refusal: string | null = null;

  readonly #state: SubscriptionState;
  readonly #host: SubscriptionHost;
  #backoffMs = MOVE_BACKOFF_MS_MIN;
  #retryAtMs: WallMs = 0;

  constructor(state: SubscriptionState, host: SubscriptionHost) {
    this.#state = state;
    this.#host = host;
  }

  /** The next retry after `nowMs`, or Infinity. */
  wakeAtMs(nowMs: WallMs): WallMs {
    const atMs = this.#state.table.deadLetters.first?.status.untilMs ?? 0;
    return atMs > nowMs ? atMs : Infinity;
  }

  policyChanged(): void {
    const { table } = this.#state;
    for (const run of [...table.deadLetters]) table.postpone(run, null);
    this.#resetBackoff();
  }

  nextBatch(): MoveBatch | null {
    const {
      table,
      movesDeadLetters,
      subscription: { name: subscription, policy },
    } = this.#state;
    const { deadLetterTopic, deadLetterExchange: target } = policy;
    if (!movesDeadLetters) this.#discard();
    if (!movesDeadLetters || table.deadLetters.first === undefined) {
      this.#resetBackoff();
      return null;
    }
    const nowMs = this.#host.wallMs();
    const items: MoveItem[] = [];
    for (const run of table.deadLetters) {
      if (run.status.state !== 'dead-lettering' || items.length === MOVE_MESSAGES_MAX) break;
      const { reason, detail, attempts, untilMs } = run.status;
      if (untilMs !== null && untilMs > nowMs) break;
      const failure = { subscription, reason, detail, attempts };
      const cause: MoveCause =
        target === undefined
          ? { kind: 'dead-letter', topic: deadLetterTopic as string, ...failure }
          : { kind: 'exchange', target, atMs: nowMs, ...failure };
      const end = Math.min(endOf(run), run.baseOffset + MOVE_MESSAGES_MAX - items.length);
      for (let offset = run.baseOffset; offset < end; offset++) items.push({ offset, cause });
    }
    if (items.length === 0) return null;
    return { items, state: 'dead-lettering', done: (_, refused) => this.#postpone(refused) };
  }

  /** Settles the dead letters that were waiting when their topic was removed from the policy. */
  #discard(): void {
    const { deadLetters } = this.#state.table;
    for (
      let run = deadLetters.first;
      run?.status.state === 'dead-lettering';
      run = deadLetters.first
    ) {
      this.#state.deadLetter(run, run.status.reason, null);
    }
  }

  #postpone(refused: PlannedMove['refused']): void {
    if (refused[0] === undefined) return;
    this.refusal = refused[0].reason;
    const nowMs = this.#host.wallMs();
    if (this.#retryAtMs <= nowMs) {
      this.#retryAtMs = nowMs + this.#backoffMs;
      this.#backoffMs = Math.min(2 * this.#backoffMs, MOVE_BACKOFF_MS_MAX);
    }
    const { table } = this.#state;
    for (const range of rangesOf(refused.map(({ offset }) => offset))) {
      for (const part of table.within(range)) table.postpone(part, this.#retryAtMs);
    }
  }

  #resetBackoff(): void {
    this.refusal = null;
    this.#backoffMs = MOVE_BACKOFF_MS_MIN;
    this.#retryAtMs = 0;
  }
}
