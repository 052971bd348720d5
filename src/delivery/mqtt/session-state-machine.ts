/**
 * Serves the MQTT sessions of one partition. A session has at most one connection, and only that
 * one changes it. The coordinator itself ends the connections of a process that is gone, deletes
 * expired sessions and publishes wills. A response reports only committed state.
 */
import type { Clock } from '../../base/clock.js';
import { type Deadline, Deadlines } from '../../base/deadlines.js';
import type { TopicId, WallMs } from '../../base/units.js';
import type { DeltaStateMachine, StateMachineContext } from '../../coordinator/state-machine.js';
import type { OwnerProcess } from '../dispatcher-calls.js';
import type { SessionLimits } from './limits.js';
import type { Connect, SessionCall, SessionRequest, SessionResult } from './session-calls.js';
import {
  encodeSessionChange,
  type PendingWill,
  parseSessionRecord,
  type SessionChange,
} from './session-records.js';
import { SessionReplay } from './session-replay.js';
import { addedBytes, willBytes } from './session-sizes.js';
import { contentOf, type Session, SessionStore } from './session-store.js';
import { guardWillPorts, type WillPorts, WillPublisher } from './will-publisher.js';

/** The approximate size of a change, which relates the state to the length of the log. */
const RECORD_BYTES = 200;
const OK: SessionResult = { kind: 'ok' };

export type SessionEnvironment = {
  readonly clock: Clock;
  readonly limits: SessionLimits;
  isProcessGone(process: OwnerProcess): boolean;
  readonly wills: WillPorts;
};

export class SessionStateMachine implements DeltaStateMachine<SessionChange> {
  readonly kind = 'delta';
  readonly encode = encodeSessionChange;
  readonly #context: StateMachineContext<SessionChange>;
  readonly #environment: SessionEnvironment;
  readonly #replay = new SessionReplay();
  /** Applied to the store, because the next call depends on them, and not yet written. */
  #unwritten: SessionChange[] = [];
  /** On the wall clock, which continues across leaders. */
  readonly #deadlines = new Deadlines();
  /** By epoch: the expiry of sessions without a connection, and the due time of delayed wills. */
  readonly #expiries = new Map<number, Deadline>();
  readonly #willTimers = new Map<number, Deadline>();
  readonly #expired = new Set<Session>();
  /** Set by {@link activate}. */
  #willPublisher!: WillPublisher;

  constructor(context: StateMachineContext<SessionChange>, environment: SessionEnvironment) {
    this.#context = context;
    this.#environment = environment;
  }

  get liveBytes(): number {
    return this.#store.bytes;
  }

  get liveRecords(): number {
    return this.liveBytes / RECORD_BYTES;
  }

  get conflictCount(): number {
    return this.#replay.conflictCount;
  }

