/**
 * An MQTT session while one connection holds it. The front end reports the client's packets
 * and gets those to send. Once the session has ended, promises reject with LograftError CLOSED.
 */
import { LograftError } from '../../base/errors.js';
import type { Offset } from '../../base/units.js';
import { clampInterval, WINDOW_MAX } from '../../delivery/mqtt/limits.js';
import type {
  Connected,
  Progress,
  Qos,
  StoredSubscription,
} from '../../delivery/mqtt/session-calls.js';
import type { ErrorBoundary } from '../../observability/error-boundary.js';
import type { RecordHeader } from '../../records/record-writer.js';
import type { Access } from '../access/access.js';
import type { PubSub } from '../pubsub/pubsub.js';
import type { LogEnd } from '../pubsub/shared-log.js';
import { PacketWindow } from './packet-window.js';
import { sessionHeaders } from './session-headers.js';
import { SessionLink } from './session-link.js';
import type { SessionOwner } from './session-owner.js';
import { type SenderSession, SessionSender } from './session-sender.js';
import type {
  CloseOptions,
  ConnectOptions,
  EndReason,
  NewSubscription,
  SessionListener,
  SubscribeResult,
} from './session-types.js';
import { planSubscriptions, startsOf } from './subscription-plan.js';

export type SessionService = {
  readonly boundary: ErrorBoundary;
  readonly access: Access;
  readonly pubsub: PubSub;
  readonly atomic: { release(id: string): Promise<unknown> };
};

export type OpenedSession = {
  readonly options: Pick<ConnectOptions, 'clientId' | 'expiryMs' | 'receiveMax'>;
  readonly connectionId: number;
  readonly state: Connected;
  readonly logEnd: LogEnd;
  readonly listener: SessionListener;
};

export class MqttSession implements SenderSession {
  readonly clientId: string;
  readonly isPresent: boolean;
  readonly listener: SessionListener;
  readonly logEnd: LogEnd;
  readonly window: PacketWindow;
  readonly stored = new Map<string, StoredSubscription>();
  readonly #owner: SessionOwner;
  readonly #service: SessionService;
  readonly #link: SessionLink;
  readonly #sender: SessionSender;
  /** Starts the ids of this connection's QoS 2 messages. */
  readonly #idPrefix: string;
  readonly #onClosing: () => void;
  #lastSerial = 0;
  /** The last change of the subscriptions, which the next one waits for. */
  #changing: Promise<unknown> | null = null;
  #hasEarlierWill: boolean;
  #earlierWills: Promise<void> | null = null;
  #hasNoLocal = false;
  #isStarted = false;
  #endReason: EndReason | null = null;

  constructor(owner: SessionOwner, service: SessionService, opened: OpenedSession) {
    const { options, state, logEnd } = opened;
    const { clientId, expiryMs, receiveMax } = options;
    this.clientId = clientId;
    this.isPresent = state.isPresent;
    this.listener = opened.listener;
    this.logEnd = logEnd;
    this.window = new PacketWindow(state, Math.max(1, Math.min(receiveMax, WINDOW_MAX)));
    this.#owner = owner;
    this.#service = service;
    this.#hasEarlierWill = state.hasEarlierWill === true;
    this.#idPrefix = `mqtt:${owner.ownerId}:${opened.connectionId}:`;
    this.#sender = new SessionSender(this, state.position);
    const ref = { clientId, sessionEpoch: state.sessionEpoch };
    this.#link = new SessionLink(owner, ref, expiryMs, this);
    owner.hold(this.#link);
    this.#onClosing = service.boundary.hold(() => this.end('unavailable'));
    this.#addSubscriptions(state.subscriptions, logEnd);
  }

  get pubsub(): PubSub {
    return this.#service.pubsub;
  }

  get boundary(): ErrorBoundary {
    return this.#service.boundary;
  }

  get position(): Offset {
    return this.#sender.subscriber.position;
  }

  get subscriptions(): NewSubscription[] {
    return Array.from(this.stored.values(), ({ startOffset, identifier, ...rest }) => {
      return { ...rest, identifier: identifier ?? undefined, isExternal: startOffset === null };
    });
  }

  /** Call after CONNACK. */
  start(): void {
    this.#isStarted = true;
    if (this.#endReason !== null) this.listener.onEnded(this.#endReason);
    else this.#sender.start();
  }

  pause(): void {
    this.#sender.setPaused(true);
  }

  resume(): void {
    this.#sender.setPaused(false);
  }

  /** Resolves once they are stored. A pattern that exists gets the new options. */
  subscribe(wanted: readonly NewSubscription[]): Promise<SubscribeResult[]> {
    return this.#inOrder(async () => {
      const end = await this.pubsub.end();
      if (end.topicId !== this.logEnd.topicId) this.end('unavailable');
      const plan = planSubscriptions(this.#service.access, this.stored, wanted, end.offset);
      const { results, subscriptions } = plan;
      if (!(await this.#link.change({ kind: 'subscribe', subscriptions }))) {
        return results.map((result) => (result === 'granted' ? 'full' : result));
      }
      for (const pattern of plan.retainedPatterns) this.#sender.sendRetained(pattern);
      this.#addSubscriptions(subscriptions, end);
      return results;
    });
  }

  /** Whether each existed. */
  unsubscribe(wanted: readonly string[]): Promise<boolean[]> {
    return this.#inOrder(async () => {
      const results = wanted.map((pattern) => this.stored.delete(pattern));
      const patterns = wanted.filter((_, index) => results[index]);
      for (const pattern of patterns) this.#sender.subscriber.unsubscribe(pattern);
      await this.#link.change({ kind: 'unsubscribe', patterns });
      return results;
    });
  }

