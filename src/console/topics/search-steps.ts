/** Runs the steps of a record search: for one page of messages, or repeatedly as a live tail. */
import type {
  RecordPreview,
  SearchRequest,
  SearchStep,
} from '../../frontend/http/handlers/browse/browse-types.js';
import { ApiError, requestJson } from '../api/client.js';
import { pause } from '../api/use-resource.js';
import { PAGE_ROWS } from '../ui/table.js';
import { path } from '../url.js';

export const TAIL_ROWS_MAX = 200;
const TAIL_POLL_MS = 1_000;
/** A tail waits this many times as long as its last poll took. */
const IDLE_PER_BUSY = 4;
const RETRY_MS = 1_000;
const ATTEMPTS_MAX = 5;

/** The steps so far, added up. Records are in search order. */
export type Found = SearchStep & { readonly isBackward: boolean };

/** Outlives a pause. `hasGap` tells that a poll left messages out. */
export type TailState = { until?: string; rows: readonly RecordPreview[]; hasGap: boolean };

/** Reports after each step, until there is a page of records or the search is done. */
export async function searchPage(
  topic: string,
  request: SearchRequest,
  signal: AbortSignal,
  report?: (found: Found) => void,
): Promise<Found> {
  for (let found: Found | undefined; ; ) {
    const records = found?.records ?? [];
    const cursor = found?.cursor ?? request.cursor;
    const step = await runStep(
      topic,
      { ...request, cursor, limit: PAGE_ROWS - records.length },
      signal,
    );
    found = {
      ...step,
      isBackward: request.direction !== 'forward',
      records: [...records, ...step.records],
      // Steps without records skipped no match, and may not have reached every partition.
      startCursor: found && records.length > 0 ? found.startCursor : step.startCursor,
      scannedOffsets: step.scannedOffsets + (found?.scannedOffsets ?? 0),
      unreadableBatches: step.unreadableBatches + (found?.unreadableBatches ?? 0),
      unavailablePartitions: [
        ...(found?.unavailablePartitions ?? []),
        ...step.unavailablePartitions,
      ],
    };
    report?.(found);
    if (found.isDone || found.records.length >= PAGE_ROWS) return found;
  }
}

/**
 * Each poll searches backward from the end of the log to where the last one began. So its cost is
 * one page however busy the topic is.
 */
export async function tail(
  topic: string,
  request: SearchRequest,
  signal: AbortSignal,
  state: TailState,
  report: (found: Found) => void,
): Promise<void> {
  // Without conditions, one page finds the end of every partition quickly.
  const { partition, isolation } = request;
  state.until ??= (await searchPage(topic, { partition, isolation }, signal)).startCursor;
  while (!signal.aborted) {
    const startMs = performance.now();
    const found: Found = await searchPage(topic, { ...request, until: state.until }, signal);
    state.until = found.startCursor;
    state.rows = [...found.records, ...state.rows].slice(0, TAIL_ROWS_MAX);
    state.hasGap ||= !found.isDone;
    report({ ...found, records: state.rows });
    await pause(Math.max(TAIL_POLL_MS, IDLE_PER_BUSY * (performance.now() - startMs)), signal);
  }
}

/** A step changes nothing, so unlike other POSTs it is repeated when its node fails. */
async function runStep(topic: string, body: SearchRequest, signal: AbortSignal) {
  for (let attempt = 1; ; attempt++) {
    try {
      return await requestJson<SearchStep>('POST', path`/topics/${topic}/search`, { body, signal });
    } catch (error) {
      if (!(error instanceof ApiError && [0, 429, 503].includes(error.status))) throw error;
      if (attempt === ATTEMPTS_MAX)
        throw error.status === 0 ? new Error('No node responds.') : error;
      await pause(RETRY_MS, signal);
    }
  }
}
