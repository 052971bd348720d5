/**
 * The packets that a client sends.
 *
 *     | type (4 bits) | flags (4 bits) | remaining length (1 to 4 bytes) | fields ...
 */
import type { Properties } from './properties.js';

export const PACKET = {
  CONNECT: 1,
  PUBLISH: 3,
  PUBACK: 4,
  PUBREC: 5,
  PUBREL: 6,
  PUBCOMP: 7,
  SUBSCRIBE: 8,
  UNSUBSCRIBE: 10,
  PINGREQ: 12,
  PINGRESP: 13,
  DISCONNECT: 14,
} as const;

/** MQTT 3.1, 3.1.1 and 5. */
export type Version = 3 | 4 | 5;
export type Qos = 0 | 1 | 2;

export type Message = {
  readonly topic: string;
  readonly payload: Buffer;
  readonly qos: Qos;
  readonly isRetain: boolean;
  readonly properties: Properties;
};

export type Connect = {
  readonly type: 'CONNECT';
  /** Mosquitto's bridges ask for no-local and retain-as-published this way before MQTT 5. */
  readonly isBridge: boolean;
  readonly isCleanStart: boolean;
  readonly keepAliveSeconds: number;
  readonly properties: Properties;
  readonly clientId: string;
  readonly will: Message | null;
  /** Both are empty if absent. */
  readonly user: string;
  readonly password: string;
};

/** The packet id is 0 at QoS 0. */
export type Publish = Message & { readonly type: 'PUBLISH'; readonly packetId: number };

export type AckType = 'PUBACK' | 'PUBREC' | 'PUBREL' | 'PUBCOMP';
export type Ack = { readonly type: AckType; readonly packetId: number; readonly code: number };

export type SubscriptionRequest = {
  readonly filter: string;
  readonly qos: Qos;
  readonly isNoLocal: boolean;
  readonly isRetainAsPublished: boolean;
  /** Retained messages are sent: 0 always, 1 for a new subscription, 2 never. */
  readonly retainHandling: 0 | 1 | 2;
};

export type Subscribe = {
  readonly type: 'SUBSCRIBE';
  readonly packetId: number;
  /** 0 if absent. */
  readonly subscriptionId: number;
  readonly requests: readonly SubscriptionRequest[];
};

export type Unsubscribe = {
  readonly type: 'UNSUBSCRIBE';
  readonly packetId: number;
  readonly filters: readonly string[];
};

export type Disconnect = {
  readonly type: 'DISCONNECT';
  readonly code: number;
  readonly properties: Properties;
};

export type Packet =
  | Connect
  | Publish
  | Ack
  | Subscribe
  | Unsubscribe
  | Disconnect
  | { readonly type: 'PINGREQ' };
