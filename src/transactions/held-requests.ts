/**
 * Requests that wait for the markers of their producer's previous transaction. Kafka refuses them
 * with CONCURRENT_TRANSACTIONS, and the client's backoff then takes far longer than the markers.
 */
import type { Deadline } from '../base/deadlines.js';
import type { StateMachineContext } from '../coordinator/state-machine.js';
import { HELD_REQUESTS_MAX, HOLD_MS_MAX } from './limits.js';
import type { TransactionError } from './transaction-types.js';

/** Null means that the request can run now. */
type Resume = (error: TransactionError | null) => void;
type Timers = Pick<StateMachineContext<unknown>, 'deadlines' | 'now'>;

export class HeldRequests {
  readonly #timers: Timers;
  readonly #queues = new Map<string, { deadline: Deadline; requests: Resume[] }>();

  constructor(timers: Timers) {
    this.#timers = timers;
  }

  hold(id: string, resume: Resume): void {
    const queue = this.#queues.get(id);
    if (queue === undefined) {
      const { deadlines, now } = this.#timers;
      const deadline = deadlines.create(() => this.release(id, 'CONCURRENT_TRANSACTIONS'));
      this.#queues.set(id, { deadline, requests: [resume] });
      deadlines.set(deadline, now() + HOLD_MS_MAX);
    } else if (queue.requests.length < HELD_REQUESTS_MAX) {
      queue.requests.push(resume);
    } else {
      resume('CONCURRENT_TRANSACTIONS');
    }
  }

  /** Resumes the id's requests in arrival order. */
  release(id: string, error: TransactionError | null): void {
    const queue = this.#queues.get(id);
    if (queue === undefined) return;
    this.#queues.delete(id);
    this.#timers.deadlines.cancel(queue.deadline);
    for (const resume of queue.requests) resume(error);
  }

  close(): void {
    for (const id of this.#queues.keys()) this.release(id, 'NOT_COORDINATOR');
  }
}
