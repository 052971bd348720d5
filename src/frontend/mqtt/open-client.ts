/** A client from CONNACK until its connection ends: its packets, and its session's events. */
import { patternError } from '../../delivery/filter/topic-patterns.js';
import type { DestinationClient } from '../../service/destinations/destination-client.js';
import type { MqttSession } from '../../service/mqtt/mqtt-session.js';
import type {
  CloseOptions,
  ConnectOptions,
  EndReason,
  NewSubscription,
  OutgoingPublish,
  SessionListener,
  SubscribeResult,
} from '../../service/mqtt/session-types.js';
import type { TopicMessage } from '../../service/pubsub/pubsub-types.js';
import type { ShardService } from '../../service/service.js';
import type { Client, Connection } from './client.js';
import type { Content } from './codec/encode-publish.js';
import type { Ack, Publish, Subscribe, Unsubscribe, Version } from './codec/packets.js';
import { FAILURE_CODE_MIN, MqttError, protocolError, type Reason } from './codec/reasons.js';
import { errorOf, isRefusal } from './errors.js';
import { PREFETCH_MAX } from './limits.js';
import { Publisher } from './publisher.js';
import { contentOf, secondsUntil } from './record-mapping.js';
import { SharedSubscriptions } from './shared-subscriptions.js';
import { isShared } from './topic-names.js';

const UNKNOWN_ID = new MqttError('PACKET_IDENTIFIER_NOT_FOUND', 'no such message is in flight');
const ENDINGS: Record<EndReason, readonly [Reason, string]> = {
  'taken-over': ['SESSION_TAKEN_OVER', 'another connection has this client id'],
  lost: ['SERVER_UNAVAILABLE', 'the cluster has ended this connection'],
  unavailable: ['SERVER_UNAVAILABLE', 'the session cannot be stored'],
  full: ['QUOTA_EXCEEDED', 'the session exceeds a limit'],
};

/** The subscribers of a thread get a message one after the other, and share its encoding. */
const lastEncoded = new Map<Version, { message: TopicMessage; content: Content }>();

export class OpenClient implements Client, SessionListener {
  readonly connection: Connection;
  readonly service: ShardService;
  /** Set by {@link connect}. */
  session!: MqttSession;
  readonly #isBridge: boolean;
  #prefetch = PREFETCH_MAX;
  #expiryMs = 0;
  /** These three are created on first use, which keeps an idle connection small. */
  #publisher: Publisher | null = null;
  #shared: SharedSubscriptions | null = null;
  #destinations: DestinationClient | null = null;
  #isDelivering = true;
  #isClosed = false;

  constructor(connection: Connection, service: ShardService, isBridge: boolean) {
    this.connection = connection;
    this.service = service;
    this.#isBridge = isBridge;
  }

