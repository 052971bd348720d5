/**
 * After a gap in time no leader is sure that it still leads. Those that were busy ask a quorum at
 * once, by themselves; those at rest serve nothing either, and are woken a few at a time: thousands
 * that speak at once would take so long that the next gap is found. Shard thread.
 */
import type { Replica } from '../../replication/replica.js';

/** Of each tick; all that a small node has. */
const WOKEN_MAX = 100;

export class Doubts {
  #waiting: Replica[] = [];

  begin(partitions: Iterable<{ readonly replica: Replica }>): void {
    this.#waiting = [];
    for (const { replica } of partitions) {
      replica.resumedAfterGap();
      if (replica.isQuiet && replica.role === 'leader') this.#waiting.push(replica);
    }
    this.tick();
  }

  tick(): void {
    for (const replica of this.#waiting.splice(0, WOKEN_MAX)) replica.wake();
  }
}
