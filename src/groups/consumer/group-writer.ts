/**
 * Writes the records of consumer groups. They depend on each other: one member may own a partition
 * only because another released it. A failed write is therefore repeated ahead of the group's next
 * one, and a write succeeds only if all before it are committed. Pure.
 */
import type { StateMachineContext } from '../../coordinator/state-machine.js';
import type { StoreDone } from '../group-environment.js';
import { groupErrorOf } from '../group-types.js';
import { type GroupChange, keyName } from './record-store.js';

type Backlog = {
  /** The newest uncommitted change of each key, oldest first. */
  readonly changes: Map<string, GroupChange>;
  /** The callbacks of the newest write. */
  waiters: StoreDone[];
  /** Set from a failure until the retry. */
  error: string | null;
};

export class GroupWriter {
  readonly #append: StateMachineContext<GroupChange>['write'];
  readonly #backlogs = new Map<string, Backlog>();

  constructor(append: StateMachineContext<GroupChange>['write']) {
    this.#append = append;
  }

  get hasAnyBacklog(): boolean {
    return this.#backlogs.size > 0;
  }

  /** While true, the group's classic record must also be written here, or a retry could undo it. */
  hasBacklog(groupId: string): boolean {
    return this.#backlogs.has(groupId);
  }

  /** Without changes, waits for the group's earlier writes. */
  write(groupId: string, changes: readonly GroupChange[], done: StoreDone | null): void {
    const backlog: Backlog = this.#backlogs.get(groupId) ?? {
      changes: new Map(),
      waiters: [],
      error: null,
    };
    if (changes.length === 0 && backlog.error === null) {
      if (backlog.changes.size === 0) done?.(null);
      else if (done !== null) backlog.waiters.push(done);
      return;
    }
    for (const change of changes) {
      backlog.changes.delete(nameOf(change));
      backlog.changes.set(nameOf(change), change);
    }
    const batch = backlog.error === null ? changes : [...backlog.changes.values()];
    const waiters = done === null ? [] : [done];
    backlog.waiters = waiters;
    backlog.error = null;
    this.#backlogs.set(groupId, backlog);
    this.#append(batch, (appendError) => {
      backlog.error ??= appendError;
      const { error } = backlog;
      for (const change of error === null ? batch : []) {
        if (backlog.changes.get(nameOf(change)) === change) backlog.changes.delete(nameOf(change));
      }
      if (error === null && backlog.waiters === waiters) this.#backlogs.delete(groupId);
      for (const waiter of waiters) waiter(error === null ? null : groupErrorOf(error));
    });
  }

  retryFailed(): void {
    for (const groupId of this.#backlogs.keys()) this.write(groupId, [], null);
  }
}

function nameOf(change: GroupChange): string {
  return change.kind === 'group' ? 'classic' : keyName(change);
}
