/**
 * Forwarded requests and responses, and their validation. Field names and `kind` values are part of
 * the peer protocol. Pure.
 */
import {
  type Check,
  isAnything,
  isBytes,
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
import type { PartitionKey } from '../../base/partition-key.js';
import type { LeaderEpoch, NodeId, Offset } from '../../base/units.js';
import type { ExtentRequest, FetchRequest, OffsetQuery, ProduceOptions } from '../access.js';

/** A request to a partition's leader. */
export type PartitionRequest =
  | { readonly kind: 'produce'; readonly bytes: Uint8Array; readonly options: ProduceOptions }
  | { readonly kind: 'fetch'; readonly request: FetchRequest }
  | { readonly kind: 'extent'; readonly request: ExtentRequest }
  | { readonly kind: 'advance'; readonly offset: Offset; readonly isReadCommitted?: boolean }
  | { readonly kind: 'offset'; readonly question: OffsetQuery; readonly epoch: LeaderEpoch | -1 }
  | {
      readonly kind: 'epoch-end';
      readonly leaderEpoch: LeaderEpoch;
      readonly epoch: LeaderEpoch | -1;
    }
  | { readonly kind: 'hand-over'; readonly to: NodeId };

export type ForwardRequest =
  | PartitionRequest
  /** For the group coordinator on the partition's leader, which validates `request` itself. */
  | { readonly kind: 'group'; readonly method: string; readonly request: unknown };

/** `callId` is unique across restarts, so a response to an earlier process matches no call. */
export type ForwardMessage =
  | {
      readonly kind: 'partition-call';
      readonly callId: string;
      readonly group: PartitionKey;
      readonly ask: ForwardRequest;
    }
  | { readonly kind: 'partition-answer'; readonly callId: string; readonly result: unknown }
  | { readonly kind: 'partition-cancel'; readonly callId: string };

const isAcks: Check = (value) => value === 0 || value === 1 || value === -1;
const isOptionalFlag: Check = (value) => value === undefined || value === false;
const isErrorName: Check = (value) => value === null || typeof value === 'string';
const isOptionalText: Check = (value) => value === null || typeof value === 'string';

const group = shape({ topicId: isText, partition: isCount });
const fromOffset: Check = (value) => value === undefined || isInteger(value);
// Nodes without transactions ignore this flag: all of their committed records are stable.
const isReadCommitted = optional(isFlag);
const question = oneOf({
  earliest: isAnything,
  latest: shape({ isReadCommitted }),
  'max-timestamp': shape({ fromOffset, isReadCommitted }),
  timestamp: shape({ timestampMs: isInteger, fromOffset, isReadCommitted }),
});
const partitionRequests = {
  // Only a broker's own coordinator writes to its state topic, and never through another node.
  produce: shape({
    bytes: isBytes,
    options: shape({
      acks: isAcks,
      timeoutMs: isCount,
      isInternal: isOptionalFlag,
      isHeld: optional(isFlag),
      transaction: (value) => value === undefined,
    }),
  }),
  fetch: shape({
    request: shape({
      offset: isInteger,
      maxBytes: isCount,
      isFirst: isFlag,
      currentLeaderEpoch: isInteger,
      isReadCommitted,
    }),
  }),
  extent: shape({
    request: shape({ offset: isInteger, endOffset: orNull(isInteger), isReadCommitted }),
  }),
  advance: shape({ offset: isInteger, isReadCommitted }),
  offset: shape({ question, epoch: isInteger }),
  'epoch-end': shape({ leaderEpoch: isInteger, epoch: isInteger }),
  'hand-over': shape({ to: isInteger }),
};
export const isPartitionRequest = oneOf(partitionRequests);
const ask = oneOf({ ...partitionRequests, group: shape({ method: isText }) });
const forwardMessage = oneOf({
  'partition-call': shape({ callId: isText, group, ask }),
  'partition-answer': shape({ callId: isText }),
  'partition-cancel': shape({ callId: isText }),
});

export function isForwardMessage(value: unknown): value is ForwardMessage {
  return forwardMessage(value);
}

export const isProduceOutcome = shape({
  error: isErrorName,
  baseOffset: isInteger,
  logAppendTimeMs: isInteger,
  logStartOffset: isInteger,
  message: isOptionalText,
});
const fetchData = shape({
  kind: (value) => value === 'bytes',
  bytes: isBytes,
  nextOffset: isInteger,
});
export const isFetchOutcome = shape({
  error: isErrorName,
  highWatermark: isInteger,
  lastStableOffset: isInteger,
  logStartOffset: isInteger,
  data: (value) => value === null || fetchData(value),
  prefixFingerprint: optional(isText),
  aborted: optional(
    listOf(shape({ producerId: isCount, firstOffset: isCount, lastOffset: isCount })),
  ),
});
export const isExtent = shape({
  error: isErrorName,
  firstOffset: isInteger,
  nextOffset: isInteger,
  bytes: isCount,
  lastStableOffset: optional(isInteger),
  prefix: optional(shape({ fingerprint: isText, endOffset: isCount })),
  highWatermark: isInteger,
  logStartOffset: isInteger,
  leaderEpoch: isInteger,
});
export const isOffsetResult = shape({
  error: isErrorName,
  offset: isInteger,
  timestampMs: isInteger,
  leaderEpoch: isInteger,
});
export const isEpochEndResult = shape({
  error: isErrorName,
  leaderEpoch: isInteger,
  endOffset: isInteger,
});
