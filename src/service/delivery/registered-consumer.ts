/**
 * A push consumer with a place in the consumer registry. Of single active consumers only the first
 * in the registry gets messages. It gives way to a higher rank once it has settled its own.
 */
import { attachedConsumers } from '../../control/image/consumers.js';
import type { ConsumerRole } from '../../control/image/subscription-image.js';
import type { Attachment, Registration } from './consumer-registry.js';
import { PushConsumer, type PushOptions } from './push-consumer.js';
import type { Subscriber } from './subscriber.js';

export class RegisteredConsumer {
  readonly settle: PushConsumer['settle'];
  readonly leasesOf: PushConsumer['leasesOf'];
  readonly #subscriber: Subscriber;
  readonly #role: ConsumerRole | undefined;
  readonly #push: PushConsumer;
  readonly #update: () => void;
  readonly #onClosing: () => void;
  #attachment: Attachment;
  #prefetch = 0;
  #appliedPrefetch = 0;

  /** Delivers nothing before {@link setPrefetch}. */
  constructor(subscriber: Subscriber, options: Omit<PushOptions, 'prefetch'>, role?: ConsumerRole) {
    const { thread, subscription, boundary } = subscriber;
    this.#subscriber = subscriber;
    this.#role = role;
    this.#push = new PushConsumer(subscriber, { ...options, prefetch: 0 });
    this.settle = this.#push.settle.bind(this.#push);
    this.leasesOf = this.#push.leasesOf.bind(this.#push);
    this.#attachment = thread.consumers.attach(subscription, role);
    this.#update = boundary.guard(() => this.#applyStanding());
    this.#onClosing = boundary.hold(() => boundary.watch(this.close()));
    if (role?.rank !== undefined) thread.ticker.add(this.#update);
  }

  get registered(): Promise<Registration> {
    return this.#attachment.registered;
  }

  setPrefetch(prefetch: number): void {
    this.#prefetch = prefetch;
    this.#update();
  }

  /** See {@link PushConsumer.catchUp}. */
  catchUp(): Promise<void> {
    return new Promise((done) => this.#push.catchUp(done));
  }

  pause(): void {
    this.#push.pause();
  }

  resume(): void {
    this.#push.resume();
  }

  /** Stops deliveries and leaves the registry. Delivered messages stay leased. */
  async cancel(): Promise<void> {
    this.#subscriber.thread.ticker.delete(this.#update);
    await new Promise<void>((done) => this.#push.stop(done));
    await this.#attachment.detach();
  }

  /** Releases its messages first, so that the next active consumer gets them in order. */
  async close(): Promise<void> {
    this.#onClosing();
    this.#subscriber.thread.ticker.delete(this.#update);
    await new Promise<void>((done) => this.#push.close(done));
    await this.#attachment.detach();
  }

  #applyStanding(): void {
    const standing = this.#standing();
    const prefetch = standing === 'active' ? this.#prefetch : 0;
    if (prefetch !== this.#appliedPrefetch) this.#push.setPrefetch(prefetch);
    this.#appliedPrefetch = prefetch;
    if (standing !== 'outranked' || !this.#push.isIdle) return;
    const { thread, subscription } = this.#subscriber;
    this.#push.leaveGroups();
    const previous = this.#attachment;
    this.#attachment = thread.consumers.attach(subscription, this.#role);
    this.#subscriber.boundary.watch(previous.detach());
  }

  #standing(): 'active' | 'waiting' | 'outranked' {
    const rank = this.#role?.rank;
    if (rank === undefined) return 'active';
    const { backend, subscription } = this.#subscriber;
    const all = attachedConsumers(backend.image(), subscription.id);
    const [first, next] = all.filter((entry) => entry.rank !== undefined);
    if (first?.reporterId !== this.#attachment.reporterId) return 'waiting';
    return (next?.rank ?? rank) > rank ? 'outranked' : 'active';
  }
}
