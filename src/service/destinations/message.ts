/** The message that ActiveMQ's protocols share. `record-mapping.ts` stores it. */
import type { WallMs } from '../../base/units.js';
import type { Destination } from './destination.js';

export const BODY_KINDS = ['none', 'text', 'bytes', 'map', 'stream', 'object'] as const;
export type BodyKind = (typeof BODY_KINDS)[number];

export const DEFAULT_PRIORITY = 4;
export const PRIORITY_MAX = 9;

export type Property =
  | { readonly type: 'string' | 'char'; readonly value: string }
  | { readonly type: 'boolean'; readonly value: boolean }
  | { readonly type: 'byte' | 'short' | 'int' | 'float' | 'double'; readonly value: number }
  | { readonly type: 'long'; readonly value: bigint }
  /** `nested` is a map or list in OpenWire's encoding, from its type byte on. */
  | { readonly type: 'bytes' | 'nested'; readonly value: Uint8Array }
  | { readonly type: 'null'; readonly value: null };

export type Message = {
  /** JMSMessageID. */
  readonly id: string;
  readonly bodyKind: BodyKind;
  /** Text is UTF-8. The broker never looks inside a map, stream or object. */
  readonly body: Uint8Array | null;
  /** Includes `content-type`, and `x-record-key` for the key of a queue's record. */
  readonly properties: ReadonlyMap<string, Property>;
  readonly correlationId: string | null;
  readonly replyTo: Destination | null;
  readonly type: string | null;
  readonly groupId: string | null;
  /** 0 if there is none. */
  readonly groupSequence: number;
  /** 0 to 9. */
  readonly priority: number;
  /** On the sender's clock, and 0 if there is none. */
  readonly timestampMs: WallMs;
  /** 0 for never. */
  readonly expiresAtMs: WallMs;
  readonly isPersistent: boolean;
  /** What only one protocol needs for an exact round trip. Any Kafka producer can forge it. */
  readonly extras: { readonly protocol: string; readonly bytes: Uint8Array } | null;
};

export type ReceivedMessage = Message & {
  /** The authenticated sender, if the message came through one of ActiveMQ's protocols. */
  readonly user: string | null;
  /** Set for a dead letter, whose property `dlqDeliveryFailureCause` says why. */
  readonly originalDestination: Destination | null;
};

/** The text that STOMP and the headers of a record show. Null for null and for binary values. */
export function propertyText({ value }: Property): string | null {
  return typeof value === 'object' ? null : String(value);
}
