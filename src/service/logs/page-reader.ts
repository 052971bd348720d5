/**
 * Reads pages of committed records, from this node's replica if it has them and else from the
 * leader. A batch may span many small reads, so its page is cached briefly. One per thread. It
 * checks no ACLs.
 */
import { LograftError } from '../../base/errors.js';
import { FORWARDED_CALLS_MAX } from '../../base/limits.js';
import { formatPartitionKey, type PartitionKey } from '../../base/partition-key.js';
import type { MonotonicMs, Offset } from '../../base/units.js';
import type { FetchOutcome } from '../../partition/access.js';
import type { Backend } from '../backend.js';
import { fetchRequestFor, LOCAL_RACK, validBatches } from '../delivery/body-reader.js';
import { type CachedPage, PageCache } from '../delivery/page-cache.js';
import { retryOnLeaderChange } from '../leader-retry.js';
import { perThread } from '../per-thread.js';
import { recordPages, UnreadableBatch } from '../record-pages.js';

const PAGE_RECORDS_MAX = 4_096;
/** Leaves RPC calls for writes. Further readers check at an interval. */
const POLLS_MAX = FORWARDED_CALLS_MAX / 8;
const POLL_INTERVAL_MS = 500;

/** Outside the log, it has no records and `nextOffset` is the nearest end. */
export type LogPage = CachedPage & {
  readonly isOutOfRange: boolean;
  readonly logStartOffset: Offset;
  /** The last stable offset, which may be slightly out of date. */
  readonly endOffset: Offset;
};

export const pageReaderOf = perThread((backend: Backend) => new PageReader(backend));

class PageReader {
  readonly #backend: Backend;
  readonly #cache: PageCache<LogPage>;
  readonly #polls = new Set<() => void>();

  constructor(backend: Backend) {
    this.#backend = backend;
    this.#cache = new PageCache(backend.clock);
  }

  async read(
    key: PartitionKey,
    offset: Offset,
    countWanted: number,
    deadlineMs: MonotonicMs,
  ): Promise<LogPage> {
    // With `durability=cached`, a new leader may reuse offsets.
    const leaderEpoch = this.#backend.leaders().get(key.topicId, key.partition)?.leaderEpoch;
    const log = `${formatPartitionKey(key)}:${leaderEpoch}`;
    const cached = this.#cache.find(log, offset);
    if (cached !== undefined) {
      return { ...cached, records: cached.records.filter((record) => record.offset >= offset) };
    }
    const { outcome, bytes } = await this.#fetch(key, offset, countWanted, deadlineMs);
    const page = await pageOf(outcome, bytes, offset);
    if (page.records.length > countWanted) this.#cache.add(log, page, bytes.buffer.byteLength);
    return page;
  }

  onRecords(key: PartitionKey, offset: Offset, wake: () => void): () => void {
    if (this.#polls.size >= POLLS_MAX) return this.#backend.clock.wake(POLL_INTERVAL_MS, wake);
    const end = (): void => {
      if (this.#polls.delete(end)) wake();
    };
    this.#polls.add(end);
    const cancel = this.#backend.leader(key).onAdvance(offset, end, false, true);
    return () => {
      if (this.#polls.delete(end)) cancel();
    };
  }

  async #fetch(key: PartitionKey, offset: Offset, count: number, deadlineMs: MonotonicMs) {
    const backend = this.#backend;
    const request = { ...fetchRequestFor(offset, count), isReadCommitted: true };
    let outcome = await new Promise<FetchOutcome>((done) => {
      backend.fetchLocal(key, { ...request, rack: LOCAL_RACK }, done);
    });
    const bytes = validBatches(outcome);
    if (bytes.length > 0) return { outcome, bytes };
    outcome = await retryOnLeaderChange<FetchOutcome>(backend, deadlineMs, (done) =>
      backend.leader(key).fetch(request, done),
    );
    if (outcome.error === null || outcome.error === 'OFFSET_OUT_OF_RANGE') {
      return { outcome, bytes: validBatches(outcome) };
    }
    const message = `partition ${key.partition} is unavailable (${outcome.error})`;
    throw new LograftError('TIMED_OUT', message);
  }
}

async function pageOf(outcome: FetchOutcome, bytes: Uint8Array, offset: Offset): Promise<LogPage> {
  const { logStartOffset } = outcome;
  const isOutOfRange = outcome.error !== null;
  const endOffset = isOutOfRange ? outcome.highWatermark : outcome.lastStableOffset;
  const bounds = { baseOffset: offset, logStartOffset, endOffset, isOutOfRange };
  if (outcome.data === null) {
    const nearest = offset < logStartOffset ? logStartOffset : endOffset;
    return { ...bounds, records: [], nextOffset: isOutOfRange ? nearest : offset };
  }
  const pages = recordPages(bytes, offset, PAGE_RECORDS_MAX, outcome.aborted);
  try {
    const { value: first } = await pages.next();
    if (first !== undefined && bytes.length > 0) return { ...bounds, ...first };
    throw new LograftError('CORRUPT', `the batch at offset ${offset} fails its checksum`);
  } catch (error) {
    throw error instanceof UnreadableBatch ? new LograftError('CORRUPT', error.message) : error;
  } finally {
    await pages.return();
  }
}
