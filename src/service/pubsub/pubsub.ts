/**
 * Publish-subscribe topics for one session: `service.pubsub`. They share one log, in which a
 * record's key is its topic name. Shard thread.
 *
 * Errors are AccessDenied, or LograftError INVALID_REQUEST, STORAGE_FULL (a limit) or TIMED_OUT,
 * after which a write may still take effect.
 */
import { LograftError } from '../../base/errors.js';
import type { Offset, TopicId, WallMs } from '../../base/units.js';
import type { TopicImage } from '../../control/image/image.js';
import type { ControlOp, ControlResult } from '../../control/operations.js';
import { decodeBody } from '../../delivery/half/half-records.js';
import type { FoundPage } from '../../delivery/retained/retained-calls.js';
import { authorizeControl } from '../access/control-rules.js';
import type { Permission } from '../access/subscription-rules.js';
import { AuthorizedSend } from '../atomic/authorized-send.js';
import type { Backend } from '../backend.js';
import { DeliveryService } from '../delivery/delivery-service.js';
import type { SessionService } from '../delivery/subscriber.js';
import { deliveryOf } from '../delivery/thread-delivery.js';
import { Queues } from '../queues/queues.js';
import type { QueueSession } from '../queues/session-ports.js';
import { LogAccess, mayRead, requirePattern, resourceOf } from './name-rules.js';
import type {
  Publication,
  PublishDone,
  RetainedPage,
  TopicListener,
  TopicMessage,
} from './pubsub-types.js';
import type { LogEnd } from './shared-log.js';
import { pubsubOf, type ThreadPubsub } from './thread-pubsub.js';
import { topicMessage } from './topic-message.js';
import { checkPublication, TopicPublisher } from './topic-publisher.js';
import { TopicSubscriber } from './topic-subscriber.js';

export class PubSub {
  readonly #backend: Backend;
  readonly #service: SessionService;
  #ownPublisher: TopicPublisher | null = null;

  constructor(backend: Backend, service: SessionService) {
    this.#backend = backend;
    this.#service = service;
  }

  get #thread(): ThreadPubsub {
    return pubsubOf(this.#backend);
  }

  get #publisher(): TopicPublisher {
    this.#ownPublisher ??= new TopicPublisher(this.#thread, this.#service);
    return this.#ownPublisher;
  }

  /** The topic that is the log, or will be. */
  get logName(): string {
    return this.#thread.log.name;
  }

  /** Throws if a topic of the log's name is unsuitable. */
  get isOpen(): boolean {
    return this.#thread.log.find() !== null;
  }

  /** Creates a missing log. That is the broker's own request, and needs no permission. */
  open(): Promise<TopicImage> {
    return this.#thread.log.open();
  }

  /** Above every message that was confirmed before the call. */
  end(): Promise<LogEnd> {
    return this.#thread.log.end();
  }

  mayRead(name: string): boolean {
    return mayRead(this.#service.access, name);
  }

  requireWrite(name: string): void {
    checkPublication(this.#service.access, { name, value: null, headers: [] });
  }

  /**
   * Appends in call order, and at most once. `done` runs after the call has returned, once a quorum
   * has the message.
   */
  publish(publication: Publication, done: PublishDone): void {
    this.#publisher.publish(publication, done);
  }

  /** For `service.atomic`, which can also delay it. The log must be open. It retains nothing. */
  authorizedSend(publication: Publication, dueAtMs?: WallMs): AuthorizedSend {
    checkPublication(this.#service.access, publication);
    const topic = this.#thread.log.find();
    if (topic === null) throw new LograftError('TIMED_OUT', 'the shared log does not exist yet');
    const { name, value, headers } = publication;
    return new AuthorizedSend(
      { topicId: topic.topicId, partition: 0 },
      { record: { key: Buffer.from(name), value, headers }, dueAtMs },
      () => this.#service.access.require('WRITE', 'TOPIC', resourceOf(name)),
    );
  }

  /** Replaces the retained message without publishing it. */
  async retain(publication: Publication): Promise<void> {
    checkPublication(this.#service.access, publication);
    return this.#publisher.retain(publication);
  }

  /** The matching retained messages that the session may read, in the order of their names. */
  async retained(pattern: string, from = ''): Promise<RetainedPage> {
    requirePattern(this.#service.access, pattern);
    const page = (await this.#thread.callRetained({ kind: 'find', pattern, from })) as FoundPage;
    const messages = page.bodies
      .map((body) => topicMessage({ ...decodeBody(body), offset: -1 }, body.length))
      .filter(({ name }) => this.mayRead(name));
    for (const { sizeBytes } of messages) this.#service.quota.charge('fetch', sizeBytes);
    return { messages, next: page.next };
  }

  /** It gets no record below `from`, whatever the start offsets of its patterns. */
  subscriber(listener: TopicListener, from: Offset = 0): TopicSubscriber {
    return new TopicSubscriber(this.#thread, this.#service, listener, from);
  }

  /** Null if it was deleted, or the session may not read it. */
  async messageAt(topicId: TopicId, baseOffset: Offset): Promise<TopicMessage | null> {
    const { bodies } = deliveryOf(this.#backend);
    const [record] = await bodies.read({ topicId, partition: 0 }, [{ baseOffset, count: 1 }]);
    const message = record ? topicMessage(record, record.value?.length ?? 0) : null;
    if (message === null || !this.mayRead(message.name)) return null;
    this.#service.sent(topicId, message.sizeBytes, 1);
    return message;
  }

  /**
   * For subscriptions on the log that filter by these patterns. READ on the patterns stands in
   * for READ on the log, and the caller vouches for `grants`. An ACL may deny a name within a
   * pattern, so the caller must also test each message with {@link mayRead}.
   */
  onLog(
    patterns: readonly string[],
    grants: readonly Permission[] = [],
  ): { readonly queues: Queues; readonly delivery: DeliveryService } {
    const backend = this.#backend;
    const service = this.#service;
    const { session, quota, boundary } = service;
    const { nodeId, clock, configs } = backend;
    const access = new LogAccess(backend.authorizer, session, this.logName, patterns, grants);
    const scoped: QueueSession = {
      ...{ session, boundary, quota, access, nodeId, clock, configs },
      image: () => backend.image(),
      isCurrent: () => backend.isCurrent(),
      leaders: () => backend.leaders(),
      sent: (topicId, bytes, records) => service.sent(topicId, bytes, records),
      control: <K extends ControlOp['kind']>(
        operation: Extract<ControlOp, { kind: K }>,
        timeoutMs: number,
      ) =>
        authorizeControl<K>({
          access,
          image: backend.image(),
          operation,
          send: (allowed) => backend.control(allowed, timeoutMs) as Promise<ControlResult<K>>,
        }),
    };
    const queues = new Queues(scoped, backend, null);
    return { queues, delivery: new DeliveryService(backend, scoped) };
  }
}
