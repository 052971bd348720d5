/** Serves redrive calls one after the other, by offering available messages for moving. */
import type { Offset } from '../../base/units.js';
import { MOVE_MESSAGES_MAX, type MoveCause, type MoveItem } from '../moves/mover-port.js';
import type { MoveBatch } from './move-runner.js';
import { ask, isDrained, type SourceTasks, type Task } from './source-tasks.js';
import type { Reply, RequestOf, ResponseOf, SubscriptionHost } from './subscription-host.js';
import type { SubscriptionState } from './subscription-state.js';
import { endOf } from './tracked-run.js';

type Redrive = {
  readonly cause: MoveCause;
  readonly reply: Reply<ResponseOf<'redrive'>>;
  readonly refused: Set<Offset>;
  /** Later messages stay, or one that keeps failing would circle for ever. */
  endOffset: Offset | null;
  countMax: number;
  count: number;
  refusal: string | null;
  hasUntaken: boolean;
};

export class Redrives {
  readonly #state: SubscriptionState;
  readonly #host: SubscriptionHost;
  readonly #tasks: SourceTasks;
  readonly #queue: Redrive[] = [];
  #isTaking = false;

  constructor(state: SubscriptionState, host: SubscriptionHost, tasks: SourceTasks) {
    this.#state = state;
    this.#host = host;
    this.#tasks = tasks;
  }

  /** Returns a function that ends the call after its current batch. */
  add({ countMax, topic, requester }: RequestOf<'redrive'>, reply: Redrive['reply']): () => void {
    const redrive: Redrive = {
      cause: { kind: 'redrive', topic, requester },
      reply,
      refused: new Set(),
      endOffset: null,
      countMax,
      count: 0,
      refusal: null,
      hasUntaken: true,
    };
    this.#queue.push(redrive);
    return () => {
      redrive.countMax = 0;
    };
  }

  nextBatch(): MoveBatch | null {
    const redrive = this.#queue[0];
    if (redrive === undefined || this.#isTaking) return null;
    const countMax = Math.min(redrive.countMax - redrive.count, MOVE_MESSAGES_MAX);
    const items = this.#select(redrive, countMax);
    if (items.length > 0) {
      const done: MoveBatch['done'] = (movedCount, refused) => {
        redrive.count += movedCount;
        redrive.refusal ??= refused[0]?.reason ?? null;
        for (const { offset } of refused) redrive.refused.add(offset);
      };
      return { items, state: 'available', done };
    }
    if (countMax > 0 && redrive.hasUntaken) {
      this.#isTaking = true;
      this.#tasks.add(this.#take(redrive), () => this.#onUnavailable(redrive));
    } else {
      const { count, refused, refusal } = redrive;
      this.#queue.shift();
      redrive.reply.commit({ count, refusedCount: refused.size, refusal });
      this.#host.wake();
    }
    return null;
  }

  #select({ cause, refused, endOffset }: Redrive, countMax: number): MoveItem[] {
    const items: MoveItem[] = [];
    for (const run of this.#state.table.all) {
      if (run.status.state !== 'available') continue;
      for (let offset = run.baseOffset; offset < endOf(run); offset++) {
        if (items.length >= countMax || offset >= (endOffset ?? 0)) return items;
        if (!refused.has(offset)) items.push({ offset, cause });
      }
    }
    return items;
  }

  *#take(redrive: Redrive): Task {
    const countMax = Math.min(this.#state.takeCountMax, MOVE_MESSAGES_MAX);
    const { endOffset } = redrive;
    if (endOffset === null) {
      redrive.endOffset = (yield* ask('backlog', { wait: null })).end.floor;
    } else if (countMax === 0) {
      redrive.hasUntaken = false;
      redrive.refusal ??= 'the subscription tracks too many unsettled messages';
    } else {
      const taken = yield* ask('take', { mode: 'next', countMax, waitMs: 0 });
      this.#state.admit(taken, this.#host.wallMs());
      redrive.hasUntaken = !isDrained(taken, countMax) && taken.position.floor < endOffset;
    }
    this.#isTaking = false;
  }

  #onUnavailable(redrive: Redrive): void {
    this.#isTaking = false;
    redrive.countMax = 0;
    redrive.refusal = 'the partition became unavailable';
    if (redrive.count === 0) redrive.reply.send('UNAVAILABLE');
  }
}
