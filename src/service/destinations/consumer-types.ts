/** What front ends exchange with a consumer of any kind of destination. */
import type { LogRecord } from '../../records/records.js';
import type { Destination } from './destination.js';
import type { DestinationError } from './destination-error.js';
import type { ReceivedMessage } from './message.js';

export type Received = {
  /** From 1, increasing, and unique within the connection. Message ids may repeat. */
  readonly sequence: number;
  /** The queue that it was taken from, or the topic that it was sent to. Has no wildcard. */
  readonly destination: Destination;
  readonly messageId: string;
  /** Only inside `onMessages`, like `record`, so that an unsettled message holds no body. */
  readonly message: ReceivedMessage;
  /** For a protocol with its own mapping. Keeps its whole batch in memory. */
  readonly record: LogRecord;
  /** 0 for the first delivery. */
  readonly redeliveryCount: number;
};

export type Settlement =
  | { readonly kind: 'ack' }
  /** Delivered again, with a higher redelivery count. A non-durable topic consumer drops it. */
  | { readonly kind: 'release' }
  /** Moves a persistent message to the dead-letter queue, if it has one, and else drops it. */
  | { readonly kind: 'poison'; readonly cause: string | null };

export type ConsumeOptions = {
  /** A JMS selector. Null and blank select everything. */
  readonly selector?: string | null;
  /** Skips what this connection has sent to a topic. */
  readonly noLocal?: boolean;
  /** Of a queue's exclusive consumers one gets all messages, and the others stand by. */
  readonly isExclusive?: boolean;
  /** Lower priorities get only what the higher ones have no credit for. The default is 0. */
  readonly priority?: number;
  /** Makes it the durable subscription of this name. The connection needs a client id. */
  readonly durableName?: string | null;
  /** The consumers of one share name and topic divide its messages (MQTT's `$share`). */
  readonly shareName?: string | null;
  /** Shows a queue's messages without taking them. Settling one only returns its credit. */
  readonly isBrowser?: boolean;
  /** Asked before each delivery. True pauses the consumer until {@link Consumer.resume}. */
  readonly isCongested?: () => boolean;
  /** Never runs inside a call to the consumer, or before {@link Consumer.setPrefetch}. */
  onMessages(messages: readonly Received[]): void;
  /** A browser has shown its last message. */
  onEnd?(): void;
  /**
   * The consumer has closed itself: `invalid-destination` if its destination was deleted,
   * `security` if its permission was revoked, `unavailable` if this node has lost the cluster.
   */
  onClosed(error: DestinationError): void;
};

export type Consumer = {
  /** By sequence, in the order of delivery. Excludes what a transaction has acknowledged. */
  readonly unsettled: ReadonlyMap<number, Received>;
  /** The most unsettled messages: 0 at first, and up to Infinity. */
  setPrefetch(prefetch: number): void;
  /** The application has the message, so it no longer counts against the prefetch. */
  markDelivered(received: Received): void;
  /**
   * For a prefetch of 0: delivers one message, or else calls `onTimeout`. A timeout of 0 takes only
   * what is there, and Infinity waits. Replaces an earlier pull, whose callback never runs.
   */
  pull(timeoutMs: number, onTimeout: () => void): void;
  pause(): void;
  resume(): void;
  /** No effect unless it is unsettled. The connection's `flush` waits for the commit. */
  settle(received: Received, settlement: Settlement): void;
  /**
   * Releases the unsettled messages. Those for which `wasSeen` is false do not count as
   * redelivered; by default all count. Acks in an open transaction stay valid. Never rejects.
   */
  close(wasSeen?: (received: Received) => boolean): Promise<void>;
};
