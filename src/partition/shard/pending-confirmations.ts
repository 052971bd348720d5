/**
 * After a process pause, every leader must have a quorum confirm it before it serves. Active
 * leaders ask at once. Quiescent ones are woken gradually, because thousands at once would block
 * the thread long enough to count as another pause. Runs on the shard thread.
 */
import type { Replica } from '../../replication/replica.js';

/** Per tick. */
const WOKEN_MAX = 100;

export class PendingConfirmations {
  #waiting: Replica[] = [];

  begin(partitions: Iterable<{ readonly replica: Replica }>): void {
    this.#waiting = [];
    for (const { replica } of partitions) {
      replica.resumedAfterPause();
      if (replica.isQuiescent && replica.role === 'leader') this.#waiting.push(replica);
    }
    this.tick();
  }

  tick(): void {
    for (const replica of this.#waiting.splice(0, WOKEN_MAX)) replica.wake();
  }
}
