/**
 * Response headers and `Range` support (RFC 9110 §14) for raw streams. A request with multiple
 * ranges or an unknown unit gets the whole stream, as the standard allows.
 */
import { Problem } from './handlers/problem.js';
import { type Extent, isSized, type StreamQuery } from './handlers/read/stream.js';

export const BATCHES_TYPE = 'application/vnd.lograft.batches';

/** `end` is exclusive. */
export type ByteRange = { readonly start: number; readonly end: number };

/** Returns null to select the whole stream. */
export function byteRange(
  header: string | null | undefined,
  bytes: number,
): ByteRange | null | 'unsatisfiable' {
  const found = /^bytes=(\d{0,15})-(\d{0,15})$/.exec(header ?? '');
  if (found === null) return null;
  const [, first = '', last = ''] = found;
  if (first === '' && last === '') return null;
  if (first === '') {
    const length = Math.min(Number(last), bytes);
    return length === 0 ? 'unsatisfiable' : { start: bytes - length, end: bytes };
  }
  const start = Number(first);
  const end = last === '' ? bytes : Math.min(Number(last) + 1, bytes);
  if (last !== '' && Number(last) < start) return null;
  return start >= bytes ? 'unsatisfiable' : { start, end };
}

export function rangeProblem(bytes: number): Problem {
  const text = `the stream has ${bytes} bytes`;
  return new Problem(416, 'RANGE_NOT_SATISFIABLE', text, { bytes });
}

export function streamHeaders(
  extent: Extent,
  range: ByteRange | null,
  query: StreamQuery,
  etag: string,
): Record<string, string | number> {
  const { firstOffset, nextOffset, bytes, leaderEpoch, highWatermark, logStartOffset } = extent;
  return {
    'content-type': BATCHES_TYPE,
    'cache-control': 'no-store',
    'lograft-first-offset': firstOffset,
    ...(isSized(query) ? { etag, 'lograft-next-offset': nextOffset } : {}),
    'lograft-leader-epoch': leaderEpoch,
    'lograft-high-watermark': highWatermark,
    'lograft-log-start-offset': logStartOffset,
    ...(isSized(query) ? lengthHeaders(range, bytes) : {}),
  };
}

function lengthHeaders(range: ByteRange | null, bytes: number): Record<string, string | number> {
  if (range === null) return { 'content-length': bytes, 'accept-ranges': 'bytes' };
  const { start, end } = range;
  return {
    'content-length': end - start,
    'content-range': `bytes ${start}-${end - 1}/${bytes}`,
    'accept-ranges': 'bytes',
  };
}

export async function* skipBytes(
  pieces: AsyncIterable<Uint8Array>,
  { start, end }: ByteRange,
): AsyncGenerator<Uint8Array> {
  let at = 0;
  for await (const piece of pieces) {
    const from = Math.max(start - at, 0);
    const to = Math.min(end - at, piece.length);
    at += piece.length;
    if (from < to) yield piece.subarray(from, to);
    if (at >= end) return;
  }
}

/** Prefetches the next piece while the current one is being sent. */
export async function* readAhead(pieces: AsyncGenerator<Uint8Array>): AsyncGenerator<Uint8Array> {
  let next = pieces.next();
  try {
    for (;;) {
      const { value, done } = await next;
      if (done === true) return;
      next = pieces.next();
      // Prevents an unhandled rejection if the consumer stops before awaiting it.
      next.catch(() => undefined);
      yield value;
    }
  } finally {
    await pieces.return(undefined);
  }
}
