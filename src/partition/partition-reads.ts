/**
 * Fetches and offset lookups on a partition, always below the high watermark. The leader serves
 * them, except that a follower serves the fetches of consumers in its rack.
 * The latest offset also needs a quorum to confirm leadership. Runs on the shard thread.
 */
import { assert } from '../base/assert.js';
import { LograftError } from '../base/errors.js';
import type { LeaderEpoch, Offset, WallMs } from '../base/units.js';
import { CorruptLogError } from '../log/disk/storage-error.js';
import type { LogRange } from '../log/log-types.js';
import type { PartitionLog } from '../log/partition-log.js';
import { BATCH_HEADER_BYTES } from '../records/batch.js';
import type { Replica } from '../replication/replica.js';
import {
  type EpochEndResult,
  type Extent,
  type ExtentRequest,
  extentFailure,
  type FetchOutcome,
  type FetchRequest,
  fetchFailure,
  fetchRedirect,
  type OffsetResult,
  type OffsetQuery,
  type PartitionError,
} from './access.js';
import { readErrorOf } from './storage-code.js';
import type { LogTransactions } from './transactions/log-transactions.js';

export type CorruptionListener = { onCorruption(from: Offset): void };

export type PartitionReadsOptions = {
  readonly log: PartitionLog;
  readonly replica: Replica;
  readonly transactions: LogTransactions;
  readonly hasFailed: () => boolean;
  /** Notified when a read finds corruption. */
  readonly events: CorruptionListener;
};

export class PartitionReads {
  readonly #options: PartitionReadsOptions;

  constructor(options: PartitionReadsOptions) {
    this.#options = options;
  }

  fetch(request: FetchRequest): FetchOutcome {
    try {
      return this.#fetch(request);
    } catch (error) {
      const isDamaged = error instanceof LograftError && error.code === 'CORRUPT';
      const from = error instanceof CorruptLogError ? error.offset : request.offset;
      if (isDamaged) this.#options.events.onCorruption(from);
      return fetchFailure(readErrorOf(error));
    }
  }

  extent(request: ExtentRequest): Extent {
    try {
      return this.#extent(request);
    } catch (error) {
      return extentFailure(readErrorOf(error));
    }
  }

  offsetFor(
    query: OffsetQuery,
    currentLeaderEpoch: LeaderEpoch | -1,
    done: (result: OffsetResult) => void,
  ): void {
    const { replica, log } = this.#options;
    const error = this.#refusal(currentLeaderEpoch);
    if (error !== null) {
      done(offsetFailure(error));
      return;
    }
    if (!replica.isServing) {
      done(offsetFailure('OFFSET_NOT_AVAILABLE'));
      return;
    }
    if (query.kind !== 'latest') {
      const { leaderEpoch } = replica;
      done(
        lookUpOffset(
          { log, endOffset: this.readableEnd(query.isReadCommitted), leaderEpoch },
          query,
        ),
      );
      return;
    }
    // A deposed leader would return a stale offset (R13).
    replica.confirmLeadership((isConfirmed) => {
      if (!isConfirmed) return done(offsetFailure('NOT_LEADER'));
      done(offsetResult(this.readableEnd(query.isReadCommitted), -1, replica.leaderEpoch));
    });
  }

  /** The end of the records that a reader with this isolation level may see. */
  readableEnd(isReadCommitted = false): Offset {
    const { replica, transactions } = this.#options;
    return isReadCommitted ? transactions.lastStableOffset : replica.highWatermark;
  }

  epochEnd(leaderEpoch: LeaderEpoch, currentLeaderEpoch: LeaderEpoch | -1): EpochEndResult {
    const error = this.#refusal(currentLeaderEpoch);
    if (error !== null) return { error, leaderEpoch: -1, endOffset: -1 };
    const end = this.#options.log.epochEnd(leaderEpoch);
    return { error: null, leaderEpoch: end.epoch, endOffset: end.endOffset };
  }

