/**
 * One connection's use of ActiveMQ's destinations: what the OpenWire, STOMP and MQTT front ends
 * call. Every failure is a {@link DestinationError}. Shard thread.
 */
import { LograftError } from '../../base/errors.js';
import { randomUuid } from '../../base/uuid.js';
import { DEFAULT_VHOST } from '../../control/image/topology/topology-types.js';
import type { ErrorBoundary } from '../../observability/error-boundary.js';
import type { AtomicSend } from '../atomic/atomic-types.js';
import { digestOf } from '../digest.js';
import { waitAtMost } from '../wait-at-most.js';
import type { ClientSession } from './client-session.js';
import type { ConsumeOptions, Consumer } from './consumer-types.js';
import {
  type Destination,
  hasWildcard,
  invalid,
  isTemporary,
  partsOf,
  virtualTopicOf,
} from './destination.js';
import { type ConsumerHost, DestinationConsumer } from './destination-consumer.js';
import { asDestinationError, DestinationError } from './destination-error.js';
import { InFlight } from './in-flight.js';
import { CONSUMERS_MAX, TRANSACTIONS_MAX } from './limits.js';
import type { Message } from './message.js';
import { openSource, openVirtualQueue, requireClientId } from './open-source.js';
import { OwnedNames } from './owned-names.js';
import { ensureDeadLetterQueue, ensureQueue } from './queue-catalog.js';
import type { MessageRecord } from './record-mapping.js';
import { type SendDone, Sender } from './sender.js';
import { type TemporaryListener, temporaryFeedOf } from './temporaries.js';
import { durableName, hasConsumer, sharedName, unsubscribe } from './topic-subscriptions.js';
import { Transaction, type TransactionHost } from './transaction.js';

export type ClientOptions = {
  /**
   * The client's own id for the connection, which it repeats after a failover. The same user then
   * takes over the client id and temporary destinations of the old connection.
   */
  readonly connectionKey?: string | undefined;
  /** Its client id or a temporary destination is gone, so the connection must close. */
  onEvicted(error: DestinationError): void;
};

export class DestinationClient {
  readonly boundary: ErrorBoundary;
  readonly #session: ClientSession;
  readonly #names: OwnedNames;
  readonly #sender: Sender;
  readonly #consumerHost: ConsumerHost;
  readonly #transactions: TransactionHost;
  readonly #consumers = new Set<DestinationConsumer>();
  readonly #operations = new InFlight();
  readonly #watches = new Set<() => void>();
  readonly #idPrefix = `ID:lograft-${randomUuid()}:1:1:1:`;
  #clientId: string | null = null;
  #senderId: string;
  #lastId = 0;
  #lastSequence = 0;
  #deadLetterCheck: Promise<void> | null = null;
  #closed: Promise<void> | null = null;

