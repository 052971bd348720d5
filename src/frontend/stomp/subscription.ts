/** One SUBSCRIBE: writes the MESSAGE frames of a consumer, and finds what an ACK refers to. */
import type {
  ConsumeOptions,
  Consumer,
  Received,
} from '../../service/destinations/consumer-types.js';
import type { Destination } from '../../service/destinations/destination.js';
import type { DestinationClient } from '../../service/destinations/destination-client.js';
import { DestinationError } from '../../service/destinations/destination-error.js';
import {
  type Frame,
  type Headers,
  NO_BODY,
  ProtocolError,
  quoted,
  type Version,
} from './codec/frame.js';
import { flagHeader, integerHeader, requiredHeader } from './codec/headers.js';
import type { DestinationNames } from './destination-names.js';
import { messageFrame } from './message-mapping.js';

const ACK_MODES = ['auto', 'client', 'client-individual'];
/** ActiveMQ's defaults. */
const PREFETCH = { queue: 1_000, browser: 500, durable: 100, topic: 32_766 };

export const ACK = { kind: 'ack' } as const;

/** The connection, as its session and subscriptions see it. */
export type Peer = {
  readonly version: Version;
  readonly isCongested: boolean;
  write(frame: Frame): void;
  /** Sends an ERROR frame and closes. */
  fail(error: unknown): void;
};

export class Subscription {
  /** Only STOMP 1.0 may leave it out. */
  readonly id: string | null;
  readonly destinationText: string;
  readonly durableName: string | null;
  readonly isCumulative: boolean;
  /** Unique within the connection, and the first part of each ack id. */
  readonly number: number;
  readonly #peer: Peer;
  readonly #names: DestinationNames;
  readonly #destination: Destination;
  readonly #isAuto: boolean;
  readonly #options: ConsumeOptions;
  readonly #prefetch: number;
  #consumer: Consumer | null = null;

  /** Throws ProtocolError. */
  constructor(subscribe: Frame, number: number, peer: Peer, names: DestinationNames) {
    const { headers } = subscribe;
    const mode = headers.get('ack') ?? 'auto';
    if (!ACK_MODES.includes(mode)) {
      throw new ProtocolError(`ack must be one of ${ACK_MODES.join(', ')}, not ${quoted(mode)}`);
    }
    this.id =
      peer.version === '1.0' ? (headers.get('id') ?? null) : requiredHeader(subscribe, 'id');
    this.destinationText = requiredHeader(subscribe, 'destination');
    this.durableName = durableNameOf(headers);
    this.isCumulative = mode === 'client';
    this.number = number;
    this.#peer = peer;
    this.#names = names;
    this.#destination = names.parse(this.destinationText);
    this.#isAuto = mode === 'auto';
    this.#options = {
      selector: headers.get('selector') ?? null,
      noLocal: flagHeader(headers, 'activemq.noLocal'),
      isExclusive: flagHeader(headers, 'activemq.exclusive'),
      priority: integerHeader(headers, 'activemq.priority', -Infinity) ?? 0,
      durableName: this.durableName,
      isBrowser: flagHeader(headers, 'browser'),
      isCongested: () => peer.isCongested,
      onMessages: (messages) => this.#deliver(messages),
      onEnd: () => this.#endBrowsing(),
      onClosed: (error) => peer.fail(error),
    };
    // STOMP cannot pull, so a prefetch of 0 would never deliver.
    this.#prefetch = Math.max(1, integerHeader(headers, 'activemq.prefetchSize') ?? this.#usual);
  }

  /** Only after `open`. */
  get consumer(): Consumer {
    return this.#consumer as Consumer;
  }

  get #isQueue(): boolean {
    return this.#destination.kind.endsWith('queue');
  }

  get #usual(): number {
    if (this.#isQueue) return this.#options.isBrowser ? PREFETCH.browser : PREFETCH.queue;
    return this.durableName === null ? PREFETCH.topic : PREFETCH.durable;
  }

  async open(client: DestinationClient): Promise<void> {
    if (this.#isQueue && this.durableName !== null) {
      throw new DestinationError('invalid-destination', 'a durable subscription needs a topic');
    }
    this.#consumer = await client.consume(this.#destination, this.#options);
  }

  /** Starts the deliveries. */
  start(): void {
    this.consumer.setPrefetch(this.#prefetch);
  }

  /** The oldest unacknowledged message with this id. */
  find(messageId: string): Received | undefined {
    for (const received of this.consumer.unsettled.values()) {
      if (received.messageId === messageId) return received;
    }
    return undefined;
  }

  /** The unacknowledged messages up to and including `last`. */
  upTo(last: Received): Received[] {
    const messages: Received[] = [];
    for (const received of this.consumer.unsettled.values()) {
      messages.push(received);
      if (received === last) break;
    }
    return messages;
  }

  #deliver(messages: readonly Received[]): void {
    const hasAckIds = !this.#isAuto && this.#peer.version === '1.2';
    for (const received of messages) {
      const headers = this.#newHeaders();
      if (hasAckIds) headers.set('ack', `${this.number}-${received.sequence}`);
      const frame = messageFrame(received, headers, this.#names);
      // A property must not look like the end of the queue.
      if (this.#options.isBrowser && headers.get('browser') === 'end') headers.delete('browser');
      this.#peer.write(frame);
      if (this.#isAuto) this.consumer.settle(received, ACK);
    }
  }

  #endBrowsing(): void {
    const headers = this.#newHeaders().set('browser', 'end').set('message-id', '0');
    headers.set('destination', this.destinationText);
    this.#peer.write({ command: 'MESSAGE', headers, body: NO_BODY });
  }

  #newHeaders(): Map<string, string> {
    const headers = new Map<string, string>();
    return this.id === null ? headers : headers.set('subscription', this.id);
  }
}

/** ActiveMQ also accepts its original misspelling. */
export function durableNameOf(headers: Headers): string | null {
  return (
    headers.get('activemq.subscriptionName') ?? headers.get('activemq.subcriptionName') ?? null
  );
}
