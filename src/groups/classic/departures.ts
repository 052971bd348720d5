/**
 * Persists member departures during PreparingRebalance. Otherwise the next coordinator would
 * restore those members and wait for their sessions to expire. No request waits for these writes.
 * Only one is in flight at a time, since many members may leave together. Pure.
 */
import type { GroupMember } from './members.js';

export class Departures {
  /** Writes the group without its departed members, the latest being `last`. Calls `done` once. */
  readonly #write: (last: GroupMember, done: () => void) => void;
  /** Null if every departure has been written. */
  #last: GroupMember | null = null;
  #isWriting = false;

  constructor(write: (last: GroupMember, done: () => void) => void) {
    this.#write = write;
  }

  note(member: GroupMember): void {
    this.#last = member;
  }

  /** Called when the join phase ends, since the new generation's record lists the members. */
  forget(): void {
    this.#last = null;
  }

  store(): void {
    const last = this.#last;
    if (last === null || this.#isWriting) return;
    this.#last = null;
    this.#isWriting = true;
    this.#write(last, () => {
      this.#isWriting = false;
      this.store();
    });
  }
}
