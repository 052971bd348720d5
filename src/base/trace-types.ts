/** A message trace as the HTTP API returns it. Types only: the console imports them too. */

export type TraceEventKind =
  | 'delivered'
  /** The lease ended before the message reached the consumer, so it was no attempt. */
  | 'returned'
  | 'released'
  | 'timed-out'
  | 'disconnected'
  | 'acked'
  | 'rejected'
  | 'expired'
  | 'dropped'
  | 'dead-lettered'
  | 'redriven'
  /** A seek went back to this message or an earlier one. */
  | 'rewound';

export type TraceConsumer = {
  readonly protocol: string;
  readonly principal: string;
  /** The peer's host and port. */
  readonly address: string;
  /** The client id, consumer tag or user agent. The client chooses it. */
  readonly name: string | null;
};

export type TraceEvent = {
  readonly kind: TraceEventKind;
  /** On the dispatcher's clock. */
  readonly timestamp: number;
  /** The number of deliveries so far. */
  readonly attempt: number;
  readonly consumer?: TraceConsumer;
  /** The broker's reason for dropping or dead-lettering the message. */
  readonly reason?: string;
  /** The text that came with a release or a rejection, or why a consumer is gone. */
  readonly detail?: string;
  /** The deadline of a lease, or the time of a retry. */
  readonly untilMs?: number;
  /** The topics that the message was moved to. */
  readonly targets?: readonly string[];
};

export type TracedSubscription = {
  readonly name: string;
  /** Null if the message or the subscription is deleted, or the dispatcher did not respond. */
  readonly state: string | null;
  /** Oldest first. */
  readonly events: readonly TraceEvent[];
};

/** From the headers of a dead letter or a redriven message, which a producer can forge. */
export type TraceOrigin = {
  readonly topic: string;
  readonly partition: number | null;
  readonly offset: number | null;
  readonly isDeadLetter: boolean;
};

export type TracedMessage = {
  readonly partition: number;
  readonly offset: number;
  /** The record's timestamp. Null if only events remain of the message. */
  readonly timestamp: number | null;
  /** The due time of a delayed message. */
  readonly dueAtMs: number | null;
  readonly id: string | null;
  /** At most its first 256 bytes. */
  readonly key: string | null;
  readonly keyEncoding: 'utf8' | 'base64';
  readonly isKeyTruncated: boolean;
  readonly isInLog: boolean;
  readonly origin: TraceOrigin | null;
  readonly subscriptions: readonly TracedSubscription[];
  readonly groups: readonly {
    readonly groupId: string;
    readonly committedOffset: number;
    readonly isConsumed: boolean;
  }[];
};

export type Trace = {
  /** Without tracing, only messages in the log are found, and they have no events. */
  readonly isEnabled: boolean;
  /** False if a limit on time, messages or events left out older ones. */
  readonly isComplete: boolean;
  /** The newest matches, oldest first. */
  readonly messages: readonly TracedMessage[];
};
