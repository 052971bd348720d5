/**
 * Checks that a queue lock has one holder (Q1). A client holds a lock from the response that grants
 * it until it begins to unlock, or until the lock may have expired. Pure.
 */
import type { Report } from './violation.js';

/** Counted from the request that last granted or renewed the lock. */
export const LOCK_LIFETIME_MS = 60_000;

export class LockChecker {
  readonly #report: Report;
  readonly #holders = new Map<string, { readonly client: string; readonly requestedMs: number }>();
  /** How often a lock went to another client than its previous holder. */
  transferCount = 0;
  readonly #lastClients = new Map<string, string>();

  constructor(report: Report) {
    this.#report = report;
  }

  granted(lock: string, client: string, requestedMs: number, atMs: number): void {
    const holder = this.#holders.get(lock);
    const isHeld = holder !== undefined && atMs < holder.requestedMs + LOCK_LIFETIME_MS;
    if (isHeld && holder.client !== client) {
      this.#report('Q1', `${client} got ${lock} at ${atMs}, while ${holder.client} held it`);
    }
    if ((this.#lastClients.get(lock) ?? client) !== client) this.transferCount++;
    this.#lastClients.set(lock, client);
    this.#holders.set(lock, { client, requestedMs });
  }

  releasing(lock: string, client: string): void {
    if (this.#holders.get(lock)?.client === client) this.#holders.delete(lock);
  }
}
