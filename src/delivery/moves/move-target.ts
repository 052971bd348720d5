/** The target leader's side of a move. Shard thread. */
import {
  isAnything,
  isBytes,
  isCount,
  isFlag,
  isText,
  listOf,
  oneOf,
  optional,
  shape,
} from '../../base/checks.js';
import { isHoldingTopic } from '../../base/partition-key.js';
import type { Partition } from '../../partition/partition.js';
import type { RpcMethod } from '../../partition/routing/leader-rpc.js';
import { BATCH_HEADER_BYTES, readBatchHeader } from '../../records/batch.js';

export const APPEND_TIMEOUT_MS = 5_000;
const APPEND_OPTIONS = { acks: -1, timeoutMs: APPEND_TIMEOUT_MS, isInternal: true } as const;

export type TargetRequest =
  /** Asks whether the partition would take records of these sizes. */
  | { readonly kind: 'check'; readonly sizes: readonly number[] }
  | { readonly kind: 'append'; readonly batch: Uint8Array };

export type TargetResponse =
  | { readonly kind: 'ok' }
  /** The partition has seen a later epoch of the producer id. */
  | { readonly kind: 'fenced' }
  | {
      readonly kind: 'failed';
      readonly reason: string;
      /** After a check: the indexes of the acceptable records, and whether a limit is the cause. */
      readonly fitting?: readonly number[];
      readonly isFull?: boolean;
    };

export const MOVE_METHOD: RpcMethod<TargetRequest, TargetResponse> = {
  name: 'move',
  isRequest: oneOf({ check: shape({ sizes: listOf(isCount) }), append: shape({ batch: isBytes }) }),
  isResponse: oneOf({
    ok: isAnything,
    fenced: isAnything,
    failed: shape({ reason: isText, fitting: optional(listOf(isCount)), isFull: optional(isFlag) }),
  }),
};

export const NO_LEADER_REASON = 'it has no leader';
export const NO_LEADER: TargetResponse = { kind: 'failed', reason: NO_LEADER_REASON };
const OK: TargetResponse = { kind: 'ok' };

/**
 * A queue's limits apply when a move is planned. A committed plan cannot be withdrawn, because an
 * earlier attempt may still arrive, so its batch is exempt from them.
 */
export function serveMove(
  partition: Partition | undefined,
  request: TargetRequest,
  respond: (response: TargetResponse) => void,
): void {
  if (partition?.replica.isServing !== true) return respond(NO_LEADER);
  if (partition.isInternal && !isHoldingTopic(partition.topic)) return respond(NO_LEADER);
  if (request.kind === 'check') return respond(check(partition, request.sizes));
  const { batch } = request;
  const { producerId, producerEpoch } = readBatchHeader(batch, 0);
  partition.produce(batch, 0, batch.length, APPEND_OPTIONS, ({ error, message }) => {
    if (error === null) return respond(OK);
    if (error === 'INVALID_PRODUCER_EPOCH') return respond({ kind: 'fenced' });
    // A repeat is shorter, and so no duplicate, if retention has since deleted some of its source.
    const known = partition.producers.get(producerId);
    const lastOffset = known?.batches[0]?.lastOffset ?? Infinity;
    const isCommitted =
      known?.producerEpoch === producerEpoch && lastOffset < partition.replica.highWatermark;
    respond(isCommitted ? OK : { kind: 'failed', reason: message ?? error });
  });
}

function check(partition: Partition, sizes: readonly number[]): TargetResponse {
  const unavailable = partition.refusalOfMove(APPEND_OPTIONS);
  let isFull = false;
  const response = checkSizes(sizes, (count, bytes) => {
    const refusal = unavailable ?? partition.checkLimits(count, bytes);
    isFull ||= refusal?.error === 'QUEUE_FULL';
    return refusal && (refusal.message ?? refusal.error);
  });
  return response.kind === 'failed' ? { ...response, isFull } : response;
}

/** `refuse` says why a batch of that size does not fit, or returns null. */
export function checkSizes(
  sizes: readonly number[],
  refuse: (count: number, bytes: number) => string | null,
): TargetResponse {
  const fitting: number[] = [];
  let bytes = BATCH_HEADER_BYTES;
  let reason: string | null = null;
  for (const [index, size] of sizes.entries()) {
    const refusal = refuse(fitting.length + 1, bytes + size);
    if (refusal === null) {
      fitting.push(index);
      bytes += size;
    } else {
      reason ??= refusal;
    }
  }
  return reason === null ? OK : { kind: 'failed', reason, fitting, isFull: true };
}
