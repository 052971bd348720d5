/**
 * Streams raw record batches, from the one containing an offset up to the high watermark or a given
 * end. The length is known in advance unless it follows or filters the log. This path serves
 * partitions on other threads and nodes, so it copies one fetch at a time through memory.
 */
import type { PartitionKey } from '../../../../base/partition-key.js';
import type { Offset } from '../../../../base/units.js';
import type { Extent, FetchData, FetchOutcome } from '../../../../partition/access.js';
import { BATCH_HEADER_BYTES, nextOffsetOf, readBatchHeader } from '../../../../records/batch.js';
import { filterBatches } from '../../../../records/batch-filter.js';
import type { HttpContext } from '../context.js';
import {
  fetchFrom,
  LEADER_MS_MAX,
  waitForRecords,
  type StartOffset,
  resolveOffset,
  visibleEnd,
} from './leader-reads.js';
import { retryOnLeaderChange } from '../../../../service/leader-retry.js';
import { outOfRange, partitionProblem, Problem } from '../problem.js';

export type { Extent, FetchOutcome };

/** A range of batches in a segment file of this shard. */
export type BatchRange = Extract<FetchData, { kind: 'range' }>['range'];

export type StreamQuery = {
  readonly offset: StartOffset;
  /** Includes the batches that end at or before this offset; null means the high watermark. */
  readonly end: Offset | null;
  /** Whether to continue with new records until the client disconnects. */
  readonly isFollowing: boolean;
  /** Sends only the batches with committed records, up to the last stable offset. */
  readonly isReadCommitted?: boolean;
};

/** Whether the response has a known length, and so a validator and byte ranges. */
export function isSized({ isFollowing, isReadCommitted }: StreamQuery): boolean {
  return !isFollowing && isReadCommitted !== true;
}

/**
 * Identifies the bytes of an extent at `offset`. A fetch must report the same, or it does not
 * continue the extent. Undefined for batches as they were written, which all replicas share.
 */
export function fingerprintAt({ prefix }: Extent, offset: Offset): string | undefined {
  return prefix !== undefined && offset < prefix.endOffset ? prefix.fingerprint : undefined;
}

/** Determines the offsets and the length of a stream. Throws Problem. */
export async function extentOf(
  context: HttpContext,
  group: PartitionKey,
  { offset, end, isReadCommitted = false }: StreamQuery,
): Promise<Extent> {
  const from = await resolveOffset(context, group, offset, isReadCommitted);
  const deadlineMs = context.clock.monotonicMs() + LEADER_MS_MAX;
  const extent = await retryOnLeaderChange<Extent>(context, deadlineMs, (done) => {
    context.leader(group).extent({ offset: from, endOffset: end, isReadCommitted }, done);
  });
  if (extent.error === null) return extent;
  if (extent.error === 'OFFSET_OUT_OF_RANGE') throw outOfRange(extent, from);
  throw partitionProblem(extent.error, null);
}

/** Yields the bytes of an extent and, if following, of later batches. Throws Problem. */
export async function* streamPieces(
  context: HttpContext,
  group: PartitionKey,
  extent: Extent,
  query: StreamQuery,
  gone: AbortSignal,
): AsyncGenerator<Uint8Array> {
  const { firstOffset, nextOffset } = extent;
  const { isFollowing, isReadCommitted = false } = query;
  let offset = firstOffset;
  while (!gone.aborted) {
    if (!isFollowing && offset >= nextOffset) return;
    await context.quota.wait('fetch', gone);
    if (gone.aborted) return;
    const outcome = await fetchFrom(context, group, { offset, isReadCommitted });
    const { data, aborted } = outcome;
    if (isSized(query) && outcome.prefixFingerprint !== fingerprintAt(extent, offset)) {
      throw new Problem(409, 'LOG_COMPACTED', 'the log was compacted during the download');
    }
    if (data === null || data.kind !== 'bytes') {
      const end = Math.max(visibleEnd(outcome, isReadCommitted), offset);
      await waitForRecords(context, group, { offset: end, isReadCommitted }, Infinity, gone);
      continue;
    }
    const piece = batchesBelow(data.bytes, isFollowing ? Infinity : nextOffset);
    if (piece.nextOffset <= offset) return;
    context.sent(group.topicId, piece.length, piece.nextOffset - offset);
    offset = piece.nextOffset;
    const batches = data.bytes.subarray(0, piece.length);
    const sent = isReadCommitted ? filterBatches(batches, aborted) : batches;
    if (sent === null) throw partitionProblem('CORRUPT_MESSAGE', null);
    if (sent.length > 0) yield sent;
  }
}

/** The batches that end at or before `end`. */
function batchesBelow(bytes: Uint8Array, end: Offset): { length: number; nextOffset: Offset } {
  let length = 0;
  let nextOffset = -1;
  while (length + BATCH_HEADER_BYTES <= bytes.length) {
    const header = readBatchHeader(bytes, length);
    if (length + header.sizeBytes > bytes.length || nextOffsetOf(header) > end) break;
    length += header.sizeBytes;
    nextOffset = nextOffsetOf(header);
  }
  return { length, nextOffset };
}
