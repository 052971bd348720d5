/**
 * Member ids returned with MEMBER_ID_REQUIRED that no client has joined with yet (KIP-394).
 *
 *     add ──▶ awaited ──PENDING_MEMBER_WAIT_MS──▶ late ──session timeout──▶ expired
 *
 * A rebalance waits for awaited ids, so that members starting together share it. If the response
 * was lost, the id is never used. Kafka then stalls the rebalance for the session timeout, and
 * other clients can time out. Here a late member can still join, but triggers another rebalance.
 * Pure.
 */
import type { Deadline } from '../../base/deadlines.js';
import type { GroupEnvironment } from '../group-environment.js';
import { PENDING_MEMBER_WAIT_MS } from '../limits.js';

type Pending = { isAwaited: boolean; readonly deadline: Deadline };

export class PendingMembers {
  readonly #env: Pick<GroupEnvironment, 'deadlines' | 'now'>;
  /** Called when an id becomes late or expires. */
  readonly #onTimeout: () => void;
  readonly #byId = new Map<string, Pending>();
  /** `0 <= awaited <= size` */
  #awaited = 0;

  constructor(env: Pick<GroupEnvironment, 'deadlines' | 'now'>, onFewer: () => void) {
    this.#env = env;
    this.#onTimeout = onFewer;
  }

  /** Ids that can still join. */
  get size(): number {
    return this.#byId.size;
  }

  /** Ids that a rebalance waits for. */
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
        this.#stopAwaiting(pending);
        this.#setIn(deadline, sessionTimeoutMs - waitMs);
      } else this.drop(memberId);
      this.#onTimeout();
    });
    const pending: Pending = { isAwaited: true, deadline };
    this.#byId.set(memberId, pending);
    this.#awaited += 1;
    this.#setIn(deadline, waitMs);
  }

  drop(memberId: string): void {
    const pending = this.#byId.get(memberId);
    if (pending === undefined) return;
    this.#stopAwaiting(pending);
    this.#env.deadlines.cancel(pending.deadline);
    this.#byId.delete(memberId);
  }

  clear(): void {
    for (const memberId of [...this.#byId.keys()]) this.drop(memberId);
  }

  #stopAwaiting(pending: Pending): void {
    if (pending.isAwaited) this.#awaited -= 1;
    pending.isAwaited = false;
  }

  #setIn(deadline: Deadline, delayMs: number): void {
    this.#env.deadlines.set(deadline, this.#env.now() + delayMs);
  }
}