  constructor(session: ClientSession, options: ClientOptions) {
    this.boundary = session.service.boundary;
    this.#session = session;
    this.#names = new OwnedNames(session, options.connectionKey, (error) => {
      if (this.#closed === null) this.boundary.run(() => options.onEvicted(error));
    });
    this.#senderId = digestOf(this.#names.holder);
    this.#sender = new Sender(session, () => this.#senderId);
    this.#transactions = { session, sender: this.#sender, open: new Set(), bytes: 0 };
    this.#consumerHost = {
      backend: session.backend,
      boundary: this.boundary,
      settlements: new InFlight(),
      nextSequence: () => ++this.#lastSequence,
      onPoisoned: () => this.#checkDeadLetterQueue(),
      onClosed: (consumer) => void this.#consumers.delete(consumer),
    };
  }

  /** Reserves the id in the whole cluster until {@link close}, and then sets it. */
  claimClientId(id: string): Promise<void> {
    return this.#run(async () => {
      await this.#names.claimClientId(id);
      this.setClientId(id);
    });
  }

  /** For an id that is unique anyway, because the client has generated it. */
  setClientId(id: string): void {
    this.#clientId = id;
    // A durable `noLocal` subscription outlives the connection.
    this.#senderId = digestOf('client', id);
  }

  newMessageId(): string {
    return this.#idPrefix + ++this.#lastId;
  }

  /**
   * `done` runs once a quorum has the message, and never inside this call. The body must not change
   * until then. A queue skips a message whose id it has just seen.
   */
  send(destination: Destination, message: Message, done: SendDone): void {
    this.#sender.send(() => this.#sender.copiesOf(destination, message), done);
  }

  /** Like {@link send}, for a protocol with its own mapping, which has checked the headers. */
  sendRecord(destination: Destination, record: MessageRecord, done: SendDone): void {
    this.#sender.send(() => this.#sender.copiesOfRecord(destination, record), done);
  }

  /** The same send, for a caller that makes its own call to `service.atomic`. */
  atomicSends(destination: Destination, record: MessageRecord): Promise<AtomicSend[]> {
    const sender = this.#sender;
    return this.#run(async () => sender.atomicSends(sender.copiesOfRecord(destination, record)));
  }

  /** Reports now what would fail every send, and creates a missing queue. */
  prepareSend(destination: Destination): Promise<void> {
    return this.#run(() => this.#sender.prepare(destination));
  }

  /** The front end must stop reading until {@link whenReady} calls back. */
  get isBackedUp(): boolean {
    return this.#sender.isBackedUp;
  }

  whenReady(then: () => void): void {
    this.#sender.whenReady(then);
  }

  /** Waits for the earlier sends and settlements. A send's error goes only to its callback. */
  async flush(): Promise<void> {
    const { clock } = this.#session.backend;
    const settled = this.#consumerHost.settlements.finished();
    await this.#sender.inFlight.finished();
    if (await waitAtMost(clock, settled)) return;
    throw new DestinationError('unavailable', 'the acknowledgements could not be committed');
  }

  /** The consumer delivers nothing before it has a prefetch or a pull. */
  consume(destination: Destination, options: ConsumeOptions): Promise<Consumer> {
    return this.#run(async () => {
      if (this.#consumers.size >= CONSUMERS_MAX) throw tooMany(CONSUMERS_MAX, 'consumers');
      await (options.isBrowser ? this.flush() : this.#sender.inFlight.finished());
      const consumer = new DestinationConsumer(this.#consumerHost, options);
      const client = { names: this.#names, clientId: this.#clientId, senderId: this.#senderId };
      await consumer.open((sink) =>
        openSource({ ...client, session: this.#session, options, sink }, destination),
      );
      this.#consumers.add(consumer);
      if (this.#closed !== null) await consumer.close();
      return consumer;
    });
  }

  /** Deletes a durable subscription of this client id. */
  unsubscribe(name: string): Promise<void> {
    return this.#run(async () => {
      const clientId = requireClientId(this.#clientId);
      if (await unsubscribe(this.#session, durableName(clientId, name))) return;
      const message = `there is no durable subscription ${JSON.stringify(name.slice(0, 255))}`;
      throw new DestinationError('invalid-destination', message);
    });
  }

  /** After the close of a member that will not return: the last one deletes the subscription. */
  leaveShare(topic: Destination, shareName: string): Promise<void> {
    return this.#run(async () => {
      const name = sharedName(shareName, topic);
      if (!hasConsumer(this.#session, name)) await unsubscribe(this.#session, name);
    });
  }

  /** Resolves once every live node knows the destination. A topic needs no creation. */
  create(destination: Destination): Promise<void> {
    return this.#run(async () => {
      const session = this.#session;
      for (const part of concreteParts(destination)) {
        if (isTemporary(part)) await this.#names.createTemporary(part);
        else await (openVirtualQueue(session, part) ?? ensureQueue(session, part.name));
      }
    });
  }

  /** Fails while a queue has consumers. No effect on a topic or a missing destination. */
  delete(destination: Destination): Promise<void> {
    return this.#run(async () => {
      await this.#sender.inFlight.finished();
      for (const part of concreteParts(destination)) {
        const ref = {
          vhost: DEFAULT_VHOST,
          name: part.name,
          connectionId: this.#names.connectionId,
        };
        if (isTemporary(part)) await this.#names.deleteTemporary(part);
        else if (virtualTopicOf(part) !== null) await unsubscribe(this.#session, part.name);
        else await this.#session.service.topology.deleteQueue(ref, { ifUnused: true });
      }
    });
  }

  /**
   * Announces the existing temporary destinations inside this call, and then each change, before
   * any message that names the destination. Returns the function that cancels it.
   */
  watchTemporaries(listener: TemporaryListener): () => void {
    const stop = temporaryFeedOf(this.#session.backend).listen(this.boundary.guard(listener));
    this.#watches.add(stop);
    return () => {
      this.#watches.delete(stop);
      stop();
    };
  }

  begin(): Transaction {
    const { open } = this.#transactions;
    if (open.size >= TRANSACTIONS_MAX) throw tooMany(TRANSACTIONS_MAX, 'open transactions');
    return new Transaction(this.#transactions);
  }

  /** Finishes the sends, and releases everything that the connection holds. Never rejects. */
  close(): Promise<void> {
    this.#closed ??= this.#close();
    return this.#closed;
  }

  async #close(): Promise<void> {
    for (const stop of this.#watches) stop();
    for (const transaction of [...this.#transactions.open]) transaction.rollback();
    await Promise.all([
      ...[...this.#consumers].map((consumer) => consumer.close()),
      this.#sender.inFlight.finished(),
      this.#operations.finished(),
    ]);
    await this.#names.close();
  }

  async #run<T>(operation: () => Promise<T>): Promise<T> {
    if (this.#closed !== null)
      throw new DestinationError('unavailable', 'the connection is closed');
    const end = this.#operations.start();
    try {
      return await operation();
    } catch (error) {
      throw asDestinationError(error);
    } finally {
      end();
    }
  }

  /** Dead letters wait while their queue is missing, which an operator may have deleted. */
  #checkDeadLetterQueue(): void {
    this.#deadLetterCheck ??= ensureDeadLetterQueue(this.#session)
      .catch((error: unknown) => {
        // The next poisoned message or new queue tries again.
        if (!(error instanceof LograftError)) throw error;
      })
      .finally(() => {
        this.#deadLetterCheck = null;
      });
    this.boundary.watch(this.#deadLetterCheck);
  }
}

/** Omits topics, which exist without being created. */
function concreteParts(destination: Destination): Destination[] {
  const parts = partsOf(destination).filter(({ kind }) => kind !== 'topic');
  const pattern = parts.find((part) => hasWildcard(part) && virtualTopicOf(part) === null);
  if (pattern !== undefined) throw invalid(pattern, 'only a consumer may use wildcards');
  return parts;
}

function tooMany(countMax: number, what: string): DestinationError {
  const message = `a connection may have at most ${countMax} ${what}`;
  return new DestinationError('resource-allocation', message);
}
