/**
 * Counts the untaken messages that can be delivered. A backlog also includes aborted, compacted,
 * filtered and duplicate records, which must not push messages out of a queue. So a second position
 * runs ahead, and what it takes is only counted. It passes each message once.
 */
import type { Backlog, MessageRun, Position, Taken } from '../message-source.js';
import type { DeliveryPolicy } from '../subscription.js';

type View = { readonly position: Position; readonly policy: DeliveryPolicy };

export class Lookahead {
  position: Position;
  /** Lower bounds, which are exact once `position` is at the end of the log. */
  count = 0;
  bytes = 0;
  readonly #policy: DeliveryPolicy;
  readonly #start: Backlog;

  constructor({ position, policy }: View, backlog: Backlog) {
    this.position = position;
    this.#policy = policy;
    this.#start = backlog;
  }

  /** False if counted messages may be gone, or the subscription has overtaken it. */
  isValid({ position, policy }: View, { end, cleanedOffset }: Backlog): boolean {
    return (
      policy === this.#policy &&
      position.floor <= this.position.floor &&
      cleanedOffset === this.#start.cleanedOffset &&
      end.seenLeaderEpoch === this.#start.end.seenLeaderEpoch &&
      end.seenOffset >= this.position.seenOffset
    );
  }

  advance({ position, runs }: Taken): void {
    this.position = position;
    this.#add(runs, 1);
  }

  /** For the messages that the subscription takes. */
  subtract(runs: readonly MessageRun[]): void {
    this.#add(runs, -1);
  }

  #add(runs: readonly MessageRun[], sign: 1 | -1): void {
    for (const { count, bytes } of runs) {
      this.count += sign * count;
      this.bytes += sign * bytes;
    }
  }
}
