/**
 * A thread's unwritten offsets. Only the newest of each queue is kept, and a group has one write in
 * flight, so offsets are stored in the order of the calls. They stay here until they are committed,
 * refused, or too old to be safe.
 */
import { LograftError } from '../../base/errors.js';
import type { MonotonicMs } from '../../base/units.js';
import { type GroupQueue, type OffsetWrite, queueName } from '../../groups/client/client-calls.js';
import { UNWRITTEN_MS_MAX } from '../../groups/client/limits.js';
import type { Backend } from '../backend.js';
import { type CoordinatorClient, ignoreFailure } from './coordinator-client.js';
import { BACKGROUND_MS, CALL_MS, UNWRITTEN_MAX } from './limits.js';

export type AcceptedOffset = Omit<OffsetWrite, 'ageMs'>;

type Entry = { readonly write: AcceptedOffset; readonly atMs: MonotonicMs };

type Group = {
  readonly entries: Map<string, Entry>;
  /** Resolves when the writes that have been started or queued are over. */
  idle: Promise<unknown>;
  /** The queued write, which takes the entries of the moment at which it starts. */
  next: Promise<void> | null;
  writesLeft: number;
};

export class OffsetWriter {
  readonly #clock: Backend['clock'];
  readonly #coordinators: CoordinatorClient;
  readonly #groups = new Map<string, Group>();
  #count = 0;
  #isScheduled = false;

  constructor(clock: Backend['clock'], coordinators: CoordinatorClient) {
    this.#clock = clock;
    this.#coordinators = coordinators;
  }

  /** The offset is written within {@link BACKGROUND_MS}. False if too many are unwritten. */
  add(groupId: string, write: AcceptedOffset): boolean {
    const name = queueName(write);
    let group = this.#groups.get(groupId);
    if (group?.entries.has(name) !== true) {
      if (this.#count >= UNWRITTEN_MAX) return false;
      this.#count += 1;
    }
    if (group === undefined) {
      group = { entries: new Map(), idle: Promise.resolve(), next: null, writesLeft: 0 };
      this.#groups.set(groupId, group);
    }
    group.entries.set(name, { write, atMs: this.#clock.monotonicMs() });
    this.#schedule();
    return true;
  }

  /** Resolves once the offsets that were added for the group so far are committed. */
  async flush(groupId: string, deadlineMs: MonotonicMs): Promise<void> {
    const group = this.#groups.get(groupId);
    if (group === undefined) return;
    await this.#coordinators.within(deadlineMs, this.#enqueue(groupId, group));
  }

  /** Drops the unwritten offsets of these queues. */
  drop(groupId: string, queues: readonly GroupQueue[]): void {
    const group = this.#groups.get(groupId);
    if (group === undefined) return;
    for (const name of queues.map(queueName)) this.#remove(group, name);
  }

  #schedule(): void {
    if (this.#isScheduled || this.#groups.size === 0) return;
    this.#isScheduled = true;
    this.#clock.wake(BACKGROUND_MS, () => {
      this.#isScheduled = false;
      for (const [groupId, group] of this.#groups) {
        this.#coordinators.tasks.watch(this.#enqueue(groupId, group).catch(ignoreFailure));
      }
      this.#schedule();
    });
  }

  #enqueue(groupId: string, group: Group): Promise<void> {
    if (group.next !== null) return group.next;
    const next = group.idle.then(() => {
      group.next = null;
      return this.#write(groupId, group);
    });
    group.next = next;
    group.writesLeft += 1;
    group.idle = next.catch(ignoreFailure).then(() => {
      group.writesLeft -= 1;
      if (group.writesLeft === 0 && group.entries.size === 0) this.#groups.delete(groupId);
    });
    return next;
  }

  async #write(groupId: string, group: Group): Promise<void> {
    const startMs = this.#clock.monotonicMs();
    for (const [name, { atMs }] of group.entries) {
      if (startMs - atMs > UNWRITTEN_MS_MAX - CALL_MS) this.#remove(group, name);
    }
    if (group.entries.size === 0) return;
    const batch = [...group.entries];
    const unchanged = () => batch.filter(([name, entry]) => group.entries.get(name) === entry);
    // A retry leaves out what a reset has dropped.
    const build = () => {
      const nowMs = this.#clock.monotonicMs();
      const offsets = batch
        .filter(([name]) => group.entries.has(name))
        .map(([, { write, atMs }]) => ({ ...write, ageMs: Math.floor(nowMs - atMs) }));
      return { kind: 'commit', offsets } as const;
    };
    let isOver = true;
    try {
      await this.#coordinators.call(groupId, build, { deadlineMs: startMs + CALL_MS });
    } catch (error) {
      isOver = !(error instanceof LograftError && error.code === 'TIMED_OUT');
      throw error;
    } finally {
      if (isOver) for (const [name] of unchanged()) this.#remove(group, name);
    }
  }

  #remove(group: Group, name: string): void {
    if (group.entries.delete(name)) this.#count -= 1;
  }
}
