/**
 * A non-durable topic consumer: a position in the shared log. It buffers nothing, so a slow one
 * only falls behind. Settling a message just returns its credit.
 */
import { LograftError } from '../../base/errors.js';
import type { TopicId } from '../../base/units.js';
import type { Disposition } from '../../delivery/dispatcher-calls.js';
import type { LogRecord } from '../../records/records.js';
import type { Backend } from '../backend.js';
import { Isolation } from '../delivery/isolation.js';
import { deliveryOf } from '../delivery/thread-delivery.js';
import type { PubSub } from '../pubsub/pubsub.js';
import type { TopicMessage } from '../pubsub/pubsub-types.js';
import type { TopicSubscriber } from '../pubsub/topic-subscriber.js';
import type { Destination } from './destination.js';
import { cutOff, DestinationError, selectorFailed } from './destination-error.js';
import type { Held, Sink, Source } from './source.js';

const CATCH_UP_CHECK_MS = 5;

export type TopicInterest = {
  readonly patterns: readonly string[];
  isWanted(record: LogRecord, isCancelled: () => boolean): boolean | Promise<boolean>;
  destinationOf(name: string): Destination;
  /** Returns the function that cancels the watch. */
  watchAccess(onRevoked: (error: DestinationError) => void): () => void;
};

export class TopicSource implements Source {
  readonly #backend: Backend;
  readonly #pubsub: PubSub;
  readonly #topicId: TopicId;
  readonly #sink: Sink;
  readonly #interest: TopicInterest;
  readonly #subscriber: TopicSubscriber;
  readonly #isolation: Isolation;
  readonly #stopWatching: () => void;
  #limit = 0;
  #unsettledCount = 0;
  #isPaused = false;
  #isClosed = false;
  /** The selector is taking several turns for a record. The subscriber is paused meanwhile. */
  #isSelecting = false;
  #onUpdate: (() => void) | null = null;
  readonly #isCancelled = (): boolean => this.#isClosed;

  static async open(
    backend: Backend,
    pubsub: PubSub,
    sink: Sink,
    interest: TopicInterest,
  ): Promise<TopicSource> {
    const { topicId } = await pubsub.open();
    const source = new TopicSource(backend, pubsub, topicId, sink, interest);
    await source.#subscriber.subscribe(interest.patterns).catch((error: unknown) => {
      sink.boundary.watch(source.close());
      throw error;
    });
    return source;
  }

  private constructor(
    backend: Backend,
    pubsub: PubSub,
    topicId: TopicId,
    sink: Sink,
    interest: TopicInterest,
  ) {
    this.#backend = backend;
    this.#pubsub = pubsub;
    this.#topicId = topicId;
    this.#sink = sink;
    this.#interest = interest;
    this.#subscriber = pubsub.subscriber({
      onMessage: (message) => this.#offer(message),
      onClosed: ({ message }) => sink.onClosed(new DestinationError('unavailable', message)),
    });
    this.#stopWatching = interest.watchAccess((error) => sink.onClosed(error));
    this.#isolation = new Isolation(backend);
    deliveryOf(backend).ticker.add(this.#checkNode);
  }

  setLimit(limit: number): void {
    this.#limit = limit;
    this.#update();
  }

  pause(): void {
    this.#isPaused = true;
    this.#update();
  }

  resume(): void {
    this.#isPaused = false;
    this.#update();
  }

  async catchUp(): Promise<void> {
    const backend = this.#backend;
    const end = await this.#pubsub.end().catch((error: unknown) => {
      if (error instanceof LograftError) return null;
      throw error;
    });
    const isBehind = () => this.#isSelecting || this.#subscriber.position < (end?.offset ?? 0);
    while (this.#hasCredit && isBehind()) {
      await new Promise<void>((resolve) => backend.clock.after(CATCH_UP_CHECK_MS, resolve));
    }
  }

  settle(_held: Held | null, _disposition: Disposition, done: () => void): void {
    this.#unsettledCount--;
    this.#update();
    done();
  }

  cancel(): Promise<void> {
    return this.close();
  }

  async close(): Promise<void> {
    this.#isClosed = true;
    this.#stopWatching();
    deliveryOf(this.#backend).ticker.delete(this.#checkNode);
    this.#subscriber.close();
    this.#update();
  }

  /** Otherwise the client would wait in silence on a node that gets no records. */
  readonly #checkNode = (): void => {
    const isLive = this.#backend.image().brokers.get(this.#backend.nodeId)?.isFenced === false;
    if (this.#isolation.hasLasted(isLive)) this.#sink.onClosed(cutOff());
  };

  get #hasCredit(): boolean {
    return !this.#isClosed && !this.#isPaused && this.#unsettledCount < this.#limit;
  }

  #update(): void {
    this.#onUpdate?.();
    this.#onUpdate = null;
    if (this.#hasCredit && !this.#isSelecting) this.#subscriber.resume();
    else if (!this.#isClosed) this.#subscriber.pause();
  }

  #offer(record: TopicMessage): void {
    let isWanted: boolean | Promise<boolean>;
    try {
      isWanted = this.#interest.isWanted(record, this.#isCancelled);
    } catch (error) {
      return this.#onSelectorError(error);
    }
    if (isWanted === true) this.#deliver(record);
    else if (isWanted !== false) this.#sink.boundary.watch(this.#awaitSelector(record, isWanted));
  }

  async #awaitSelector(record: TopicMessage, verdict: Promise<boolean>): Promise<void> {
    this.#isSelecting = true;
    this.#update();
    const isWanted = await verdict.catch((error) => this.#onSelectorError(error));
    // A pull that has timed out meanwhile must not get the record.
    while (isWanted && !this.#hasCredit && !this.#isClosed) {
      await new Promise<void>((resolve) => {
        this.#onUpdate = resolve;
      });
    }
    this.#isSelecting = false;
    if (isWanted && !this.#isClosed) this.#deliver(record);
    else this.#update();
  }

  #onSelectorError(error: unknown): void {
    this.#sink.boundary.report('consumer', error);
    this.#sink.onClosed(selectorFailed());
  }

  #deliver(record: TopicMessage): void {
    const destination = this.#interest.destinationOf(record.name);
    const topicId = this.#topicId;
    this.#unsettledCount++;
    this.#sink.onItems([
      { topicId, partition: 0, record, destination, isTopic: true, redeliveryCount: 0, held: null },
    ]);
    if (this.#sink.isCongested()) this.#isPaused = true;
    this.#update();
  }
}
