/** What the MQTT front end passes to `service.mqttSessions` and gets from it. */
import type { Qos } from '../../delivery/mqtt/session-calls.js';
import type { Publication, TopicMessage } from '../pubsub/pubsub-types.js';

export type { Qos };

export type ConnectOptions = {
  /** Not empty: the front end assigns one if the client has none. */
  readonly clientId: string;
  readonly isCleanStart: boolean;
  /** How long the session outlives its connection. May be 0 or Infinity. */
  readonly expiryMs: number;
  /** Unacknowledged messages that the client accepts. */
  readonly receiveMax: number;
  readonly will: (Publication & { readonly qos: Qos; readonly delayMs: number }) | null;
};

export type NewSubscription = {
  readonly pattern: string;
  readonly qos: Qos;
  readonly isNoLocal?: boolean;
  readonly isRetainAsPublished?: boolean;
  /** Retained messages are sent: 0 always (the default), 1 for a new subscription, 2 never. */
  readonly retainHandling?: 0 | 1 | 2;
  readonly identifier?: number | undefined;
  /** Only stored: the front end consumes it by other means, as for `$share/` and `$queue/`. */
  readonly isExternal?: boolean;
};

export type SubscribeResult = 'granted' | 'invalid' | 'not-authorized' | 'full';

export type OutgoingPublish = {
  readonly message: TopicMessage;
  readonly qos: Qos;
  /** 0 for QoS 0. */
  readonly packetId: number;
  readonly isDuplicate: boolean;
  readonly isRetained: boolean;
  /** Of the matching subscriptions that have one. */
  readonly identifiers: readonly number[];
};

/** `lost`: the coordinator ended it, after a takeover or because its node was fenced. */
export type EndReason = 'taken-over' | 'lost' | 'unavailable' | 'full';

/** No method is called before `start`, or after the session has ended. None may throw. */
export type SessionListener = {
  /** Returns false if the packet is too large for the client. It then counts as delivered. */
  sendPublish(publish: OutgoingPublish): boolean;
  sendRelease(packetId: number): void;
  /** The session has closed itself. Close the connection. */
  onEnded(reason: EndReason): void;
};

export type CloseOptions = {
  /** False only after a normal DISCONNECT. */
  readonly hasWill: boolean;
  /** Replaces the expiry, unless that is 0. */
  readonly expiryMs?: number | undefined;
};
