/**
 * Tells the threads of a client group about member changes and offset resets, through one long
 * poll each. Nothing here is persisted: a new instance id stands for every change. Pure.
 */
import type { Deadline } from '../../base/deadlines.js';
import {
  type ClientResponse,
  type Cursor,
  type GroupOffset,
  type OffsetWrite,
  queueName,
  type RespondClient,
  UNAVAILABLE,
} from './client-calls.js';
import type { ClientEnvironment } from './client-records.js';
import { POLL_MS, UNWRITTEN_MS_MAX } from './limits.js';

/** `serial` is 0 until the reset is committed. */
type Reset = { readonly offset: GroupOffset; readonly atMs: number; serial: number };

type Poll = { readonly cursor: Cursor; readonly respond: RespondClient; readonly end: Deadline };

export class GroupWatch {
  readonly #env: ClientEnvironment;
  readonly #polls = new Map<string, Poll>();
  /** The last reset of each queue, for as long as an older offset may be unwritten. */
  readonly #resets = new Map<string, Reset>();
  readonly #forgetResets: Deadline;
  #cursor: Cursor;

  constructor(env: ClientEnvironment, instanceId: string) {
    this.#env = env;
    this.#cursor = { instanceId, memberChanges: 0, resets: 0 };
    this.#forgetResets = env.deadlines.create(() => this.#resets.clear());
  }

  /** A thread without a cursor has just got its first member, so no reset concerns it. */
  changesSince(seen: Cursor | null): ClientResponse {
    const cursor = this.#cursor;
    const after = seen?.instanceId === cursor.instanceId ? seen.resets : 0;
    const all = seen === null || after === cursor.resets ? [] : [...this.#resets.values()];
    const resets = all.filter(({ serial }) => serial > after).map(({ offset }) => offset);
    return { kind: 'synced', cursor, resets };
  }

  /** Responds at the next change, or after {@link POLL_MS}. Ends the source's previous poll. */
  poll(sourceId: string, seen: Cursor | null, respond: RespondClient): void {
    this.#end(sourceId);
    const { instanceId, memberChanges, resets } = this.#cursor;
    const isCurrent =
      seen?.instanceId === instanceId &&
      seen.memberChanges === memberChanges &&
      seen.resets === resets;
    if (!isCurrent) return respond(this.changesSince(seen));
    const { deadlines, now } = this.#env;
    const end = deadlines.create(() => this.#end(sourceId));
    this.#polls.set(sourceId, { cursor: seen, respond, end });
    deadlines.set(end, now() + POLL_MS);
  }

  membersChanged(): void {
    this.#advance({ ...this.#cursor, memberChanges: this.#cursor.memberChanges + 1 });
  }

  /** Supersedes older offsets from now on. Call the result once the reset is committed. */
  beginReset(offsets: readonly GroupOffset[]): () => void {
    const atMs = this.#env.now();
    const resets = offsets.map(({ topic, partition, offset }): Reset => {
      return { offset: { topic, partition, offset }, atMs, serial: 0 };
    });
    for (const reset of resets) this.#resets.set(queueName(reset.offset), reset);
    this.#env.deadlines.set(this.#forgetResets, atMs + UNWRITTEN_MS_MAX);
    return () => {
      const serial = this.#cursor.resets + 1;
      for (const reset of resets) reset.serial = serial;
      this.#advance({ ...this.#cursor, resets: serial });
    };
  }

  /** Whether the queue was reset after a thread had accepted this offset. */
  isSuperseded(write: OffsetWrite): boolean {
    const reset = this.#resets.get(queueName(write));
    return reset !== undefined && this.#env.now() - write.ageMs < reset.atMs;
  }

  close(): void {
    this.#env.deadlines.cancel(this.#forgetResets);
    for (const sourceId of [...this.#polls.keys()]) this.#end(sourceId, UNAVAILABLE);
  }

  #advance(cursor: Cursor): void {
    this.#cursor = cursor;
    for (const sourceId of [...this.#polls.keys()]) this.#end(sourceId);
  }

  #end(sourceId: string, response?: ClientResponse): void {
    const poll = this.#polls.get(sourceId);
    if (poll === undefined) return;
    this.#polls.delete(sourceId);
    this.#env.deadlines.cancel(poll.end);
    poll.respond(response ?? this.changesSince(poll.cursor));
  }
}
