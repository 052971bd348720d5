/**
 * Reads records by offset, from this node's replica if it has them and else from the leader.
 * Competing consumers take a few records each from the same batches, so decoded pages are cached
 * briefly. One per thread.
 */
import { LograftError } from '../../base/errors.js';
import { formatPartitionKey, type PartitionKey } from '../../base/partition-key.js';
import { isPinned } from '../../base/pinned-id.js';
import type { Offset } from '../../base/units.js';
import {
  MEMORY_READ_METHOD,
  type MemoryRead,
  type MemoryRecords,
} from '../../delivery/memory/read-rpc.js';
import { recordChecksum } from '../../native/checksum.js';
import type { FetchOutcome, FetchRequest } from '../../partition/access.js';
import { validBatchBytes } from '../../partition/range-bytes.js';
import { type LogRecord, readFields } from '../../records/records.js';
import { VarintReader } from '../../records/varint.js';
import type { Backend } from '../backend.js';
import { openFields, recordPages, type StoredRecord, UnreadableBatch } from '../record-pages.js';
import { BACKOFF_MS_MAX, FAILOVER_MS_MAX } from './limits.js';
import { type CachedPage, PageCache, recordIn } from './page-cache.js';

const FETCH_BYTES_MIN = 32 << 10;
const FETCH_BYTES_MAX = 1 << 20;
/** Sizes a fetch. A wrong guess costs only further fetches, or some read-ahead. */
const RECORD_BYTES_GUESS = 1 << 10;
const PAGE_RECORDS_MAX = 16_384;
/** An empty header is two bytes in a batch, but an object here. */
const HEADERS_MAX = 2 ** 19;
const HEADER_OBJECT_BYTES = 128;
const ORDINARY_HEADERS_MAX = 64;
/** Lets a follower serve the fetch. */
export const LOCAL_RACK = { isLocal: true, nodeIds: [] };

type OffsetRun = { readonly baseOffset: Offset; readonly count: number };
type BodyBackend = Pick<
  Backend,
  'clock' | 'leaders' | 'leader' | 'fetchLocal' | 'afterMetadataChange' | 'rpc'
>;

/** The memory that an unusual number of headers takes once decoded. It counts towards limits. */
export function headerOverheadBytes({ headers }: LogRecord): number {
  return Math.max(0, headers.length - ORDINARY_HEADERS_MAX) * HEADER_OBJECT_BYTES;
}

export class BodyReader {
  readonly #backend: BodyBackend;
  readonly #cache: PageCache;
  /** One load per log at a time, since the next reader probably needs the same page. */
  readonly #loads = new Map<string, Promise<unknown>>();

  constructor(backend: BodyBackend) {
    this.#backend = backend;
    this.#cache = new PageCache(backend.clock);
  }

  /**
   * One entry per offset, with null for a record that was deleted or compacted. The result ends
   * early once it has reached `bytesMax`.
   * @throws LograftError TIMED_OUT, CORRUPT
   */
  async read(
    key: PartitionKey,
    runs: readonly OffsetRun[],
    bytesMax = Infinity,
  ): Promise<(LogRecord | null)[]> {
    const { records, error } = await this.readUntilError(key, runs, bytesMax);
    if (error !== null) throw error;
    return records;
  }

  /** Like {@link read}. An error concerns the offset after the last entry. */
  async readUntilError(key: PartitionKey, runs: readonly OffsetRun[], bytesMax = Infinity) {
    if (isPinned(key.topicId)) return this.#readMemory(key, { runs, bytesMax });
    const records: (LogRecord | null)[] = [];
    let bytes = 0;
    let overheadBytes = 0;
    let page: CachedPage | undefined;
    try {
      for (const { baseOffset, count } of runs) {
        for (let offset = baseOffset; offset < baseOffset + count; offset++) {
          if (bytes > 0 && bytes + overheadBytes >= bytesMax)
            return { records, bytes, error: null };
          if (page === undefined || offset < page.baseOffset || offset >= page.nextOffset) {
            page = await this.#pageAt(key, offset, baseOffset + count - offset);
          }
          const stored = recordIn(page, offset);
          const decoded = stored && decodeStored(stored);
          const record = decoded instanceof Promise ? await decoded : decoded;
          records.push(record);
          bytes += stored?.sizeBytes ?? 0;
          if (record) overheadBytes += headerOverheadBytes(record);
        }
      }
      return { records, bytes, error: null };
    } catch (error) {
      if (error instanceof LograftError) return { records, bytes, error };
      if (!(error instanceof UnreadableBatch)) throw error;
      return { records, bytes, error: new LograftError('CORRUPT', error.message) };
    }
  }

