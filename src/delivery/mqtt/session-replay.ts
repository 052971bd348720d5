/**
 * Applies the records of a session log to the store, and resolves conflicts among them.
 *
 * After a pause, version 0.2.0 resumed without its uncommitted records. They then committed, and
 * the retried requests were written again. A repeat has no effect, and in particular it takes no
 * new session epoch, by which later records name wills. Pure.
 */
import type { WallMs } from '../../base/units.js';
import type { SessionChange } from './session-records.js';
import { SessionStore } from './session-store.js';

type Change<Kind> = Extract<SessionChange, { kind: Kind }>;

export class SessionReplay {
  store = new SessionStore();
  conflictCount = 0;
  /** A takeover is a disconnect and a connect, and only the latter shows that it is a repeat. */
  #heldBack: Change<'disconnect'> | null = null;

  restore(store: SessionStore): void {
    this.#heldBack = null;
    this.store = store;
  }

  apply(change: SessionChange): void {
    if (change.kind === 'connect' && this.#isRepeat(change)) {
      if (this.#heldBack?.clientId === change.clientId) this.#heldBack = null;
      this.conflictCount++;
      return;
    }
    this.flush();
    if (change.kind === 'disconnect') this.#heldBack = change;
    else if (change.kind === 'connect') this.#connect(change);
    else if ('clientId' in change && !this.store.sessions.has(change.clientId)) {
      this.conflictCount++;
    } else this.store.apply(change);
  }

  /** Brings the store up to the last record. */
  flush(): void {
    const change = this.#heldBack;
    this.#heldBack = null;
    if (change === null) return;
    if (this.#connectionOf(change) === null) this.conflictCount++;
    else this.store.apply(change);
  }

  /**
   * Retries in another order have exchanged epochs, so a will may look unpublished. It must not
   * follow what its client has published since.
   */
  finish(nowMs: WallMs): void {
    this.flush();
    if (this.conflictCount === 0) return;
    const { wills, sessions } = this.store;
    for (const { clientId, sessionEpoch, dueAtMs } of wills.values()) {
      const latest = clientId === undefined ? undefined : sessions.get(clientId)?.head;
      const isSuperseded = latest !== undefined && latest.sessionEpoch > sessionEpoch;
      if (isSuperseded && dueAtMs <= nowMs) this.store.apply({ kind: 'will-sent', sessionEpoch });
    }
  }

  #connect(change: Change<'connect'>): void {
    if (this.#connectionOf(change) !== null) {
      const { clientId, expiryMs, atMs } = change;
      this.conflictCount++;
      this.store.apply({ kind: 'disconnect', clientId, hasWill: false, expiryMs, atMs });
    }
    this.store.apply(change);
  }

  #isRepeat(change: Change<'connect'>): boolean {
    const connection = this.#connectionOf(change);
    return (
      connection?.ownerId === change.ownerId && connection.connectionId === change.connectionId
    );
  }

  #connectionOf({ clientId }: { readonly clientId: string }) {
    return this.store.sessions.get(clientId)?.head.connection ?? null;
  }
}
