/**
 * Decides which bytes a request for /stream gets, so that a resumed download continues the bytes
 * it began with (RFC 9110 §13.1.5). The same URL starts at another batch after a trim, and in
 * another log after the topic is re-created. Pure; shared by the fast path and the Fastify route.
 *
 *     ETag: "topicId.partition.firstOffset.nextOffset.bytes[.fingerprint]"
 *
 * The tag names no node or leader, so any node can resume. It names the end, so that a download can
 * be completed while the log grows: If-Range selects the extent that the tag was issued for.
 * For a stream that starts in the compacted prefix, it also names the prefix's fingerprint.
 */
import type { PartitionKey } from '../../base/partition-key.js';
import type { Offset } from '../../base/units.js';
import { Problem } from './handlers/problem.js';
import { type Extent, fingerprintAt, isSized, type StreamQuery } from './handlers/read/stream.js';
import { type ByteRange, byteRange, rangeProblem } from './stream-range.js';

export type StreamRequest = StreamQuery & {
  readonly group: PartitionKey;
  /** The headers Range and If-Range. */
  readonly range: string | null;
  readonly ifRange: string | null;
  /** An earlier topic of this name was deleted. */
  readonly isNameReused: boolean;
};

/** A null range is the whole extent. */
export type StreamSelection = { readonly extent: Extent; readonly range: ByteRange | null };

const ETAG = /^"[\w-]+\.\d+\.\d+\.(\d+)\.\d+(\.[^"]+)?"$/;
/** What `curl -C -` and `wget -c` send. */
const RESUMING_RANGE = /^bytes=0*[1-9]\d*-$/;

export function etagOf({ topicId, partition }: PartitionKey, extent: Extent): string {
  const { firstOffset, nextOffset, bytes } = extent;
  const fingerprint = fingerprintAt(extent, firstOffset);
  const suffix = fingerprint === undefined ? '' : `.${fingerprint}`;
  return `"${topicId}.${partition}.${firstOffset}.${nextOffset}.${bytes}${suffix}"`;
}

/** The end offset in If-Range, if the log has grown past it; otherwise null. */
export function earlierEndOf({ ifRange }: StreamRequest, current: Extent): Offset | null {
  const end = Number(ETAG.exec(ifRange ?? '')?.[1]);
  return end < current.nextOffset ? end : null;
}

/** `tagged` is the extent up to {@link earlierEndOf}, or `current` if that is null. */
export function selectBytes(
  request: StreamRequest,
  current: Extent,
  tagged: Extent,
): StreamSelection | Problem {
  const whole = { extent: current, range: null };
  if (!isSized(request) || request.range === null) return whole;
  if (request.ifRange !== null) {
    if (request.ifRange !== etagOf(request.group, tagged)) return whole;
  } else if (RESUMING_RANGE.test(request.range)) {
    const risk = resumeRisk(request, current);
    // Not 200, whose first bytes wget would skip, and not 416, which curl takes for "complete".
    if (risk !== null) return new Problem(428, 'IF_RANGE_REQUIRED', risk);
  }
  const range = byteRange(request.range, tagged.bytes);
  if (range === 'unsatisfiable') return rangeProblem(tagged.bytes);
  return range === null ? whole : { extent: tagged, range };
}

/** Why an earlier response for this URL may have begun with other bytes; null if it cannot have. */
function resumeRisk({ offset, isNameReused }: StreamRequest, extent: Extent): string | null {
  const remedy = 'to resume, send the ETag of the first response as If-Range';
  if (isNameReused) return `the topic was deleted and created again: ${remedy}`;
  if (extent.prefix !== undefined) return `the topic is compacted: ${remedy}`;
  if (typeof offset === 'number' || extent.firstOffset === 0) return null;
  const moved = `the start of this stream has moved to offset ${extent.firstOffset}`;
  return `${moved}: ${remedy}, or its Lograft-First-Offset as ?offset=`;
}