  #readMemory(key: PartitionKey, request: MemoryRead) {
    return new Promise<MemoryRecords & { error: LograftError | null }>((resolve) => {
      const call = { key, request, timeoutMs: FAILOVER_MS_MAX };
      this.#backend.rpc.call(MEMORY_READ_METHOD, call, (result) => {
        if (result.error === null) return resolve({ ...result.response, error: null });
        const error = new LograftError('TIMED_OUT', "the queue's node does not respond");
        resolve({ records: [], bytes: 0, error });
      });
    });
  }

  async #pageAt(key: PartitionKey, offset: Offset, count: number): Promise<CachedPage> {
    const backend = this.#backend;
    const deadlineMs = backend.clock.monotonicMs() + FAILOVER_MS_MAX;
    do {
      // With `durability=cached`, a new leader may reuse offsets.
      const leaderEpoch = backend.leaders().get(key.topicId, key.partition)?.leaderEpoch;
      const log = `${formatPartitionKey(key)}:${leaderEpoch}`;
      const cached = this.#cache.find(log, offset);
      if (cached !== undefined) return cached;
      if (this.#loads.has(log)) {
        await Promise.allSettled([this.#loads.get(log)]);
        continue;
      }
      const load = this.#load(log, key, offset, count).finally(() => this.#loads.delete(log));
      this.#loads.set(log, load);
      const page = await load;
      if (page !== null) return page;
      await new Promise<void>((resolve) => backend.afterMetadataChange(BACKOFF_MS_MAX, resolve));
    } while (backend.clock.monotonicMs() < deadlineMs);
    const message = `no replica of partition ${key.partition} can serve offset ${offset}`;
    throw new LograftError('TIMED_OUT', message);
  }

  /** Null if no replica serves the offset now. */
  async #load(log: string, key: PartitionKey, offset: Offset, count: number) {
    const backend = this.#backend;
    const request = fetchRequestFor(offset, count);
    let outcome = await new Promise<FetchOutcome>((resolve) => {
      backend.fetchLocal(key, { ...request, rack: LOCAL_RACK }, resolve);
    });
    let bytes = validBatches(outcome);
    if (bytes.length === 0) {
      outcome = await new Promise((resolve) => backend.leader(key).fetch(request, resolve));
      bytes = validBatches(outcome);
    }
    if (outcome.error === 'OFFSET_OUT_OF_RANGE' && offset < outcome.logStartOffset) {
      return { baseOffset: offset, nextOffset: outcome.logStartOffset, records: [] };
    }
    if (outcome.data !== null && bytes.length === 0) {
      throw new LograftError('CORRUPT', `the batch at offset ${offset} fails its checksum`);
    }
    const pages = recordPages(bytes, offset, PAGE_RECORDS_MAX);
    const { value: first } = await pages.next();
    await pages.return();
    if (first === undefined || first.nextOffset === offset) return null;
    const page = { ...first, baseOffset: offset };
    this.#cache.add(log, page, bytes.buffer.byteLength);
    return page;
  }
}

export function fetchRequestFor(offset: Offset, count: number): FetchRequest {
  const maxBytes = Math.min(FETCH_BYTES_MIN + count * RECORD_BYTES_GUESS, FETCH_BYTES_MAX);
  return { offset, maxBytes, isFirst: true, currentLeaderEpoch: -1 };
}

/** Unlike Kafka clients, these consumers never see the checksum. */
export function validBatches({ data }: FetchOutcome): Uint8Array {
  if (data?.kind !== 'bytes') return new Uint8Array();
  return data.bytes.subarray(0, validBatchBytes(data.bytes, recordChecksum));
}

export function decodeStored(stored: StoredRecord): LogRecord | Promise<LogRecord> {
  if (stored.fields instanceof Uint8Array) return decode(stored, stored.fields);
  return loadFields(stored).then((fields) => decode(stored, fields));
}

function decode({ offset, timestamp }: StoredRecord, fields: Uint8Array): LogRecord {
  const reader = new VarintReader(fields, 0, fields.length);
  return readFields(reader, fields.length, offset, timestamp, HEADERS_MAX);
}

/** For a compressed record that is larger than a page. */
async function loadFields(record: StoredRecord): Promise<Uint8Array> {
  const reader = await openFields(record);
  try {
    await reader.fill(record.sizeBytes);
    return reader.window.take(record.sizeBytes) as Uint8Array;
  } finally {
    await reader.close();
  }
}
