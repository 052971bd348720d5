/** The runtime's view of one partition of an internal topic. */
import type { Offset } from '../base/units.js';
import type { TransactionalProducer, TransactionMarker } from '../partition/access.js';

export type CoordinatorRecord = { readonly key: Buffer; readonly value: Buffer | null };

/** Upper bound of the framing that a batch adds to one record. */
export const RECORD_FRAME_BYTES = 30;

export function recordBytes({ key, value }: CoordinatorRecord): number {
  return RECORD_FRAME_BYTES + key.length + (value?.length ?? 0);
}

/**
 * Called exactly once, possibly synchronously: with null and the first record's offset after the
 * commit, or with the partition's error and -1. Successful appends complete in append order.
 */
export type AppendDone = (error: string | null, baseOffset: Offset) => void;

export type { TransactionalProducer };

export type CoordinatorLog = {
  readonly logStartOffset: Offset;
  readonly highWatermark: Offset;
  readonly logEndOffset: Offset;
  /**
   * Whether a needed replica is low on disk space, and has less than `freeBytes` left. Appends
   * still succeed, so a state machine must itself refuse new message bodies.
   */
  lacksSpace?(freeBytes?: number): boolean;
  /** The end of the headroom, which is kept for acks, snapshots and control entries. */
  readonly reserveBytes?: number;
  /** Appends the records as one batch with acks=all, or rejects them, before it returns. */
  append(
    records: readonly CoordinatorRecord[],
    done: AppendDone,
    producer?: TransactionalProducer,
  ): void;
  /** Like `append`, but a repeated marker succeeds without being appended. */
  appendMarker(marker: TransactionMarker, done: AppendDone): void;
  /**
   * Checks that the partition is part of the producer's open transaction. The result holds only
   * until `done` returns.
   */
  verifyTransaction(producer: TransactionalProducer, done: (error: string | null) => void): void;
  /**
   * Reads about `maxBytes` of whole committed batches, at least the one that holds `fromOffset`.
   * Returns null if they are temporarily unavailable. The result may be a view.
   */
  read(fromOffset: Offset, maxBytes: number): Uint8Array | null;
  /** Proposes a control entry that advances the log start. It may be dropped without notice. */
  proposeLogStart(offset: Offset): void;
  /** Reports whether a quorum still followed this leader after the call (R13). */
  confirmLeadership(done: (isLeader: boolean) => void): void;
};
