/**
 * Sends a session's messages within its window: first what an earlier connection left in flight,
 * then the retained messages of new subscriptions, and then the log.
 *
 * A QoS 2 message is stored with its packet id before PUBLISH, and as released before PUBREL. So no
 * failover sends it under a second id, or again after the client has forgotten the first. Later
 * messages wait behind it. QoS 1 is stored lazily, and a failover may repeat it.
 */
import { LograftError } from '../../base/errors.js';
import type { Offset } from '../../base/units.js';
import { matchesPattern } from '../../delivery/filter/topic-patterns.js';
import type { InFlight, Qos, StoredSubscription } from '../../delivery/mqtt/session-calls.js';
import type { ErrorBoundary } from '../../observability/error-boundary.js';
import { AccessDenied } from '../access/access.js';
import type { PubSub } from '../pubsub/pubsub.js';
import type { RetainedPage, TopicListener, TopicMessage } from '../pubsub/pubsub-types.js';
import type { LogEnd } from '../pubsub/shared-log.js';
import type { TopicSubscriber } from '../pubsub/topic-subscriber.js';
import type { PacketWindow, Slot } from './packet-window.js';
import { hasRetainFlag, isFrom, qosOf } from './session-headers.js';
import type { EndReason, OutgoingPublish, SessionListener } from './session-types.js';

const OUTBOX_BYTES_MAX = 1 << 20;
const OUTBOX_OVERHEAD_BYTES = 256;
const NO_IDENTIFIERS: readonly number[] = [];

export type SenderSession = {
  readonly clientId: string;
  readonly boundary: ErrorBoundary;
  readonly pubsub: Pick<PubSub, 'subscriber' | 'retained' | 'messageAt' | 'end'>;
  readonly listener: SessionListener;
  readonly window: PacketWindow;
  readonly stored: ReadonlyMap<string, StoredSubscription>;
  /** When the client connected. */
  readonly logEnd: LogEnd;
  /** Calls `then` once the state is stored, unless the session ends first. */
  save(then: () => void): void;
  saveLazily(): void;
  end(reason: EndReason): void;
};

type Match = Pick<OutgoingPublish, 'qos' | 'isRetained' | 'identifiers'>;
type Held = { readonly publish: OutgoingPublish; readonly slot: Slot | null; isReady: boolean };

export class SessionSender implements TopicListener {
  readonly subscriber: TopicSubscriber;
  readonly #session: SenderSession;
  readonly #outbox: Held[] = [];
  #outboxBytes = 0;
  /** The patterns whose retained messages are due. Null unless it or the window is being sent. */
  #backlog: Set<string> | null = null;
  #onCredit: (() => void) | null = null;
  #state: 'new' | 'started' | 'closed' = 'new';
  #isPaused = false;

  constructor(session: SenderSession, position: Offset) {
    this.#session = session;
    this.subscriber = session.pubsub.subscriber(this, position);
  }

  get #canSend(): boolean {
    if (this.#state !== 'started' || this.#isPaused) return false;
    return this.#session.window.hasCredit && this.#outboxBytes < OUTBOX_BYTES_MAX;
  }

  start(): void {
    if (this.#state !== 'new') return;
    this.#state = 'started';
    if (this.#session.window.slots.size > 0) this.#startBacklog();
    this.#update();
  }

  setPaused(isPaused: boolean): void {
    this.#isPaused = isPaused;
    this.#update();
  }

  sendRetained(pattern: string): void {
    this.#startBacklog().add(pattern);
    this.#update();
  }

  close(): void {
    this.#state = 'closed';
    this.subscriber.close();
    this.#outbox.length = 0;
    this.#onCredit?.();
  }

  reserve(): number | null {
    const { window } = this.#session;
    if (!window.hasCredit) return null;
    const { packetId } = window.open();
    this.#update();
    return packetId;
  }

  settle(slot: Slot): void {
    this.#session.window.settle(slot);
    this.#session.saveLazily();
    this.#update();
  }

  release(slot: Slot, message: InFlight): void {
    const session = this.#session;
    slot.message = { ...message, isReleased: true };
    session.window.markSent(slot);
    this.#update();
    session.save(() => session.listener.sendRelease(slot.packetId));
  }

  onMessage(message: TopicMessage): void {
    const match = this.#match(message);
    if (match === null || (match.qos === 0 && message.offset < this.#session.logEnd.offset)) return;
    this.#send(message, match);
  }

  onClosed(): void {
    this.#session.end('unavailable');
  }

  /** Overlapping subscriptions get one copy, with the highest QoS (MQTT 5, 3.3.4). */
  #match({ name, offset, headers }: TopicMessage): Match | null {
    const { stored, clientId } = this.#session;
    let qos = -1;
    let isRetained = false;
    let found: number[] | undefined;
    for (const subscription of stored.values()) {
      const { pattern, startOffset, identifier } = subscription;
      if (startOffset === null || (offset >= 0 && offset < startOffset)) continue;
      if (!matchesPattern(pattern, name)) continue;
      if (subscription.isNoLocal && isFrom(headers, clientId)) continue;
      qos = Math.max(qos, subscription.qos);
      isRetained ||= subscription.isRetainAsPublished && hasRetainFlag(headers);
      if (identifier === null) continue;
      found ??= [];
      found.push(identifier);
    }
    const identifiers = found ?? NO_IDENTIFIERS;
    return qos < 0 ? null : { qos: Math.min(qos, qosOf(headers)) as Qos, isRetained, identifiers };
  }

  #send(message: TopicMessage, { qos, isRetained, identifiers }: Match): void {
    const session = this.#session;
    const slot = qos === 0 ? null : session.window.open();
    const packetId = slot?.packetId ?? 0;
    if (slot !== null && qos !== 0) {
      const { offset, name } = message;
      const inFlight = { packetId, qos, offset, isReleased: false };
      slot.message = offset < 0 ? { ...inFlight, retainedName: name } : inFlight;
      session.saveLazily();
    }
    const publish = { message, qos, packetId, isDuplicate: false, isRetained, identifiers };
    if (qos === 2 || this.#outbox.length > 0) this.#hold({ publish, slot, isReady: qos !== 2 });
    else this.#write(publish, slot);
    this.#update();
  }

  #hold(held: Held): void {
    this.#outbox.push(held);
    this.#outboxBytes += held.publish.message.sizeBytes + OUTBOX_OVERHEAD_BYTES;
    if (held.isReady) return;
    this.#session.save(() => {
      held.isReady = true;
      while (this.#outbox[0]?.isReady) {
        const { publish, slot } = this.#outbox.shift() as Held;
        this.#outboxBytes -= publish.message.sizeBytes + OUTBOX_OVERHEAD_BYTES;
        this.#write(publish, slot);
      }
      this.#update();
    });
  }

