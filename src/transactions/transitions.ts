/**
 * The transitions of one transactional id (KIP-98, KIP-360, KIP-890). Each returns the next state,
 * the same object for a retry, or a refusal. Pure.
 *
 *     ─init─▶ Empty ─add─▶ Ongoing ─end, init, timeout─▶ Prepare* ─markers─▶ Complete*
 *               ▲             ▲                                                 │
 *               └─── init ────┴────────────────────── add ──────────────────────┘
 */
import { formatPartitionKey } from '../base/partition-key.js';
import type { WallMs } from '../base/units.js';
import { TRANSACTION_PARTITIONS_MAX } from './limits.js';
import {
  type AddRequest,
  type EndRequest,
  type InitRequest,
  type Producer,
  type Transaction,
  type TransactionError,
  UNSET,
} from './transaction-types.js';

/** The highest epoch that a producer gets. The one above it is reserved for its last markers. */
export const PRODUCER_EPOCH_MAX = 32_766;

export type Inputs = {
  readonly nowMs: WallMs;
  /** An unused producer id. Null until the transition has returned `needs-producer-id`. */
  readonly freshId: number | null;
};

export type Outcome = Transaction | TransactionError | 'needs-producer-id';

export function isPrepared({ state }: Transaction): boolean {
  return state === 'PrepareCommit' || state === 'PrepareAbort';
}

export function isOpen(current: Transaction): boolean {
  return current.state === 'Ongoing' || isPrepared(current);
}

/** The id and epoch for the producer's next request. */
export function producerOf({ producerId, producerEpoch, nextProducerId }: Transaction): Producer {
  if (nextProducerId === UNSET) return { producerId, producerEpoch };
  return { producerId: nextProducerId, producerEpoch: 0 };
}

/** If the result is PrepareAbort, the request has to be repeated once that has completed. */
export function init(
  current: Transaction | undefined,
  request: InitRequest,
  inputs: Inputs,
): Outcome {
  const { nowMs, freshId } = inputs;
  const isNewInstance = request.producerId === UNSET;
  if (current !== undefined) {
    const isRetry = isBeforeBump(current, request);
    if (!isNewInstance && !isRetry && !isCurrent(current, request)) return 'PRODUCER_FENCED';
    if (isPrepared(current)) return 'CONCURRENT_TRANSACTIONS';
    if (current.state === 'Ongoing') return forceAbort(current, !isNewInstance, inputs);
    if (isRetry) return { ...current, ...emptyState(current, request, nowMs) };
  }
  const empty = emptyState(current, request, nowMs);
  const lastProducerEpoch = current === undefined ? UNSET : request.producerEpoch;
  if (current !== undefined && current.producerEpoch < PRODUCER_EPOCH_MAX) {
    return { ...current, ...empty, lastProducerEpoch, producerEpoch: current.producerEpoch + 1 };
  }
  if (freshId === null) return 'needs-producer-id';
  return {
    ...empty,
    producerId: freshId,
    producerEpoch: 0,
    lastProducerEpoch,
    previousProducerId: current?.producerId ?? UNSET,
    nextProducerId: UNSET,
    isEpochBumped: false,
  };
}

export function add(
  current: Transaction | undefined,
  request: AddRequest,
  { nowMs }: Inputs,
): Outcome {
  if (current === undefined || !isCurrent(current, request)) return mismatch(current, request);
  if (isPrepared(current)) return 'CONCURRENT_TRANSACTIONS';
  const added = missingPartitions(current, request);
  if (added.length === 0) return current;
  if (request.isVerifyOnly) return 'TRANSACTION_ABORTABLE';
  const partitions = current.partitions.concat(added);
  if (partitions.length > TRANSACTION_PARTITIONS_MAX) return 'POLICY_VIOLATION';
  return {
    ...current,
    state: 'Ongoing',
    partitions,
    // The producer has the current epoch, so a request with the one before is late, not a retry.
    lastProducerEpoch: UNSET,
    startedAtMs: current.state === 'Ongoing' ? current.startedAtMs : nowMs,
    updatedAtMs: Math.max(nowMs, current.updatedAtMs),
  };
}

