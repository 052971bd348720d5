/**
 * Applies the records of a half-message log to the store, and resolves conflicts among them.
 *
 * After a pause, version 0.2.0 resumed without its uncommitted records. They then committed, and
 * the records after them repeat or contradict them. No client was told of the former, so the later
 * record wins. Pure.
 */
import type { CommitRecord } from '../atomic/commit-table.js';
import type { HalfChange, OpenMessage } from './half-records.js';
import type { HalfStore } from './half-store.js';
import type { Serial } from './stored-body.js';

export class HalfReplay {
  conflictCount = 0;
  readonly #store: HalfStore;
  /** The rolled-back and expired messages of this load, which a later record may take for open. */
  readonly #rolledBack = new Map<Serial, OpenMessage>();

  constructor(store: HalfStore) {
    this.#store = store;
  }

  apply(change: HalfChange): void {
    const store = this.#store;
    switch (change.kind) {
      case 'prepare': {
        const earlier = store.findOpen(change.message.group, change.message.id);
        if (earlier !== undefined) this.#resolve(() => store.withdraw(earlier));
        return store.apply(change);
      }
      case 'commit':
        this.#withdrawEarlier(change);
        return store.apply(change);
      case 'relocate':
        return this.#isOpen(change.serial) ? store.apply(change) : undefined;
      case 'check':
      case 'decide':
      case 'publish': {
        const serials = change.serials.filter((serial) => this.#isOpen(serial));
        if (change.kind === 'decide' && change.state !== 'committed') {
          for (const serial of serials) this.#rolledBack.set(serial, store.mustGet(serial));
        }
        return store.apply({ ...change, serials });
      }
      default:
        return store.apply(change);
    }
  }

  /** A plan for messages that are gone could never be executed. The rest gets a new one. */
  finish(): void {
    const { plans, open, commits } = this.#store;
    this.#rolledBack.clear();
    for (const { topic, serials } of plans.values()) {
      const isValid = serials.every((serial) => open.has(serial) || commits.sends.has(serial));
      if (!isValid) this.#resolve(() => plans.delete(topic));
    }
  }

  /** The writer of the record took the message for open, so a rollback before it is undone. */
  #isOpen(serial: Serial): boolean {
    const store = this.#store;
    if (store.open.has(serial) || store.commits.sends.has(serial)) return true;
    const message = this.#rolledBack.get(serial);
    this.conflictCount++;
    if (message === undefined) return false;
    this.#rolledBack.delete(serial);
    store.reopen(message);
    return true;
  }

  /** A repeated commit publishes its own copies of the sends. */
  #withdrawEarlier({ token, id }: CommitRecord): void {
    const store = this.#store;
    const { outcomes, sends } = store.commits;
    const earlier = (outcomes.get(token) ?? (id === null ? undefined : outcomes.get(id)))?.token;
    if (earlier === undefined) return;
    this.#resolve(() => {
      for (const send of sends.values()) if (send.token === earlier) store.withdraw(send);
      store.apply({ kind: 'acked', token: earlier });
    });
  }

  #resolve(repair: () => void): void {
    this.conflictCount++;
    repair();
  }
}
