/**
 * The queue locks of one client group. A grant and a release are records. A renewal is not, so a
 * restored lock gets its full time again. Pure.
 */
import type { Deadline } from '../../base/deadlines.js';
import { CLIENT_KEYS } from '../group-records.js';
import { type GroupQueue, queueName } from './client-calls.js';
import { CLIENT_LOCK_VALUE, type ClientEnvironment, type ClientRecord } from './client-records.js';
import { LOCK_MS, LOCKS_MAX } from './limits.js';

export type HeldQueue = GroupQueue & { readonly clientId: string };

type Lock = HeldQueue & { readonly expiry: Deadline };

export class QueueLocks {
  readonly #env: ClientEnvironment;
  readonly #locks = new Map<string, Lock>();

  constructor(env: ClientEnvironment) {
    this.#env = env;
  }

  get held(): ReadonlyMap<string, HeldQueue> {
    return this.#locks;
  }

  restore(value: Buffer): void {
    this.#renew(this.#add(CLIENT_LOCK_VALUE.decode(value)));
  }

  /** Returns the queues that the client holds once the group's writes are committed. */
  lock(clientId: string, queues: readonly GroupQueue[]): GroupQueue[] {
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
      return true;
    });
    this.#env.write(grants);
    return held;
  }

  /** Ignores the queues that the client does not hold. */
  unlock(clientId: string, queues: readonly GroupQueue[]): void {
    const releases: ClientRecord[] = [];
    for (const name of queues.map(queueName)) {
      const lock = this.#locks.get(name);
      if (lock?.clientId !== clientId) continue;
      this.#env.deadlines.cancel(lock.expiry);
      this.#locks.delete(name);
      releases.push(recordOf(name, null));
    }
    this.#env.write(releases);
  }

  close(): void {
    for (const { expiry } of this.#locks.values()) this.#env.deadlines.cancel(expiry);
  }

  #add(held: HeldQueue): Lock {
    const expiry = this.#env.deadlines.create(() => this.unlock(held.clientId, [held]));
    const lock = { ...held, expiry };
    this.#locks.set(queueName(held), lock);
    return lock;
  }

  #renew({ expiry }: Lock): void {
    this.#env.deadlines.set(expiry, this.#env.now() + LOCK_MS);
  }
}

function recordOf(name: string, value: Buffer | null): ClientRecord {
  return { type: CLIENT_KEYS.lock, memberId: name, value };
}
