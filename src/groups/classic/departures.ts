/**
 * Members that went while their group gathers for a new round. The log still has them; unless it is
 * told, the next coordinator takes them back, and its rounds wait for them until their sessions
 * end. Nobody waits for these records, and one is on its way at a time: many may go at once. Pure.
 */
import type { GroupMember } from './members.js';

export class Departures {
  /** Writes the group without who went, of whom `last` is named; calls `done` once. */
  readonly #write: (last: GroupMember, done: () => void) => void;
  /** Null when the log knows of all. */
  #last: GroupMember | null = null;
  #isWriting = false;

  constructor(write: (last: GroupMember, done: () => void) => void) {
    this.#write = write;
  }

  note(member: GroupMember): void {
    this.#last = member;
  }

  /** The round is over: its own record says who is there. */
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
