/** The MQTT sessions of one partition: the result of its changes. It refuses nothing. Pure. */
import { LograftError } from '../../base/errors.js';
import type { Offset, TopicId, WallMs } from '../../base/units.js';
import type {
  Inbound,
  InFlight,
  Progress,
  SessionContent,
  SessionRef,
  StoredSubscription,
} from './session-calls.js';
import type {
  Owner,
  PendingWill,
  SessionChange,
  SessionHead,
  SessionSnapshot,
  WillPlan,
} from './session-records.js';
import {
  headBytes,
  inboundBytes,
  inFlightBytes,
  pendingWillBytes,
  subscriptionBytes,
  sumBytes,
  willBytes,
} from './session-sizes.js';

export type Session = {
  readonly head: SessionHead;
  position: Offset;
  readonly subscriptions: Map<string, StoredSubscription>;
  readonly inFlight: Map<number, InFlight>;
  readonly received: Map<number, Inbound>;
};

type Change<Kind> = Extract<SessionChange, { kind: Kind }>;

const NO_CONTENT: SessionContent = { position: 0, subscriptions: [], inFlight: [], received: [] };

export class SessionStore {
  readonly sessions = new Map<string, Session>();
  readonly owners = new Map<TopicId, Owner>();
  /** By the epoch of their connection. */
  readonly wills = new Map<number, PendingWill>();
  willPlan: WillPlan | null = null;
  bytes = 0;
  /** The epochs of `wills` in ascending order, by client id. Undefined stands for any client. */
  readonly #willEpochs = new Map<string | undefined, Set<number>>();
  /** The sessions that have a connection, by its owner. */
  readonly #held = new Map<TopicId, Set<Session>>();
  #lastEpoch = 0;

  static restore(snapshot: SessionSnapshot): SessionStore {
    const { lastEpoch, owners, sessions, wills, willPlan = null } = snapshot;
    const store = new SessionStore();
    store.#lastEpoch = lastEpoch;
    store.willPlan = willPlan;
    for (const owner of owners) store.owners.set(owner.ownerId, owner);
    const clientIds = new Map(sessions.map((each) => [each.sessionEpoch, each.clientId]));
    for (const will of wills) {
      store.#addWill({ ...will, clientId: will.clientId ?? clientIds.get(will.sessionEpoch) });
    }
    for (const { position, subscriptions, inFlight, received, ...head } of sessions) {
      store.#hold(store.#create(head, { position, subscriptions, inFlight, received }));
    }
    return store;
  }

  /** `hasPlans`: in the format of feature level 4. */
  snapshot(hasPlans = false): SessionSnapshot {
    const sessions = Array.from(this.sessions.values(), (s) => ({ ...s.head, ...contentOf(s) }));
    const owners = [...this.owners.values()];
    const wills = Array.from(this.wills.values(), (will) => {
      return hasPlans ? will : { ...will, clientId: undefined };
    });
    const { willPlan } = this;
    return { lastEpoch: this.#lastEpoch, owners, sessions, wills, ...(willPlan && { willPlan }) };
  }

  /** Whether a will of one of the client's earlier connections is not published yet. */
  hasEarlierWill({ clientId, sessionEpoch }: SessionRef): boolean {
    const [own = Infinity] = this.#willEpochs.get(clientId) ?? [];
    // Wills of unknown clients are all due: a delayed one has a session, which names its client.
    return own < sessionEpoch || this.#willEpochs.has(undefined);
  }

  heldBy(ownerId: TopicId): ReadonlySet<Session> {
    return this.#held.get(ownerId) ?? new Set();
  }

  apply(change: SessionChange): void {
    switch (change.kind) {
      case 'owner': {
        const { ownerId, process, sequence } = change;
        return void this.owners.set(ownerId, { ownerId, process, sequence });
      }
      case 'owner-gone':
        this.#held.delete(change.ownerId);
        return void this.owners.delete(change.ownerId);
      case 'will-sent':
        return this.#removeWill(change.sessionEpoch);
      case 'will-plan':
        this.willPlan = { sessionEpochs: change.sessionEpochs, plan: change.plan };
        return;
      case 'will-plan-done':
        this.willPlan = null;
        return;
      case 'connect':
        return this.#connect(change);
      default:
        return this.#update(change);
    }
  }

  #update(change: Exclude<Extract<SessionChange, { clientId: string }>, Change<'connect'>>): void {
    const session = this.sessions.get(change.clientId);
    if (session === undefined) throw new LograftError('CORRUPT', 'a change has no MQTT session');
    const { subscriptions } = session;
    switch (change.kind) {
      case 'subscribe':
        return this.#subscribe(session, change.subscriptions);
      case 'unsubscribe':
        for (const key of change.patterns) this.#remove(subscriptions, key, subscriptionBytes);
        return;
      case 'progress':
        return this.#advance(session, change);
      case 'disconnect':
        return this.#disconnect(session, change);
      case 'expire':
        return this.#delete(session);
    }
  }

  /** The session has no connection. */
  #connect(change: Change<'connect'>): void {
    const { clientId, principal, logId, expiryMs, ownerId, connectionId, will, atMs } = change;
    let session = this.sessions.get(clientId);
    const isPresent = session !== undefined && !change.isCleanStart;
    if (session !== undefined) this.#settleWill(session.head.sessionEpoch, isPresent, atMs);
    if (session !== undefined && !isPresent) this.#delete(session);
    const connection = { ownerId, connectionId, isPresent, will };
    const latest = { sessionEpoch: ++this.#lastEpoch, expiryMs, connection, expiresAtMs: 0 };
    if (session === undefined || !isPresent) {
      session = this.#create({ clientId, principal, logId, ...latest }, NO_CONTENT);
    }
    Object.assign(session.head, latest);
    if (session.head.logId !== logId) this.#moveToLog(session, logId);
    this.#hold(session);
  }

