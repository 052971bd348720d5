/**
 * Reads partitions by offset, time or key, for a front end whose clients keep their own positions
 * and do not follow leaders: `service.logs`. It returns only committed records. Calls reject with
 * AccessDenied, or LograftError NOT_FOUND, TIMED_OUT or CORRUPT.
 */
import { LograftError } from '../../base/errors.js';
import type { PartitionKey } from '../../base/partition-key.js';
import type { MonotonicMs, Offset, WallMs } from '../../base/units.js';
import type { Extent } from '../../partition/access.js';
import type { LogRecord } from '../../records/records.js';
import type { Access } from '../access/access.js';
import type { Backend } from '../backend.js';
import { retryOnLeaderChange } from '../leader-retry.js';
import { searchNewest, type Wanted } from '../queues/search.js';
import { offsetAt, queryOffset } from '../queues/start-offsets.js';
import { decodeStored } from '../delivery/body-reader.js';
import { type LogPage, pageReaderOf } from './page-reader.js';

const ELECTION_WAIT_MS = 2_500;

export type Search = Wanted & {
  readonly fromMs: WallMs;
  readonly untilMs: WallMs;
  readonly deadlineMs: MonotonicMs;
};

export class PartitionLogs {
  readonly #backend: Backend;
  readonly #access: Access;

  constructor(backend: Backend, access: Access) {
    this.#backend = backend;
    this.#access = access;
  }

  /** At least `countWanted` records if they are small. The caller accounts for what it sends. */
  async read(key: PartitionKey, offset: Offset, countWanted: number): Promise<LogPage> {
    const deadlineMs = this.#backend.clock.monotonicMs() + ELECTION_WAIT_MS;
    this.#authorize('READ', key);
    return pageReaderOf(this.#backend).read(key, offset, countWanted, deadlineMs);
  }

  /** Null if the offset has no readable record. */
  async record(key: PartitionKey, offset: Offset): Promise<LogRecord | null> {
    const [first] = offset < 0 ? [] : (await this.read(key, offset, 1)).records;
    return first?.offset === offset ? decodeStored(first) : null;
  }

  /** Calls `wake` once, when there may be a record at `offset`. Returns a cancel function. */
  onRecords(key: PartitionKey, offset: Offset, wake: () => void): () => void {
    this.#authorize('READ', key);
    return pageReaderOf(this.#backend).onRecords(key, offset, wake);
  }

  async startOffset(key: PartitionKey): Promise<Offset> {
    this.#authorize('DESCRIBE', key);
    return (await queryOffset(this.#backend, key, { kind: 'earliest' })).offset;
  }

  /** The last stable offset. */
  async endOffset(key: PartitionKey): Promise<Offset> {
    this.#authorize('DESCRIBE', key);
    const query = { kind: 'latest', isReadCommitted: true } as const;
    return (await queryOffset(this.#backend, key, query)).offset;
  }

  /** The first record at or after the time, or else the end of the log. */
  async offsetAt(key: PartitionKey, timestampMs: WallMs): Promise<Offset> {
    this.#authorize('DESCRIBE', key);
    return offsetAt(this.#backend, key, Math.min(timestampMs, Number.MAX_SAFE_INTEGER));
  }

  /** The size of the log, or null if its first records have been deleted. */
  async bytesIfWhole(key: PartitionKey): Promise<number | null> {
    this.#authorize('DESCRIBE', key);
    const backend = this.#backend;
    const deadlineMs = backend.clock.monotonicMs() + ELECTION_WAIT_MS;
    const { error, bytes } = await retryOnLeaderChange<Extent>(backend, deadlineMs, (done) =>
      backend.leader(key).extent({ offset: 0, endOffset: null }, done),
    );
    if (error === null || error === 'OFFSET_OUT_OF_RANGE') return error === null ? bytes : null;
    throw new LograftError('TIMED_OUT', `partition ${key.partition} is unavailable (${error})`);
  }

  /** The newest matches. `isComplete` is false if a limit ended the search. */
  async search(key: PartitionKey, { by, value, countMax, fromMs, untilMs, deadlineMs }: Search) {
    this.#authorize('READ', key);
    const [startOffset, endOffset] = await Promise.all([
      this.offsetAt(key, fromMs),
      this.offsetAt(key, untilMs + 1),
    ]);
    const range = { startOffset, endOffset };
    return searchNewest(this.#backend, key, { by, value, countMax }, deadlineMs, range);
  }

  #authorize(operation: 'READ' | 'DESCRIBE', { topicId }: PartitionKey): void {
    const topic = this.#backend.image().topicsById.get(topicId);
    if (topic === undefined) throw new LograftError('NOT_FOUND', 'the topic has been deleted');
    this.#access.require(operation, 'TOPIC', topic.name);
  }
}
