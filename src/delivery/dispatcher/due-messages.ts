/**
 * Takes the messages of a holding topic as they become due, and offers them for moving. A message's
 * key names its target, so key order makes a refused message hold up only those of the same target.
 */
import type { Deadline } from '../../base/deadlines.js';
import { MOVE_MESSAGES_MAX, type MoveItem, type PlannedMove } from '../moves/mover-port.js';
import { SOURCE_POLL_MS, SOURCE_RETRY_MS } from './limits.js';
import type { MoveBatch } from './move-runner.js';
import { ask, type SourceTasks, type Task } from './source-tasks.js';
import type { SubscriptionHost } from './subscription-host.js';
import type { SubscriptionState } from './subscription-state.js';
import { endOf, type TrackedRun } from './tracked-run.js';

/** Several plans ahead, so that a plan has few targets and long batches. */
const READ_AHEAD_COUNT = 4 * MOVE_MESSAGES_MAX;
const RETRY_MS_MIN = 50;
const RETRY_MS_MAX = 2_000;
const DUE = { kind: 'due' } as const;

export class DueMessages {
  readonly #state: SubscriptionState;
  readonly #host: SubscriptionHost;
  readonly #tasks: SourceTasks;
  readonly #sourceBackoff: Deadline;

  constructor(state: SubscriptionState, host: SubscriptionHost, tasks: SourceTasks) {
    this.#state = state;
    this.#host = host;
    this.#tasks = tasks;
    this.#sourceBackoff = host.deadlines.create(host.wake);
  }

  step(): void {
    const { table, takeCountMax } = this.#state;
    const hasEnough = table.readyCount > 0 && table.counts.available >= READ_AHEAD_COUNT;
    if (hasEnough || takeCountMax === 0 || this.#sourceBackoff.at < Infinity) return;
    this.#tasks.maybePoll(this.#take(Math.min(takeCountMax, READ_AHEAD_COUNT)), () => {
      this.#host.deadlines.set(this.#sourceBackoff, this.#host.now() + SOURCE_RETRY_MS);
    });
  }

  nextBatch(): MoveBatch | null {
    const items = this.#select();
    if (items.length === 0) return null;
    return { items, state: 'available', done: (_, refused) => this.#retryLater(refused) };
  }

  close(): void {
    this.#host.deadlines.cancel(this.#sourceBackoff);
  }

  *#take(countMax: number): Task {
    const taken = yield* ask('take', { mode: 'next', countMax, waitMs: SOURCE_POLL_MS });
    const nowMs = this.#host.wallMs();
    // A tracked message that has just become due must queue ahead of the new ones.
    this.#state.advance(nowMs);
    this.#state.admit(taken, nowMs);
  }

  #select(): MoveItem[] {
    const { table } = this.#state;
    const items: MoveItem[] = [];
    for (const first of table.ready) {
      let run: TrackedRun | undefined = first;
      while (run?.status.state === 'available') {
        for (let offset = run.baseOffset; offset < endOf(run); offset++) {
          if (items.push({ offset, cause: DUE }) === MOVE_MESSAGES_MAX) return items;
        }
        // One message is enough to find out whether its target still refuses.
        run = run.status.attempts === 0 ? table.nextOfKey(run) : undefined;
      }
    }
    return items;
  }

  /** Delays the first refused message of each target. The others wait behind it. */
  #retryLater(refused: PlannedMove['refused']): void {
    const { table } = this.#state;
    const delayedKeys = new Set<number>();
    for (const { offset } of refused) {
      const [part] = table.within({ baseOffset: offset, count: 1 });
      if (part === undefined || delayedKeys.has(part.keyHash)) continue;
      delayedKeys.add(part.keyHash);
      const { attempts } = part.status;
      const untilMs = this.#host.wallMs() + Math.min(RETRY_MS_MIN * 2 ** attempts, RETRY_MS_MAX);
      table.update(part, { state: 'retrying', attempts: attempts + 1, untilMs });
    }
  }
}