  /** PUBACK. */
  onAck(packetId: number): void {
    const slot = this.window.slots.get(packetId);
    if (slot !== undefined && slot.message?.qos !== 2) this.#sender.settle(slot);
  }

  /** PUBREC. False if no QoS 2 message has the id. */
  onReceived(packetId: number, isRefused: boolean): boolean {
    const slot = this.window.slots.get(packetId);
    if (slot?.message?.qos !== 2) return false;
    if (slot.message.isReleased) return true;
    if (isRefused) this.#sender.settle(slot);
    else this.#sender.release(slot, slot.message);
    return true;
  }

  /** PUBCOMP. */
  onComplete(packetId: number): void {
    const slot = this.window.slots.get(packetId);
    if (slot?.message?.isReleased) this.#sender.settle(slot);
  }

  /** A packet id for a QoS 1 message from another source, until its PUBACK. Null without credit. */
  reserve(): number | null {
    return this.#sender.reserve();
  }

  /**
   * What a publish has to wait for, so that it follows the wills of the client's earlier
   * connections. Null if there are none. Rejects with LograftError TIMED_OUT.
   */
  earlierWills(): Promise<void> | null {
    if (!this.#hasEarlierWill) return null;
    if (this.#earlierWills === null) {
      this.#earlierWills = this.#owner.waitForEarlierWills(this.#link.ref);
      // The callers handle a rejection.
      this.boundary.watch(
        Promise.allSettled([this.#earlierWills]).then(([{ status }]) => {
          this.#hasEarlierWill = status === 'rejected';
        }),
      );
    }
    return this.#earlierWills;
  }

  /** What every publish of this client adds to its headers. */
  headers(qos: Qos, isRetained: boolean): RecordHeader[] {
    return sessionHeaders(qos, isRetained, this.#hasNoLocal ? this.clientId : null);
  }

  /** PUBLISH with QoS 2. The result is the id for `service.atomic`, the same for a repeat. */
  async receive(packetId: number): Promise<string> {
    const id = this.window.inbound(packetId) ?? this.#idPrefix + ++this.#lastSerial;
    this.window.setInbound(packetId, id);
    await this.#saved();
    return id;
  }

  /** PUBREL. Once it resolves, the packet id is new again. False if it was unknown. */
  async release(packetId: number): Promise<boolean> {
    const id = this.window.inbound(packetId);
    if (id !== undefined) this.window.setInbound(packetId, null);
    await this.#saved();
    // An earlier connection may still be committing its id, so that is left to be evicted.
    if (id?.startsWith(this.#idPrefix)) this.#forget(id);
    return id !== undefined;
  }

  /** Resolves once the progress and the disconnect are stored, or that has taken too long. */
  close({ hasWill, expiryMs }: CloseOptions): Promise<void> {
    if (!this.#link.isPersistent && !this.#link.isClosed) {
      for (const id of this.window.inboundIds()) this.#forget(id);
    }
    this.#onClosing();
    this.#sender.close();
    return this.#link.close({ hasWill, expiryMs: expiryMs && clampInterval(expiryMs) });
  }

  /** For its parts, as are the methods below. */
  end(reason: EndReason): void {
    if (this.#link.isClosed) return;
    this.#endReason = reason;
    this.#service.boundary.watch(this.close({ hasWill: true }));
    if (this.#isStarted) this.boundary.run(() => this.listener.onEnded(reason));
  }

  save(then: () => void): void {
    this.#link.save((error) => {
      if (error === null) this.boundary.run(then);
    });
  }

  saveLazily(): void {
    this.#link.saveLazily();
  }

  takeProgress(): Progress {
    return this.window.takeProgress(this.position);
  }

  #saved(): Promise<void> {
    return new Promise((resolve, reject) => {
      this.#link.save((error) => (error === null ? resolve() : reject(error)));
    });
  }

  #forget(id: string): void {
    this.#service.boundary.watch(
      this.#service.atomic.release(id).catch((error) => {
        // An outcome that stays is evicted in the end.
        if (!(error instanceof LograftError)) throw error;
      }),
    );
  }

  #addSubscriptions(subscriptions: readonly StoredSubscription[], end: LogEnd): void {
    for (const subscription of subscriptions) {
      this.stored.set(subscription.pattern, subscription);
      this.#hasNoLocal ||= subscription.isNoLocal;
    }
    this.#sender.subscriber.subscribeFrom(startsOf(subscriptions), end);
  }

  #inOrder<T>(change: () => Promise<T>): Promise<T> {
    const result = (this.#changing ?? Promise.resolve()).then(change).catch((error) => {
      if (!(error instanceof LograftError)) throw error;
      this.end('unavailable');
      throw new LograftError('CLOSED', `the MQTT session has ended: ${error.message}`);
    });
    const changing = Promise.allSettled([result]).then(() => {
      if (this.#changing === changing) this.#changing = null;
    });
    this.#changing = changing;
    return result;
  }
}
