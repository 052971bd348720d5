/**
 * Member ids of one group that were given out with MEMBER_ID_REQUIRED and that no client has
 * brought back yet (KIP-394).
 *
 *     add ──▶ awaited ──PENDING_MEMBER_WAIT_MS──▶ late ──session timeout──▶ forgotten
 *
 * A round waits for who is awaited, so that members that start together share one. But the answer
 * with the id may have been lost with its connection, and then nobody ever brings it. Kafka's
 * rounds stand still for such a ghost until its session ends; clients whose own joins are cut off
 * meanwhile give up. Who is late may still come, and begins another round. Pure.
 */
import type { Deadline } from '../../base/deadlines.js';
import type { GroupEnvironment } from '../group-environment.js';
import { PENDING_MEMBER_WAIT_MS } from '../limits.js';

type Pending = { isAwaited: boolean; readonly deadline: Deadline };

export class PendingMembers {
  readonly #env: Pick<GroupEnvironment, 'deadlines' | 'now'>;
  /** Time made somebody late or forgotten. */
  readonly #onFewer: () => void;
  readonly #byId = new Map<string, Pending>();
  /** `0 <= awaited <= size` */
  #awaited = 0;

  constructor(env: Pick<GroupEnvironment, 'deadlines' | 'now'>, onFewer: () => void) {
    this.#env = env;
    this.#onFewer = onFewer;
  }

  /** Those that may still come. */
  get size(): number {
    return this.#byId.size;
  }

  /** Those that a round waits for. */
  get awaited(): number {
    return this.#awaited;
  }

  has(memberId: string): boolean {
    return this.#byId.has(memberId);
  }

  add(memberId: string, sessionTimeoutMs: number): void {
    const { deadlines } = this.#env;
    const waitMs = Math.min(PENDING_MEMBER_WAIT_MS, sessionTimeoutMs);
    const deadline = deadlines.create(() => {
      if (pending.isAwaited && waitMs < sessionTimeoutMs) {
        this.#giveUpOn(pending);
        this.#setIn(deadline, sessionTimeoutMs - waitMs);
      } else this.drop(memberId);
      this.#onFewer();
    });
    const pending: Pending = { isAwaited: true, deadline };
    this.#byId.set(memberId, pending);
    this.#awaited += 1;
    this.#setIn(deadline, waitMs);
  }

  /** It came, or it never will. */
  drop(memberId: string): void {
    const pending = this.#byId.get(memberId);
    if (pending === undefined) return;
    this.#giveUpOn(pending);
    this.#env.deadlines.cancel(pending.deadline);
    this.#byId.delete(memberId);
  }

  clear(): void {
    for (const memberId of [...this.#byId.keys()]) this.drop(memberId);
  }

  #giveUpOn(pending: Pending): void {
    if (pending.isAwaited) this.#awaited -= 1;
    pending.isAwaited = false;
  }

  #setIn(deadline: Deadline, delayMs: number): void {
    this.#env.deadlines.set(deadline, this.#env.now() + delayMs);
  }
}