  #fetch(request: FetchRequest): FetchOutcome {
    const { replica, log } = this.#options;
    const error = this.#refusal(request.currentLeaderEpoch);
    const { rack } = request;
    if (rack?.isLocal === true && replica.role !== 'leader')
      return this.#fetchAsFollower(request, error);
    if (error !== null) return fetchFailure(error);
    if (!replica.isServing) return fetchFailure('OFFSET_NOT_AVAILABLE');
    const highWatermark = replica.highWatermark;
    const { logStartOffset } = log;
    assert(logStartOffset <= highWatermark && highWatermark <= log.logEnd.offset, 'watermarks', {
      logStartOffset,
      highWatermark,
      logEndOffset: log.logEnd.offset,
    });
    if (request.offset < logStartOffset || request.offset > log.logEnd.offset) {
      return { ...fetchFailure('OFFSET_OUT_OF_RANGE'), highWatermark, logStartOffset };
    }
    const follower =
      rack?.isLocal === false ? replica.readReplica(rack.nodeIds, request.offset) : null;
    if (follower === null) return this.#read(request, logStartOffset, highWatermark);
    const { lastStableOffset } = this.#options.transactions;
    return fetchRedirect(follower, logStartOffset, highWatermark, lastStableOffset);
  }

  /** Never reports OFFSET_OUT_OF_RANGE, which resets a consumer: only the leader can tell. */
  #fetchAsFollower(request: FetchRequest, refusal: PartitionError | null): FetchOutcome {
    const { replica, log, hasFailed } = this.#options;
    if (refusal === 'FENCED_LEADER_EPOCH') return fetchFailure(refusal);
    if (hasFailed() || !replica.isReadableFollower) return fetchFailure('NOT_LEADER');
    if (refusal === 'UNKNOWN_LEADER_EPOCH') return fetchFailure(refusal);
    const { highWatermark } = replica;
    const { logStartOffset } = log;
    if (request.offset < logStartOffset) return fetchFailure('NOT_LEADER');
    if (request.offset > log.logEnd.offset) {
      return { ...fetchFailure('OFFSET_NOT_AVAILABLE'), highWatermark, logStartOffset };
    }
    return this.#read(request, logStartOffset, highWatermark);
  }

  #read(request: FetchRequest, logStartOffset: Offset, highWatermark: Offset): FetchOutcome {
    const { transactions, log } = this.#options;
    const { lastStableOffset } = transactions;
    const { offset, maxBytes, isReadCommitted = false } = request;
    const endOffset = isReadCommitted ? lastStableOffset : highWatermark;
    const range = offset < endOffset && maxBytes > 0 ? this.#range(request, endOffset) : null;
    const isSent = range !== null && (request.isFirst || range.length <= maxBytes);
    const data = isSent ? ({ kind: 'range', range } as const) : null;
    const plain = { error: null, highWatermark, lastStableOffset, logStartOffset, data };
    const outcome =
      offset < log.prefix.endOffset
        ? { ...plain, prefixFingerprint: log.prefix.fingerprint }
        : plain;
    if (!isSent || !isReadCommitted) return outcome;
    const aborted = transactions.abortedBetween(offset, range.nextOffset);
    return aborted.length === 0 ? outcome : { ...outcome, aborted };
  }

  #range(request: FetchRequest, readableEnd: Offset): LogRange | null {
    const range = this.#validRange(request.offset, request.maxBytes, readableEnd);
    if (range?.length !== BATCH_HEADER_BYTES || !request.isEmptyBatchSkipped) return range;
    return this.#validRange(range.nextOffset, request.maxBytes, readableEnd) ?? range;
  }

  /** Stops before known corruption. The client reads the rest from the next leader. */
  #validRange(offset: Offset, maxBytes: number, readableEnd: Offset): LogRange | null {
    const { log } = this.#options;
    const damagedFrom = log.scrub.finding?.offset ?? Number.POSITIVE_INFINITY;
    const endOffset = offset < damagedFrom ? Math.min(readableEnd, damagedFrom) : readableEnd;
    const range = log.locate(offset, maxBytes, endOffset);
    if (range?.baseOffset === damagedFrom) throw new CorruptLogError(damagedFrom);
    return range;
  }

  #extent({ offset, endOffset, isReadCommitted }: ExtentRequest): Extent {
    const { replica, log } = this.#options;
    const error = this.#refusal(-1);
    if (error !== null) return extentFailure(error);
    if (!replica.isServing) return extentFailure('OFFSET_NOT_AVAILABLE');
    const { highWatermark, leaderEpoch } = replica;
    const { logStartOffset } = log;
    const { lastStableOffset } = this.#options.transactions;
    const watermarks = { highWatermark, lastStableOffset, logStartOffset, leaderEpoch };
    if (offset < logStartOffset || offset > highWatermark) {
      return { ...extentFailure('OFFSET_OUT_OF_RANGE'), ...watermarks };
    }
    const end = Math.min(endOffset ?? highWatermark, this.readableEnd(isReadCommitted));
    const extent = { error: null, ...log.extent(offset, Math.max(offset, end)), ...watermarks };
    const prefix = { fingerprint: log.prefix.fingerprint, endOffset: log.prefix.endOffset };
    return log.config.compaction === null && prefix.endOffset === 0
      ? extent
      : { ...extent, prefix };
  }

  /** Why this replica cannot serve a reader with this leader epoch, or null. */
  #refusal(currentLeaderEpoch: LeaderEpoch | -1): PartitionError | null {
    const { replica, hasFailed } = this.#options;
    if (hasFailed()) return 'STORAGE_FAILED';
    if (currentLeaderEpoch !== -1 && currentLeaderEpoch < replica.leaderEpoch) {
      return 'FENCED_LEADER_EPOCH';
    }
    if (currentLeaderEpoch > replica.leaderEpoch) return 'UNKNOWN_LEADER_EPOCH';
    return replica.role === 'leader' ? null : 'NOT_LEADER';
  }
}

/** The leader's state at the time of a lookup. */
type LookupView = {
  readonly log: PartitionLog;
  readonly endOffset: Offset;
  readonly leaderEpoch: LeaderEpoch;
};

function lookUpOffset(
  view: LookupView,
  query: Exclude<OffsetQuery, { kind: 'latest' }>,
): OffsetResult {
  try {
    return lookUp(view, query);
  } catch (error) {
    return offsetFailure(readErrorOf(error));
  }
}

function offsetResult(offset: Offset, timestampMs: WallMs, leaderEpoch: LeaderEpoch): OffsetResult {
  return { error: null, offset, timestampMs, leaderEpoch: offset < 0 ? -1 : leaderEpoch };
}

function offsetFailure(error: PartitionError): OffsetResult {
  return { error, offset: -1, timestampMs: -1, leaderEpoch: -1 };
}

function lookUp(
  { log, endOffset, leaderEpoch }: LookupView,
  query: Exclude<OffsetQuery, { kind: 'latest' }>,
): OffsetResult {
  if (query.kind === 'earliest') return offsetResult(log.logStartOffset, -1, leaderEpoch);
  const found =
    query.kind === 'max-timestamp'
      ? log.maxTimestamp(endOffset, query.fromOffset)
      : log.offsetForTimestamp(query.timestampMs, endOffset, query.fromOffset);
  if (found === null) return offsetResult(-1, -1, leaderEpoch);
  const result = offsetResult(found.offset, found.timestamp, found.leaderEpoch);
  return found.isRough === undefined ? result : { ...result, isRough: true };
}
