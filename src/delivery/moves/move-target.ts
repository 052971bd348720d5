/** The target leader's side of a move. Shard thread. */
import { isAnything, isBytes, isText, oneOf, orNull, shape } from '../../base/checks.js';
import type { Partition } from '../../partition/partition.js';
import type { RpcMethod } from '../../partition/routing/leader-rpc.js';
import { readBatchHeader } from '../../records/batch.js';

export const APPEND_TIMEOUT_MS = 5_000;

export type TargetResponse =
  /** `fenced`: the partition has seen a later epoch of the producer id. */
  { readonly kind: 'ok' | 'fenced' } | { readonly kind: 'failed'; readonly reason: string };

export const MOVE_METHOD: RpcMethod<{ readonly batch: Uint8Array | null }, TargetResponse> = {
  name: 'move',
  isRequest: shape({ batch: orNull(isBytes) }),
  isResponse: oneOf({ ok: isAnything, fenced: isAnything, failed: shape({ reason: isText }) }),
};

export const NO_LEADER: TargetResponse = { kind: 'failed', reason: 'it has no leader' };
const OK: TargetResponse = { kind: 'ok' };

/**
 * A queue's limits apply when a move is planned. A committed plan cannot be withdrawn, because an
 * earlier attempt may still arrive, so its batch is exempt from them.
 */
export function serveMove(
  partition: Partition | undefined,
  batch: Uint8Array | null,
  respond: (response: TargetResponse) => void,
): void {
  if (partition?.replica.isServing !== true || partition.isInternal) return respond(NO_LEADER);
  const options = { acks: -1, timeoutMs: APPEND_TIMEOUT_MS, isInternal: true } as const;
  if (batch === null) {
    const refusal = partition.refusalOf(options);
    if (refusal === null) return respond(OK);
    return respond({ kind: 'failed', reason: refusal.message ?? String(refusal.error) });
  }
  const { producerId, producerEpoch } = readBatchHeader(batch, 0);
  partition.produce(batch, 0, batch.length, options, ({ error, message }) => {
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
