/**
 * {@link PartitionAccess} as requests: the client that builds them and the function that serves
 * them. Both the RPC and the main-thread forwarding of older versions carry these requests.
 */
import { type Check, isAnything, isFlag } from '../../base/checks.js';
import { copyBytes } from '../../base/copy-bytes.js';
import type { PartitionKey } from '../../base/partition-key.js';
import { FORWARDED_FETCH_BYTES_MAX } from '../../base/limits.js';
import type { LeaderEpoch, NodeId, Offset } from '../../base/units.js';
import {
  type CancelCall,
  NOTHING_TO_CANCEL,
  type RpcCallback,
  type RpcResult,
} from '../../replication/transport/rpc-session.js';
import {
  type EpochEndResult,
  type Extent,
  type ExtentRequest,
  extentFailure,
  type FetchOutcome,
  type FetchRequest,
  fetchFailure,
  noEpochEnd,
  noOffset,
  type OffsetResult,
  type OffsetQuery,
  type PartitionAccess,
  type ProduceOptions,
  type ProduceOutcome,
  produceFailure,
} from '../access.js';
import {
  isEpochEndResult,
  isExtent,
  isFetchOutcome,
  isOffsetResult,
  isPartitionRequest,
  isProduceOutcome,
  type PartitionRequest,
} from './forward-messages.js';
import type { LeaderCall, RpcMethod } from './leader-rpc.js';

/** Added to the leader's own timeout, to leave time for its response. */
const RESPONSE_MS = 1_000;
const READ_TIMEOUT_MS = 5_000;

export type PartitionCall = LeaderCall<PartitionRequest>;
type SendCall = (call: PartitionCall, done: RpcCallback) => CancelCall;

export const PARTITION_METHOD: RpcMethod<PartitionRequest, unknown> = {
  name: 'partition',
  isRequest: isPartitionRequest,
  // The shape depends on the request, so ForwardedPartition checks it.
  isResponse: isAnything,
  requestBuffers: (request) =>
    request.kind === 'produce' ? [request.bytes.buffer as ArrayBuffer] : [],
};

export class ForwardedPartition implements PartitionAccess {
  readonly #key: PartitionKey;
  readonly #send: SendCall;

  constructor(key: PartitionKey, send: SendCall) {
    this.#key = key;
    this.#send = send;
  }

  produce(
    bytes: Uint8Array,
    start: number,
    length: number,
    options: ProduceOptions,
    done: (outcome: ProduceOutcome) => void,
  ): void {
    const call = produceCall(this.#key, copyBytes(bytes, start, start + length), options);
    this.#send(call, (result) => done(toProduceOutcome(result)));
  }

  fetch(
    { offset, maxBytes, isFirst, currentLeaderEpoch, isReadCommitted = false }: FetchRequest,
    done: (outcome: FetchOutcome) => void,
  ): void {
    const request = {
      offset,
      maxBytes: Math.min(maxBytes, FORWARDED_FETCH_BYTES_MAX),
      isFirst,
      currentLeaderEpoch,
      isReadCommitted,
    };
    this.#call({ kind: 'fetch', request }, isFetchOutcome, fetchFailure('NOT_LEADER'), done);
  }

  extent(
    { offset, endOffset, isReadCommitted = false }: ExtentRequest,
    done: (extent: Extent) => void,
  ): void {
    const request = { offset, endOffset, isReadCommitted };
    this.#call({ kind: 'extent', request }, isExtent, extentFailure('NOT_LEADER'), done);
  }

  onAdvance(
    offset: Offset,
    wake: () => void,
    _isFollowerAllowed?: boolean,
    isReadCommitted = false,
  ): () => void {
    const request = { kind: 'advance', offset, isReadCommitted } as const;
    return this.#send({ key: this.#key, request, timeoutMs: Infinity }, () => wake());
  }

  offsetFor(
    question: OffsetQuery,
    epoch: LeaderEpoch | -1,
    done: (result: OffsetResult) => void,
  ): void {
    this.#call({ kind: 'offset', question, epoch }, isOffsetResult, noOffset, done);
  }

  epochEnd(
    leaderEpoch: LeaderEpoch,
    epoch: LeaderEpoch | -1,
    done: (result: EpochEndResult) => void,
  ): void {
    this.#call({ kind: 'epoch-end', leaderEpoch, epoch }, isEpochEndResult, noEpochEnd, done);
  }

  handOver(to: NodeId, done: (isStarted: boolean) => void): void {
    this.#call<boolean>({ kind: 'hand-over', to }, isFlag, false, done);
  }

  #call<T>(
    request: PartitionRequest,
    isResponse: Check,
    failure: T,
    done: (response: T) => void,
  ): void {
    this.#send({ key: this.#key, request, timeoutMs: READ_TIMEOUT_MS }, (result) => {
      done(result.error === null && isResponse(result.response) ? (result.response as T) : failure);
    });
  }
}

export function produceCall(
  key: PartitionKey,
  bytes: Uint8Array,
  options: ProduceOptions,
): PartitionCall {
  const timeoutMs = options.timeoutMs + RESPONSE_MS;
  return { key, request: { kind: 'produce', bytes, options }, timeoutMs };
}

export function toProduceOutcome(result: RpcResult): ProduceOutcome {
  if (result.error === 'refused') return produceFailure('NOT_LEADER', 'the leader is unreachable');
  const isValid = result.error === null && isProduceOutcome(result.response);
  return isValid
    ? (result.response as ProduceOutcome)
    : produceFailure('TIMED_OUT', 'the leader did not respond');
}

export function servePartition(
  partition: PartitionAccess,
  request: PartitionRequest,
  respond: (response: unknown) => void,
): CancelCall {
  switch (request.kind) {
    case 'advance':
      return partition.onAdvance(
        request.offset,
        () => respond(true),
        false,
        request.isReadCommitted,
      );
    case 'produce':
      partition.produce(request.bytes, 0, request.bytes.length, request.options, respond);
      break;
    case 'fetch':
      partition.fetch(request.request, respond);
      break;
    case 'extent':
      partition.extent(request.request, respond);
      break;
    case 'offset':
      partition.offsetFor(request.question, request.epoch, respond);
      break;
    case 'epoch-end':
      partition.epochEnd(request.leaderEpoch, request.epoch, respond);
      break;
    case 'hand-over':
      partition.handOver(request.to, respond);
  }
  return NOTHING_TO_CANCEL;
}
