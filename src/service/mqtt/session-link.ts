/** One connection's calls to the coordinator of its session. A failed call ends the connection. */
import { LograftError } from '../../base/errors.js';
import type { Offset } from '../../base/units.js';
import type { Progress, SessionRef, SessionUpdate } from '../../delivery/mqtt/session-calls.js';
import type { HeldSession, SessionOwner } from './session-owner.js';
import type { CloseOptions, EndReason } from './session-types.js';

/** Bounds the records that an idle session reads again after its node has failed. */
const CHECKPOINT_RECORDS = 10_000;

export type LinkedSession = {
  readonly position: Offset;
  takeProgress(): Progress;
  end(reason: EndReason): void;
};

/** Gets null on success, or LograftError CLOSED. */
export type Saved = (error: LograftError | null) => void;

export class SessionLink implements HeldSession {
  readonly ref: SessionRef;
  readonly #owner: SessionOwner;
  readonly #session: LinkedSession;
  /** With 0, the session ends with its connection, and only its ownership is stored. */
  readonly #expiryMs: number;
  /** Those that wait for a progress call which is not sent yet. Null if there is none. */
  #waiters: Saved[] | null = null;
  #savedPosition: Offset;
  /** A call was refused, so the next progress would miss its changes. */
  #hasGap = false;
  #closed: Promise<void> | null = null;

  constructor(owner: SessionOwner, ref: SessionRef, expiryMs: number, session: LinkedSession) {
    this.ref = ref;
    this.#owner = owner;
    this.#expiryMs = expiryMs;
    this.#session = session;
    this.#savedPosition = session.position;
  }

  get isPersistent(): boolean {
    return this.#expiryMs > 0;
  }

  get isClosed(): boolean {
    return this.#closed !== null;
  }

  /** Stores the session's progress. For a session that is not persistent, `done` runs at once. */
  save(done: Saved | null): void {
    if (this.isClosed || !this.isPersistent) return done?.(this.#closedError());
    if (this.#waiters === null) this.#addProgress();
    if (done !== null) this.#waiters?.push(done);
  }

  saveLazily(): void {
    if (this.isPersistent && !this.isClosed) this.#owner.saveLazily(this);
  }

  checkpoint(): void {
    if (this.#session.position - this.#savedPosition >= CHECKPOINT_RECORDS) this.saveLazily();
  }

  /** Resolves with false if the coordinator is full. */
  change(update: SessionUpdate): Promise<boolean> {
    return new Promise((resolve, reject) => {
      const finish = (kind: string): void => {
        if (kind === 'fenced') this.#session.end('lost');
        if (kind === 'late') this.#session.end('unavailable');
        if (this.isClosed) reject(this.#closedError());
        else resolve(kind === 'ok');
      };
      if (this.isClosed || !this.isPersistent) return finish('ok');
      this.#owner.add(this.ref.clientId, {
        build: () => ({ ...update, ...this.ref }),
        done: ({ kind }) => finish(kind),
        onTimeout: () => finish('late'),
      });
    });
  }

  end(reason: EndReason): Promise<void> {
    this.#session.end(reason);
    return this.#closed ?? Promise.resolve();
  }

  /** Stores the progress, and then gives up the session. */
  close({ hasWill, expiryMs = this.#expiryMs }: CloseOptions): Promise<void> {
    if (this.#closed !== null) return this.#closed;
    const update = { kind: 'disconnect', hasWill, expiryMs } as const;
    if (this.isPersistent && !this.#hasGap && this.#waiters === null) this.#addProgress();
    this.#closed = this.#owner.disconnect(
      this.ref,
      this.isPersistent ? update : { ...update, expiryMs: 0 },
    );
    return this.#closed;
  }

  #addProgress(): void {
    const waiters: Saved[] = [];
    const finish = (reason: EndReason | null): void => {
      if (this.#waiters === waiters) this.#waiters = null;
      if (reason !== null) this.#session.end(reason);
      for (const done of waiters.splice(0)) done(this.#closedError());
    };
    this.#waiters = waiters;
    this.#owner.add(this.ref.clientId, {
      build: () => {
        this.#waiters = null;
        if (this.#hasGap) return { kind: 'verify', isListing: false };
        const progress = this.#session.takeProgress();
        this.#savedPosition = progress.position;
        return { ...progress, ...this.ref };
      },
      done: ({ kind }) => {
        this.#hasGap ||= kind !== 'ok';
        finish(kind === 'ok' ? null : kind === 'full' ? 'full' : 'lost');
      },
      onTimeout: () => finish('unavailable'),
    });
  }

  #closedError(): LograftError | null {
    return this.isClosed ? new LograftError('CLOSED', 'the MQTT session has ended') : null;
  }
}
