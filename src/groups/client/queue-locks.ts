/**
 * The queue locks of one client group. A grant and a release are records. A renewal is not, so a
 * restored lock gets its full time again. Pure.
 */
import type { Deadline } from '../../base/deadlines.js';
import { CLIENT_KEYS } from '../group-records.js';
import { type GroupQueue, type LockStamp, queueName } from './client-calls.js';
import { CLIENT_LOCK_VALUE, type ClientEnvironment, type ClientRecord } from './client-records.js';
import { LOCK_MS, LOCKS_MAX } from './limits.js';

export type HeldQueue = GroupQueue & { readonly clientId: string };

type Lock = HeldQueue & {
  readonly expiry: Deadline;
  /** The number and time of its last grant or renewal. */
  renewal: number;
  renewedAtMs: number;
  /** The calls that may have told the client of this lock. Null if they are not all known. */
  callIds: string[] | null;
};

/** A lock that has been renewed this often is in use. */
const CALL_IDS_MAX = 8;

export class QueueLocks {
  readonly #env: ClientEnvironment;
  readonly #locks = new Map<string, Lock>();
  readonly #instanceId: string;
  #renewals = 0;

  constructor(env: ClientEnvironment, instanceId: string) {
    this.#env = env;
    this.#instanceId = instanceId;
  }

  get stamp(): LockStamp {
    return { instanceId: this.#instanceId, renewals: this.#renewals };
  }

  get held(): ReadonlyMap<string, HeldQueue> {
    return this.#locks;
  }

  restore(value: Buffer): void {
    const lock = this.#add(CLIENT_LOCK_VALUE.decode(value));
    this.#renew(lock);
    // An unlock that has waited for this coordinator is not older than the lock.
    lock.renewedAtMs = -Infinity;
    lock.callIds = null;
  }

  /** Returns the queues that the client holds once the group's writes are committed. */
  lock(clientId: string, queues: readonly GroupQueue[], callId?: string): GroupQueue[] {
    const sizeMax = Math.min(LOCKS_MAX, this.#locks.size + this.#env.recordsLeft());
    const grants: ClientRecord[] = [];
    const held = queues.filter(({ topic, partition }) => {
      const name = queueName({ topic, partition });
      let lock = this.#locks.get(name);
      if (lock === undefined && this.#locks.size < sizeMax) {
        lock = this.#add({ topic, partition, clientId });
        grants.push(recordOf(name, CLIENT_LOCK_VALUE.encode(lock)));
      }
      if (lock?.clientId !== clientId) return false;
      this.#renew(lock);
      if (callId === undefined || lock.callIds?.length === CALL_IDS_MAX) lock.callIds = null;
      else lock.callIds?.push(callId);
      return true;
    });
    this.#env.write(grants);
    return held;
  }

  /** The queues that the client holds, and has not renewed within `ageMs`. */
  heldSince(clientId: string, queues: readonly GroupQueue[], ageMs: number): GroupQueue[] {
    const sinceMs = this.#env.now() - ageMs;
    return queues.filter((queue) => {
      const lock = this.#locks.get(queueName(queue));
      return lock?.clientId === clientId && lock.renewedAtMs <= sinceMs;
    });
  }

  /** Ignores the queues that the client does not hold, or has renewed after `lastRenewal`. */
  unlock(clientId: string, queues: readonly GroupQueue[], lastRenewal = Infinity): void {
    const releases: ClientRecord[] = [];
    for (const name of queues.map(queueName)) {
      const lock = this.#locks.get(name);
      if (lock?.clientId !== clientId || lock.renewal > lastRenewal) continue;
      this.#env.deadlines.cancel(lock.expiry);
      this.#locks.delete(name);
      releases.push(recordOf(name, null));
    }
    this.#env.write(releases);
  }

  /** The client never got the result of that call. Releases the locks that it cannot know of. */
  withdraw(clientId: string, queues: readonly GroupQueue[], callId: string): void {
    const unknown = queues.filter((queue) => {
      const lock = this.#locks.get(queueName(queue));
      if (lock?.callIds == null) return false;
      lock.callIds = lock.callIds.filter((other) => other !== callId);
      return lock.callIds.length === 0;
    });
    this.unlock(clientId, unknown);
  }

  close(): void {
    for (const { expiry } of this.#locks.values()) this.#env.deadlines.cancel(expiry);
  }

  #add(held: HeldQueue): Lock {
    const expiry = this.#env.deadlines.create(() => this.unlock(held.clientId, [held]));
    const lock = { ...held, expiry, renewal: 0, renewedAtMs: 0, callIds: [] };
    this.#locks.set(queueName(held), lock);
    return lock;
  }

  #renew(lock: Lock): void {
    lock.renewal = ++this.#renewals;
    lock.renewedAtMs = this.#env.now();
    this.#env.deadlines.set(lock.expiry, lock.renewedAtMs + LOCK_MS);
  }
}

function recordOf(name: string, value: Buffer | null): ClientRecord {
  return { type: CLIENT_KEYS.lock, memberId: name, value };
}
