/** One session's view of one subscription: its permissions, quota and current metadata. */
import { LograftError } from '../../base/errors.js';
import { isPinned } from '../../base/pinned-id.js';
import type { TopicId } from '../../base/units.js';
import { formatAddress } from '../../config/addresses.js';
import type { TopicImage } from '../../control/image/image.js';
import { subscriptionById } from '../../control/image/subscriptions.js';
import type { OwnerProcess, SubscriptionPartition } from '../../delivery/dispatcher-calls.js';
import type { Subscription } from '../../delivery/subscription.js';
import type { TraceConsumer } from '../../base/trace-types.js';
import type { ErrorBoundary } from '../../observability/error-boundary.js';
import { type Access, AccessDenied } from '../access/access.js';
import { requireSubscription } from '../access/subscription-rules.js';
import type { Backend } from '../backend.js';
import type { SessionQuota } from '../quota/session-quota.js';
import type { Session } from '../session.js';
import type { DeliveryFailure } from './delivery-types.js';
import { ownProcess } from './own-process.js';
import { deliveryOf, dispatcherError, type ThreadDelivery } from './thread-delivery.js';

const NAME_CHARS_MAX = 128;

export type SessionService = {
  readonly session: Session;
  readonly boundary: ErrorBoundary;
  readonly access: Access;
  readonly quota: SessionQuota;
  sent(topicId: TopicId, bytes: number, records: number): void;
};

export class Subscriber {
  readonly backend: Backend;
  readonly boundary: ErrorBoundary;
  readonly thread: ThreadDelivery;
  readonly subscription: Subscription;
  readonly quota: SessionQuota;
  /** Sent with every lease request, because tracing may be enabled while one waits. */
  readonly consumer: TraceConsumer;
  readonly #service: SessionService;

  constructor(
    backend: Backend,
    service: SessionService,
    subscription: Subscription,
    name?: string,
  ) {
    const { listener, principal, peer, connection } = service.session;
    this.consumer = {
      protocol: listener.protocol,
      principal: principal?.slice(0, NAME_CHARS_MAX) ?? '',
      address: formatAddress(peer.host, peer.port),
      name: (name ?? connection.clientName).slice(0, NAME_CHARS_MAX) || null,
    };
    this.backend = backend;
    this.boundary = service.boundary;
    this.thread = deliveryOf(backend);
    this.subscription = subscription;
    this.quota = service.quota;
    this.#service = service;
  }

  target(partition: number): SubscriptionPartition {
    const { topicId, id } = this.subscription;
    return { topicId, partition, subscriptionId: id };
  }

  partitionCount(): number {
    if (isPinned(this.subscription.topicId)) return 1;
    return this.#topic()?.partitions.length ?? 0;
  }

  isDeleted(): boolean {
    return subscriptionById(this.backend.image(), this.subscription.id) === undefined;
  }

  /** This process as an owner of leases. Null while it is fenced. */
  process(): OwnerProcess | null {
    return ownProcess(this.backend);
  }

  /** @throws AccessDenied, or LograftError TIMED_OUT while the ACLs load, or NOT_FOUND */
  requireAccess(): void {
    if (this.#service.access.isUnrestricted) return;
    const topic = this.#topic();
    const { topicId, name } = this.subscription;
    if (topic === undefined && !isPinned(topicId)) throw dispatcherError('UNKNOWN_SUBSCRIPTION');
    const ref = { topic: topic?.name ?? name, name };
    requireSubscription(this.#service.access, 'READ', topic, ref);
  }

  /** The outcome of {@link requireAccess} as a value. */
  failure(): DeliveryFailure | null {
    const error = this.accessError();
    if (error === null) return null;
    if (error instanceof AccessDenied) return 'NOT_AUTHORIZED';
    return error.code === 'NOT_FOUND' ? 'UNKNOWN_SUBSCRIPTION' : 'UNAVAILABLE';
  }

  accessError(): LograftError | null {
    try {
      this.requireAccess();
      return null;
    } catch (error) {
      if (error instanceof LograftError) return error;
      throw error;
    }
  }

  /** Calls `listener` soon after the session has lost its permission, until cancelled. */
  onRevoked(listener: () => void): () => void {
    const { access } = this.#service;
    if (access.isUnrestricted) return () => {};
    return access.watch(() => {
      if (this.failure() !== null) listener();
    });
  }

  sent(bytes: number, records: number): void {
    this.#service.sent(this.subscription.topicId, bytes, records);
  }

  #topic(): TopicImage | undefined {
    return this.backend.image().topicsById.get(this.subscription.topicId);
  }
}