  get #store(): SessionStore {
    return this.#replay.store;
  }

  replay(_key: Uint8Array | null, value: Uint8Array | null): void {
    this.#replay.apply(parseSessionRecord(value));
  }

  finishLoading(): boolean {
    this.#replay.finish(this.#environment.clock.wallMs());
    return true;
  }

  /** Without the fields that a snapshot at an earlier feature level has dropped. */
  describeState(): Map<string, string> {
    this.#replay.flush();
    return new Map([['state', JSON.stringify(this.#store.snapshot())]]);
  }

  /** See {@link #unwritten}. */
  apply(): null {
    return null;
  }

  snapshot(): Buffer {
    return Buffer.from(JSON.stringify(this.#store.snapshot(this.#environment.wills.hasPlans())));
  }

  restore(snapshot: Buffer): void {
    this.#replay.restore(SessionStore.restore(parseSessionRecord(snapshot)));
  }

  activate(): void {
    const { clock, limits, wills } = this.#environment;
    const context = this.#context;
    const store = this.#store;
    const ports = guardWillPorts(wills, context.guard);
    const parts = { context, store, clock, ports, bytesMax: limits.bytesMax };
    this.#willPublisher = new WillPublisher({
      ...parts,
      write: (changes, done) => {
        for (const change of changes) this.#change(change);
        context.write(this.#unwritten.splice(0), (error) => done(error === null));
      },
    });
    for (const session of store.sessions.values()) this.#scheduleExpiry(session);
    for (const will of store.wills.values()) this.#scheduleWill(will);
  }

  close(): void {
    this.#willPublisher?.close();
  }

  tick(): void {
    const { clock, limits } = this.#environment;
    const nowMs = clock.wallMs();
    this.#dropGoneOwners(nowMs);
    this.#deadlines.expire(nowMs);
    for (const session of this.#expired) {
      if (this.#unwritten.length >= limits.stepSessions) break;
      this.#expire(session);
    }
    this.#context.write(this.#unwritten.splice(0), null);
    this.#willPublisher.start();
  }

  serve(request: SessionRequest, respond: (results: SessionResult[] | null) => void): void {
    const { ownerId, process, sequence, calls } = request;
    const isStale = sequence < (this.#store.owners.get(ownerId)?.sequence ?? 0);
    if (isStale || this.#environment.isProcessGone(process)) return respond(null);
    const atMs = this.#environment.clock.wallMs();
    const results = calls.map((call) => this.#decide(ownerId, call, atMs));
    if (this.#unwritten.length === 0) {
      return this.#context.confirm((isConfirmed) => respond(isConfirmed ? results : null));
    }
    this.#change({ kind: 'owner', ownerId, process, sequence });
    this.#context.write(this.#unwritten.splice(0), (error) => {
      respond(error === null ? results : null);
    });
    this.#deadlines.expire(atMs);
    this.#willPublisher.start();
  }

  #decide(ownerId: TopicId, call: SessionCall, atMs: WallMs): SessionResult {
    if (call.kind === 'connect') return this.#connect(ownerId, call, atMs);
    const store = this.#store;
    if (call.kind === 'verify') {
      const held = store.heldBy(ownerId);
      const epochs = call.isListing ? Array.from(held, ({ head }) => head.sessionEpoch) : null;
      const blocked = call.awaited?.flatMap((ref) => {
        return store.hasEarlierWill(ref) ? [ref.sessionEpoch] : [];
      });
      return { kind: 'verified', count: held.size, epochs, ...(blocked && { blocked }) };
    }
    const { sessionEpoch, ...update } = call;
    const session = store.sessions.get(call.clientId);
    if (session?.head.sessionEpoch !== sessionEpoch || session.head.connection === null) {
      return { kind: 'fenced' };
    }
    const bytesMax = this.#environment.limits.bytesMax * (call.kind === 'progress' ? 2 : 1);
    if (store.bytes >= bytesMax && addedBytes(call) > 0) return { kind: 'full' };
    if (call.kind === 'disconnect') this.#disconnect(session, call, atMs);
    else this.#change({ ...update, atMs });
    return OK;
  }

  #connect(ownerId: TopicId, call: Connect, atMs: WallMs): SessionResult {
    const { sessions, wills } = this.#store;
    const found = sessions.get(call.clientId);
    if (found?.head.connection === null && found.head.expiresAtMs <= atMs) this.#expire(found);
    const old = sessions.get(call.clientId);
    const connection = old?.head.connection ?? null;
    if (old !== undefined && old.head.principal !== call.principal) return { kind: 'foreign' };
    if (old !== undefined && connection !== null) {
      if (connection.ownerId === ownerId && connection.connectionId >= call.connectionId) {
        const isRepeat = connection.connectionId === call.connectionId;
        return isRepeat ? this.#connected(old) : { kind: 'fenced' };
      }
      const { sessionEpoch } = old.head;
      if (!call.isForced) return { kind: 'held', ownerId: connection.ownerId, sessionEpoch };
    }
    const isGrowing = old === undefined || willBytes(call.will) > willBytes(connection?.will);
    const isFull = this.#store.bytes >= this.#environment.limits.bytesMax * (old ? 2 : 1);
    if (isGrowing && isFull) return { kind: 'full' };
    if (old !== undefined && connection !== null) this.#abort(old, atMs);
    if (old !== undefined) this.#cancelExpiry(old);
    const oldWill = old && wills.get(old.head.sessionEpoch);
    this.#change({ ...call, ownerId, atMs });
    if (oldWill !== undefined) this.#scheduleWill(oldWill);
    return this.#connected(sessions.get(call.clientId) as Session);
  }

  #connected(session: Session): SessionResult {
    const { sessionEpoch, connection } = session.head;
    const isPresent = connection?.isPresent ?? false;
    const will = this.#store.hasEarlierWill(session.head) && { hasEarlierWill: true };
    return { kind: 'connected', sessionEpoch, isPresent, ...will, ...contentOf(session) };
  }

  #abort(session: Session, atMs: WallMs): void {
    this.#disconnect(session, { hasWill: true, expiryMs: session.head.expiryMs }, atMs);
  }

  #disconnect(session: Session, how: { hasWill: boolean; expiryMs: number }, atMs: WallMs): void {
    const { clientId, sessionEpoch } = session.head;
    const { hasWill, expiryMs } = how;
    this.#change({ kind: 'disconnect', clientId, hasWill, expiryMs, atMs });
    if (expiryMs > 0) this.#scheduleExpiry(session);
    const will = this.#store.wills.get(sessionEpoch);
    if (will !== undefined) this.#scheduleWill(will);
  }

  #dropGoneOwners(nowMs: WallMs): void {
    const environment = this.#environment;
    for (const { ownerId, process } of this.#store.owners.values()) {
      if (!environment.isProcessGone(process)) continue;
      for (const session of this.#store.heldBy(ownerId)) {
        if (this.#unwritten.length >= environment.limits.stepSessions) return;
        this.#abort(session, nowMs);
      }
      this.#change({ kind: 'owner-gone', ownerId });
    }
  }

  #scheduleExpiry(session: Session): void {
    const { connection, sessionEpoch, expiresAtMs } = session.head;
    if (connection !== null) return;
    const deadline = this.#deadlines.create(() => this.#expired.add(session));
    this.#expiries.set(sessionEpoch, deadline);
    this.#deadlines.set(deadline, expiresAtMs);
  }

  #cancelExpiry(session: Session): void {
    this.#cancel(this.#expiries, session.head.sessionEpoch);
    this.#expired.delete(session);
  }

  #expire(session: Session): void {
    this.#cancelExpiry(session);
    const will = this.#store.wills.get(session.head.sessionEpoch);
    this.#change({ kind: 'expire', clientId: session.head.clientId });
    if (will !== undefined) this.#scheduleWill(will);
  }

  /** Call when a will was added or cancelled, or its session has ended or has a new connection. */
  #scheduleWill(will: PendingWill): void {
    const { clientId = '', sessionEpoch, dueAtMs } = will;
    const { wills, sessions } = this.#store;
    const { due } = this.#willPublisher;
    this.#cancel(this.#willTimers, sessionEpoch);
    if (!wills.has(sessionEpoch)) return void due.delete(will);
    // A newer connection waits for the will, so it is due whatever this node's clock says.
    const isLatest = sessions.get(clientId)?.head.sessionEpoch === sessionEpoch;
    if (!isLatest || dueAtMs <= this.#environment.clock.wallMs()) return void due.add(will);
    const timer = this.#deadlines.create(() => {
      this.#willTimers.delete(sessionEpoch);
      if (wills.has(sessionEpoch)) due.add(will);
    });
    this.#willTimers.set(sessionEpoch, timer);
    this.#deadlines.set(timer, dueAtMs);
  }

  #cancel(timers: Map<number, Deadline>, sessionEpoch: number): void {
    const timer = timers.get(sessionEpoch);
    if (timer !== undefined) this.#deadlines.cancel(timer);
    timers.delete(sessionEpoch);
  }

  #change(change: SessionChange): void {
    this.#store.apply(change);
    this.#unwritten.push(change);
  }
}