export function end(
  current: Transaction | undefined,
  request: EndRequest,
  inputs: Inputs,
): Outcome {
  if (current === undefined) return 'INVALID_PRODUCER_ID_MAPPING';
  if (request.isEpochBumped && isBeforeBump(current, request)) {
    return current.state === 'Empty' ? 'PRODUCER_FENCED' : repeatEnd(current, request);
  }
  if (!isCurrent(current, request)) return mismatch(current, request);
  if (current.state === 'Ongoing') return prepare(current, request, inputs);
  if (!request.isEpochBumped) return repeatEnd(current, request);
  if (isPrepared(current)) return 'CONCURRENT_TRANSACTIONS';
  if (request.isCommit) return 'INVALID_TXN_STATE';
  // The producer cannot know whether a failed write began a transaction. The bump fences it.
  return prepare({ ...current, startedAtMs: inputs.nowMs }, request, inputs);
}

/** Aborts an ongoing transaction. `mayRecover` lets its producer ask for the new epoch. */
export function forceAbort(current: Transaction, mayRecover: boolean, inputs: Inputs): Outcome {
  const next = prepare(current, { isCommit: false, isEpochBumped: true }, inputs);
  return typeof next === 'string' || mayRecover ? next : { ...next, lastProducerEpoch: UNSET };
}

/** All markers of a prepared transaction have committed. */
export function complete(current: Transaction, nowMs: WallMs): Transaction {
  const isRotating = current.nextProducerId !== UNSET;
  return {
    ...current,
    ...producerOf(current),
    state: current.state === 'PrepareCommit' ? 'CompleteCommit' : 'CompleteAbort',
    previousProducerId: isRotating ? current.producerId : current.previousProducerId,
    nextProducerId: UNSET,
    partitions: [],
    updatedAtMs: Math.max(nowMs, current.updatedAtMs),
  };
}

function emptyState(current: Transaction | undefined, { timeoutMs }: InitRequest, nowMs: WallMs) {
  const updatedAtMs = Math.max(nowMs, current?.updatedAtMs ?? nowMs);
  return { state: 'Empty', timeoutMs, partitions: [], startedAtMs: UNSET, updatedAtMs } as const;
}

function missingPartitions(current: Transaction, request: AddRequest): AddRequest['partitions'] {
  const [first] = request.partitions;
  // Partition leaders ask for one at a time, and a scan is far cheaper than hashing every key.
  if (first !== undefined && request.partitions.length === 1) {
    const isKnown = current.partitions.some(
      ({ topicId, partition }) => partition === first.partition && topicId === first.topicId,
    );
    return isKnown ? [] : request.partitions;
  }
  const missing = new Map(request.partitions.map((key) => [formatPartitionKey(key), key]));
  for (const key of current.partitions) missing.delete(formatPartitionKey(key));
  return [...missing.values()];
}

function prepare(
  current: Transaction,
  { isCommit, isEpochBumped }: Pick<EndRequest, 'isCommit' | 'isEpochBumped'>,
  { nowMs, freshId }: Inputs,
): Outcome {
  const { producerEpoch } = current;
  const nextProducerId = isEpochBumped && producerEpoch >= PRODUCER_EPOCH_MAX ? freshId : UNSET;
  if (nextProducerId === null) return 'needs-producer-id';
  return {
    ...current,
    state: isCommit ? 'PrepareCommit' : 'PrepareAbort',
    producerEpoch: isEpochBumped ? producerEpoch + 1 : producerEpoch,
    lastProducerEpoch: isEpochBumped ? producerEpoch : UNSET,
    nextProducerId,
    isEpochBumped,
    updatedAtMs: Math.max(nowMs, current.updatedAtMs + 1),
  };
}

function repeatEnd(current: Transaction, { isCommit }: EndRequest): Outcome {
  return current.state.endsWith(isCommit ? 'Commit' : 'Abort') ? current : 'INVALID_TXN_STATE';
}

function isCurrent(current: Transaction, request: Producer): boolean {
  const { producerId, producerEpoch } = producerOf(current);
  return request.producerId === producerId && request.producerEpoch === producerEpoch;
}

/** Whether the request is from the rightful producer, which has not learned of the last bump. */
function isBeforeBump(current: Transaction, { producerId, producerEpoch }: Producer): boolean {
  if (producerEpoch === UNSET || producerEpoch !== current.lastProducerEpoch) return false;
  const wasRotated = current.producerEpoch === 0;
  return producerId === (wasRotated ? current.previousProducerId : current.producerId);
}

function mismatch(current: Transaction | undefined, { producerId }: Producer): TransactionError {
  return producerId === current?.producerId ? 'PRODUCER_FENCED' : 'INVALID_PRODUCER_ID_MAPPING';
}
