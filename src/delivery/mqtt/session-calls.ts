/**
 * The requests that the coordinator of an MQTT session serves. Field names go on the wire, and most
 * also into the log.
 *
 * An *owner* is a thread that has connections. Each connection gets a new `sessionEpoch`, and a
 * call with any other is fenced. An owner may repeat its last request, and no earlier one.
 */
import {
  type Check,
  isCount,
  isFlag,
  isInteger,
  isText,
  listOf,
  oneOf,
  optional,
  orNull,
  shape,
} from '../../base/checks.js';
import type { Offset, TopicId } from '../../base/units.js';
import type { RpcMethod } from '../../partition/routing/leader-rpc.js';
import type { OwnerProcess } from '../dispatcher-calls.js';

export type Qos = 0 | 1 | 2;

export type StoredSubscription = {
  readonly pattern: string;
  readonly qos: Qos;
  readonly isNoLocal: boolean;
  readonly isRetainAsPublished: boolean;
  readonly identifier: number | null;
  /** Null if it is not served from the shared log. */
  readonly startOffset: Offset | null;
};

/** A message that the client has not acknowledged. */
export type InFlight = {
  readonly packetId: number;
  readonly qos: 1 | 2;
  /** -1 for a retained message, which has `retainedName` instead. */
  readonly offset: Offset;
  readonly retainedName?: string;
  /** PUBREC has arrived, so only PUBREL may be sent again. */
  readonly isReleased: boolean;
};

/** A QoS 2 message from the client, until PUBREL. `id` deduplicates its commit. */
export type Inbound = { readonly packetId: number; readonly id: string };

export type Will = {
  /** A record batch of one record, in base64. */
  readonly body: string;
  readonly isRetained: boolean;
  readonly delayMs: number;
  /** The client's address, for the ACLs. */
  readonly host: string;
};

export type Connect = {
  readonly kind: 'connect';
  readonly clientId: string;
  /** Increases within an owner. */
  readonly connectionId: number;
  readonly principal: string;
  readonly isCleanStart: boolean;
  /** Otherwise a session that has a connection is reported as `held`. */
  readonly isForced: boolean;
  readonly expiryMs: number;
  readonly will: Will | null;
  /** The shared log, to which all offsets refer. */
  readonly logId: TopicId;
};

export type SessionRef = { readonly clientId: string; readonly sessionEpoch: number };

/** Removals apply first. Every record below `position` is settled, or in the window. */
export type Progress = {
  readonly kind: 'progress';
  readonly position: Offset;
  readonly settled: readonly number[];
  readonly inFlight: readonly InFlight[];
  readonly released: readonly number[];
  readonly received: readonly Inbound[];
};

export type SessionUpdate =
  | Progress
  | { readonly kind: 'subscribe'; readonly subscriptions: readonly StoredSubscription[] }
  | { readonly kind: 'unsubscribe'; readonly patterns: readonly string[] }
  | { readonly kind: 'disconnect'; readonly hasWill: boolean; readonly expiryMs: number };

export type SessionCall =
  | Connect
  | (SessionRef & SessionUpdate)
  /** Counts the owner's connections, so that it notices those that it has lost. */
  | {
      readonly kind: 'verify';
      readonly isListing: boolean;
      /** Connections that wait for earlier wills. Version 0.2.0 ignores this. */
      readonly awaited?: readonly SessionRef[];
    };

export type SessionRequest = {
  /** An id that is pinned to the owner's shard. */
  readonly ownerId: TopicId;
  readonly process: OwnerProcess;
  readonly sequence: number;
  readonly calls: readonly SessionCall[];
};

export type SessionContent = {
  readonly position: Offset;
  readonly subscriptions: readonly StoredSubscription[];
  /** In the order in which they were sent. */
  readonly inFlight: readonly InFlight[];
  readonly received: readonly Inbound[];
};

export type Connected = SessionContent & {
  readonly kind: 'connected';
  readonly sessionEpoch: number;
  readonly isPresent: boolean;
  /** The will of an earlier connection is not published yet. Version 0.2.0 ignores this. */
  readonly hasEarlierWill?: boolean;
};

export type SessionResult =
  | Connected
  | { readonly kind: 'held'; readonly ownerId: TopicId; readonly sessionEpoch: number }
  | {
      readonly kind: 'verified';
      readonly count: number;
      readonly epochs: number[] | null;
      /** The epochs of the awaited connections that still have an earlier will. */
      readonly blocked?: number[];
    }
  /** `foreign`: the session belongs to another principal. */
  | { readonly kind: 'ok' | 'fenced' | 'foreign' | 'full' };

const isQos: Check = (value) => value === 0 || value === 1 || value === 2;
const subscriptions = listOf(
  shape({
    pattern: isText,
    qos: isQos,
    isNoLocal: isFlag,
    isRetainAsPublished: isFlag,
    identifier: orNull(isCount),
    startOffset: orNull(isCount),
  }),
);
const inFlight = listOf(
  shape({
    packetId: isCount,
    qos: isQos,
    offset: isInteger,
    retainedName: optional(isText),
    isReleased: isFlag,
  }),
);
const received = listOf(shape({ packetId: isCount, id: isText }));
const ref = { clientId: isText, sessionEpoch: isCount };
const progress = { position: isCount, inFlight, received };

const isCall = oneOf({
  connect: shape({
    clientId: isText,
    connectionId: isCount,
    principal: isText,
    isCleanStart: isFlag,
    isForced: isFlag,
    expiryMs: isCount,
    will: orNull(shape({ body: isText, isRetained: isFlag, delayMs: isCount, host: isText })),
    logId: isText,
  }),
  progress: shape({ ...ref, ...progress, settled: listOf(isCount), released: listOf(isCount) }),
  subscribe: shape({ ...ref, subscriptions }),
  unsubscribe: shape({ ...ref, patterns: listOf(isText) }),
  disconnect: shape({ ...ref, hasWill: isFlag, expiryMs: isCount }),
  verify: shape({ isListing: isFlag, awaited: optional(listOf(shape(ref))) }),
});

const isResult = oneOf({
  connected: shape({
    ...progress,
    subscriptions,
    sessionEpoch: isCount,
    isPresent: isFlag,
    hasEarlierWill: optional(isFlag),
  }),
  held: shape({ ownerId: isText, sessionEpoch: isCount }),
  verified: shape({
    count: isCount,
    epochs: orNull(listOf(isCount)),
    blocked: optional(listOf(isCount)),
  }),
  ...Object.fromEntries(['ok', 'fenced', 'foreign', 'full'].map((kind) => [kind, shape({})])),
});

/** One result per call, or null if the request has to be repeated. */
export const SESSION_METHOD: RpcMethod<SessionRequest, SessionResult[] | null> = {
  name: 'mqtt-sessions',
  isRequest: shape({
    ownerId: isText,
    process: shape({ nodeId: isCount, incarnation: isText, metadataOffset: isInteger }),
    sequence: isCount,
    calls: listOf(isCall),
  }),
  isResponse: orNull(listOf(isResult)),
};

/** To an owner: closes the connection, and responds once its progress is stored. */
export const TAKEOVER_METHOD: RpcMethod<SessionRef, boolean> = {
  name: 'mqtt-takeover',
  isRequest: shape(ref),
  isResponse: isFlag,
};