  /** A delayed will is cancelled if its session resumes, and due if it ends (MQTT 5, 3.1.3.2.2). */
  #settleWill(sessionEpoch: number, isResumed: boolean, atMs: WallMs): void {
    const will = this.wills.get(sessionEpoch);
    if (will === undefined || will.dueAtMs <= atMs) return;
    // The wall clock may have stepped back since the will was planned.
    const isPlanned = this.willPlan?.sessionEpochs.includes(sessionEpoch) === true;
    if (isResumed && !isPlanned) this.#removeWill(sessionEpoch);
    else will.dueAtMs = atMs;
  }

  #addWill(will: PendingWill): void {
    const { clientId, sessionEpoch } = will;
    this.#put(this.wills, sessionEpoch, will, pendingWillBytes);
    this.#willEpochs.set(clientId, (this.#willEpochs.get(clientId) ?? new Set()).add(sessionEpoch));
  }

  #removeWill(sessionEpoch: number): void {
    const will = this.wills.get(sessionEpoch);
    if (will === undefined) return;
    this.#remove(this.wills, sessionEpoch, pendingWillBytes);
    const epochs = this.#willEpochs.get(will.clientId);
    epochs?.delete(sessionEpoch);
    if (epochs?.size === 0) this.#willEpochs.delete(will.clientId);
  }

  /** The shared log was deleted and created again. */
  #moveToLog(session: Session, logId: TopicId): void {
    session.head.logId = logId;
    session.position = 0;
    for (const [pattern, old] of session.subscriptions) {
      if (old.startOffset !== null) session.subscriptions.set(pattern, { ...old, startOffset: 0 });
    }
    for (const [packetId, old] of session.inFlight) {
      if (old.offset < 0) continue;
      if (old.qos === 2) session.inFlight.set(packetId, { ...old, isReleased: true });
      else this.#remove(session.inFlight, packetId, inFlightBytes);
    }
  }

  #disconnect(session: Session, { hasWill, expiryMs, atMs }: Change<'disconnect'>): void {
    const { head } = session;
    if (head.connection === null) throw new LograftError('CORRUPT', 'a session has no connection');
    const { ownerId, connectionId, will } = head.connection;
    this.#held.get(ownerId)?.delete(session);
    this.bytes -= willBytes(will);
    Object.assign(head, { connection: null, expiryMs, expiresAtMs: atMs + expiryMs });
    if (hasWill && will !== null) {
      const { sessionEpoch, principal, clientId } = head;
      const dueAtMs = atMs + Math.min(will.delayMs, expiryMs);
      const id = `${ownerId}:${connectionId}`;
      this.#addWill({ ...will, sessionEpoch, principal, id, dueAtMs, clientId });
    }
    if (expiryMs === 0) this.#delete(session);
  }

  #subscribe({ subscriptions }: Session, added: readonly StoredSubscription[]): void {
    for (const item of added) this.#put(subscriptions, item.pattern, item, subscriptionBytes);
  }

  #advance(session: Session, progress: Omit<Progress, 'kind'>): void {
    const { inFlight, received } = session;
    session.position = progress.position;
    for (const packetId of progress.settled) this.#remove(inFlight, packetId, inFlightBytes);
    for (const item of progress.inFlight) this.#put(inFlight, item.packetId, item, inFlightBytes);
    for (const packetId of progress.released) this.#remove(received, packetId, inboundBytes);
    for (const item of progress.received) this.#put(received, item.packetId, item, inboundBytes);
  }

  #create(head: SessionHead, content: SessionContent): Session {
    const maps = { subscriptions: new Map(), inFlight: new Map(), received: new Map() };
    const session: Session = { head, position: 0, ...maps };
    this.sessions.set(head.clientId, session);
    this.bytes += headBytes(head);
    this.#subscribe(session, content.subscriptions);
    this.#advance(session, { ...content, settled: [], released: [] });
    return session;
  }

  #hold(session: Session): void {
    const { connection } = session.head;
    if (connection === null) return;
    const { ownerId, will } = connection;
    this.#held.set(ownerId, (this.#held.get(ownerId) ?? new Set<Session>()).add(session));
    this.bytes += willBytes(will);
  }

  #delete({ head, subscriptions, inFlight, received }: Session): void {
    this.sessions.delete(head.clientId);
    this.bytes -= headBytes(head) + sumBytes(subscriptions.values(), subscriptionBytes);
    this.bytes -= sumBytes(inFlight.values(), inFlightBytes);
    this.bytes -= sumBytes(received.values(), inboundBytes);
  }

  /** A replaced value keeps its place in the order. */
  #put<K, V>(map: Map<K, V>, key: K, value: V, bytesOf: (value: V) => number): void {
    const old = map.get(key);
    this.bytes += bytesOf(value) - (old === undefined ? 0 : bytesOf(old));
    map.set(key, value);
  }

  #remove<K, V>(map: Map<K, V>, key: K, bytesOf: (value: V) => number): void {
    const old = map.get(key);
    if (old !== undefined) this.bytes -= bytesOf(old);
    map.delete(key);
  }
}

export function contentOf(session: Session): SessionContent {
  return {
    position: session.position,
    subscriptions: [...session.subscriptions.values()],
    inFlight: [...session.inFlight.values()],
    received: [...session.received.values()],
  };
}