  get destinations(): DestinationClient {
    // Nothing would close it.
    if (this.#isClosed) throw errorOf('CLOSED', 'the connection is closed');
    this.#destinations ??= this.service.destinations.connect({
      onEvicted: (error) => this.connection.fail(error),
    });
    return this.#destinations;
  }

  /** Whether the session outlives its connection. */
  get isPersistent(): boolean {
    return this.#expiryMs > 0;
  }

  /** No more packets may be handled for now. */
  get isFull(): boolean {
    return this.#publisher?.isFull === true;
  }

  /** Nothing is delivered until {@link start}. */
  async connect(options: ConnectOptions): Promise<void> {
    this.#prefetch = Math.min(options.receiveMax, PREFETCH_MAX);
    this.#expiryMs = options.expiryMs;
    this.session = await this.service.mqttSessions.connect(options, this);
    try {
      for (const stored of [...this.session.subscriptions]) {
        if (!stored.isExternal || (await this.#share(stored)) === null) continue;
        await this.session.unsubscribe([stored.pattern]);
      }
    } catch (error) {
      await this.close({ hasWill: false });
      throw error;
    }
  }

  start(): void {
    this.session.start();
    this.#shared?.start();
  }

  publish(packet: Publish, packetBytes: number): void {
    this.#publisher ??= new Publisher(this);
    this.#publisher.publish(packet, packetBytes);
  }

  acknowledge({ type, packetId, code }: Ack): void {
    const { session } = this;
    if (type === 'PUBACK') {
      this.#shared?.onAck(packetId);
      session.onAck(packetId);
    } else if (type === 'PUBREC') {
      const isRefused = code >= FAILURE_CODE_MIN;
      if (!session.onReceived(packetId, isRefused) && !isRefused) {
        this.connection.output.refuse('PUBREL', packetId, UNKNOWN_ID);
      }
    } else if (type === 'PUBCOMP') {
      session.onComplete(packetId);
    } else {
      this.#publisher ??= new Publisher(this);
      this.#publisher.release(packetId);
    }
    this.#shared?.send();
  }

  /** Later packets must wait for it, and it waits for the earlier ones. */
  async subscribe({ packetId, subscriptionId, requests }: Subscribe): Promise<void> {
    if (requests.some(({ filter, isNoLocal }) => isNoLocal && isShared(filter))) {
      throw protocolError('a shared subscription may not set No Local');
    }
    await this.whenIdle();
    const results: (number | MqttError)[] = [];
    const valid = new Map<number, NewSubscription>();
    for (const { filter: pattern, ...request } of requests) {
      const isExternal = isShared(pattern);
      const subscription: NewSubscription = {
        pattern,
        qos: isExternal && request.qos === 2 ? 1 : request.qos,
        isNoLocal: request.isNoLocal || this.#isBridge,
        isRetainAsPublished: request.isRetainAsPublished || this.#isBridge,
        retainHandling: request.retainHandling,
        identifier: subscriptionId || undefined,
        isExternal,
      };
      const refusal = isExternal ? await this.#share(subscription) : null;
      if (refusal === null) valid.set(results.length, subscription);
      results.push(refusal ?? subscription.qos);
    }
    const stored = await this.session.subscribe([...valid.values()]);
    for (const [i, [index, { pattern }]] of [...valid].entries()) {
      const result = stored[i] as SubscribeResult;
      if (result === 'granted') continue;
      results[index] = this.connection.report(refusalOf(result, pattern));
      this.service.boundary.watch(this.#shared?.remove(pattern));
    }
    this.connection.output.subscribed(packetId, results);
    this.#shared?.start();
  }

  async unsubscribe({ packetId, filters }: Unsubscribe): Promise<void> {
    await this.whenIdle();
    await Promise.all(filters.map((filter) => this.#shared?.remove(filter)));
    this.connection.output.unsubscribed(packetId, await this.session.unsubscribe(filters));
  }

  onDrained(): void {
    if (!this.#isDelivering) return;
    this.session.resume();
    this.#shared?.send();
  }

  stopDeliveries(): void {
    this.#isDelivering = false;
    this.session.pause();
    this.#shared?.stop();
  }

  /** Resolves once the client's messages so far have their acknowledgements. */
  async whenIdle(): Promise<void> {
    await this.#publisher?.whenIdle();
  }

  /** Never rejects. */
  async close(options: CloseOptions): Promise<void> {
    // A will follows the client's messages. Without one, a quick reconnect must not trigger it.
    if (options.hasWill || this.#publisher?.isCommitting) await this.whenIdle();
    const closed = this.session.close(options);
    await this.whenIdle();
    await this.#shared?.close((options.expiryMs ?? this.#expiryMs) === 0);
    this.#isClosed = true;
    await this.#destinations?.close();
    await closed;
  }

  sendPublish(publish: OutgoingPublish): boolean {
    const { output } = this.connection;
    const { message } = publish;
    const { expiresAtMs } = message;
    const isSent = output.publish(sharedContent(message, output.version), {
      qos: publish.qos,
      packetId: publish.packetId,
      isRetain: publish.isRetained,
      isDuplicate: publish.isDuplicate,
      subscriptionIds: publish.identifiers,
      expirySeconds:
        expiresAtMs === Infinity ? null : secondsUntil(expiresAtMs, this.service.clock.wallMs()),
    });
    if (output.isCongested) this.session.pause();
    return isSent;
  }

  sendRelease(packetId: number): void {
    this.connection.output.ack('PUBREL', packetId);
  }

  onEnded(reason: EndReason): void {
    this.#publisher?.stop();
    this.connection.fail(new MqttError(...ENDINGS[reason]));
  }

  /** Resolves with the refusal, if any. */
  async #share(subscription: NewSubscription): Promise<MqttError | null> {
    this.#shared ??= new SharedSubscriptions(this, this.#prefetch);
    if (!this.#isDelivering) this.#shared.stop();
    try {
      await this.#shared.add(subscription);
      return null;
    } catch (error) {
      if (!isRefusal(error)) throw error;
      const { reason, message } = this.connection.report(error);
      return new MqttError(
        reason === 'TOPIC_NAME_INVALID' ? 'TOPIC_FILTER_INVALID' : reason,
        message,
      );
    }
  }
}

function sharedContent(message: TopicMessage, version: Version): Content {
  const last = lastEncoded.get(version);
  if (last?.message === message) return last.content;
  const content = contentOf(message.name, message, version);
  lastEncoded.set(version, { message, content });
  return content;
}

function refusalOf(result: Exclude<SubscribeResult, 'granted'>, pattern: string): MqttError {
  if (result === 'full') return new MqttError('QUOTA_EXCEEDED', 'too many subscriptions');
  if (result === 'invalid') {
    return new MqttError('TOPIC_FILTER_INVALID', patternError(pattern) ?? 'invalid topic filter');
  }
  const needed = `this needs READ permission on topic pubsub/${pattern}`;
  return new MqttError('NOT_AUTHORIZED', `not authorized: ${needed}`);
}