  #write(publish: OutgoingPublish, slot: Slot | null): void {
    const { listener, boundary } = this.#session;
    let isSent = false;
    try {
      isSent = listener.sendPublish(publish);
    } catch (error) {
      // MQTT has no delivery limit. A repeated or retained message would end every new connection.
      if (!publish.isDuplicate && publish.message.offset >= 0) throw error;
      boundary.report('consumer', error);
    }
    if (!isSent && slot !== null) this.settle(slot);
  }

  #update(): void {
    const canSend = this.#canSend;
    if (canSend && this.#backlog === null) this.subscriber.resume();
    else this.subscriber.pause();
    if (canSend) this.#onCredit?.();
  }

  #startBacklog(): Set<string> {
    if (this.#backlog !== null) return this.#backlog;
    const patterns = new Set<string>();
    this.#backlog = patterns;
    this.#session.boundary.watch(
      this.#sendBacklog(patterns).catch((error) => {
        if (!(error instanceof LograftError)) throw error;
        this.#session.end('unavailable');
      }),
    );
    return patterns;
  }

  async #sendBacklog(patterns: Set<string>): Promise<void> {
    const unsent = [...this.#session.window.slots.values()].filter(({ isSent }) => !isSent);
    // The caller adds its pattern first.
    await Promise.resolve();
    for (const slot of unsent) await this.#resend(slot);
    for (const pattern of patterns) {
      patterns.delete(pattern);
      await this.#sendPages(pattern);
    }
    this.#backlog = null;
    this.#update();
  }

  async #resend(slot: Slot): Promise<void> {
    const { window, listener } = this.#session;
    const inFlight = slot.message as InFlight;
    const isSkipped = inFlight.isReleased || this.#state === 'closed';
    const message = isSkipped ? null : await this.#load(inFlight);
    while (this.#isBlocked) await this.#awaitCredit();
    if (this.#state === 'closed' || slot.isSent || !window.isOpen(slot)) return;
    window.markSent(slot);
    const { packetId, qos, offset } = inFlight;
    if (inFlight.isReleased) return listener.sendRelease(packetId);
    // The client may hold the id of a QoS 2 message that is gone, until it gets PUBREL.
    if (message === null) return qos === 2 ? this.release(slot, inFlight) : this.settle(slot);
    const match = this.#match(message);
    const isRetained = offset < 0 || (match?.isRetained ?? false);
    const identifiers = match?.identifiers ?? NO_IDENTIFIERS;
    this.#write({ message, qos, packetId, isDuplicate: true, isRetained, identifiers }, slot);
  }

  async #load({ offset, retainedName }: InFlight): Promise<TopicMessage | null> {
    const { pubsub, logEnd } = this.#session;
    if (retainedName === undefined) {
      // The earlier connection may have sent it during the takeover.
      const end = offset < logEnd.offset ? logEnd : await pubsub.end();
      return offset < end.offset ? pubsub.messageAt(logEnd.topicId, offset) : null;
    }
    for (let from: string | null = ''; from !== null; ) {
      const { messages, next } = await this.#readPage(retainedName, from);
      if (messages[0] !== undefined) return messages[0];
      from = next;
    }
    return null;
  }

  async #sendPages(pattern: string): Promise<void> {
    const { stored, clientId } = this.#session;
    for (let from: string | null = ''; from !== null && this.#state !== 'closed'; ) {
      const { messages, next } = await this.#readPage(pattern, from);
      for (const message of messages) {
        while (this.#isBlocked) await this.#awaitCredit();
        const subscription = stored.get(pattern);
        if (subscription === undefined || !this.#canSend) return;
        const { identifier, isNoLocal } = subscription;
        if (isNoLocal && isFrom(message.headers, clientId)) continue;
        const qos = Math.min(subscription.qos, qosOf(message.headers)) as Qos;
        const identifiers = identifier === null ? NO_IDENTIFIERS : [identifier];
        this.#send(message, { qos, isRetained: true, identifiers });
      }
      from = next;
    }
  }

  /** After a revocation there is nothing to send. */
  #readPage(pattern: string, from: string): Promise<RetainedPage> {
    return this.#session.pubsub.retained(pattern, from).catch((error) => {
      if (error instanceof AccessDenied) return { messages: [], next: null };
      throw error;
    });
  }

  get #isBlocked(): boolean {
    return this.#state !== 'closed' && !this.#canSend;
  }

  async #awaitCredit(): Promise<void> {
    await new Promise<void>((resolve) => {
      this.#onCredit = resolve;
    });
    this.#onCredit = null;
  }
}
