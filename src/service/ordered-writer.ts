/**
 * Appends a thread's records to each partition in order and at most once, across leader changes.
 *
 * A partition has one batch in flight, and what arrives meanwhile forms the next one. So nothing
 * overtakes a batch that is retried, or that is halved to find the records that a limit refuses.
 * Only the clear of a retained message overtakes other publishers' writes that wait for disk space.
 */
import { formatPartitionKey, type PartitionKey } from '../base/partition-key.js';
import type { MonotonicMs, TopicId } from '../base/units.js';
import { recordChecksum } from '../native/checksum.js';
import { INTERNAL_ERROR_TEXT } from '../observability/error-boundary.js';
import type { PartitionError, ProduceOutcome } from '../partition/access.js';
import { encodeBatch, type RecordInput } from '../records/batch.js';
import { isRetainedClear } from '../records/retained-clear.js';
import type { Backend } from './backend.js';

const BATCH_BYTES_MAX = 512 * 1024;
/** A fan-out shares one record until it is encoded for each queue. This bounds the copies. */
const IN_FLIGHT_BYTES_MAX = 64 * 1024 * 1024;
const RETRY_MS = 50;
const LOW_DISK_RETRY_MS = 250;
const DELETION_CHECK_MS = 1_000;

/** Nothing was appended, and part of the batch may be accepted. */
const REFUSALS: readonly PartitionError[] = ['QUEUE_FULL', 'MESSAGE_TOO_LARGE', 'INVALID_RECORD'];
/** Nothing was appended, and the cause may pass. */
const TRANSIENT: readonly PartitionError[] = [
  'NOT_LEADER',
  'UNKNOWN_PARTITION',
  'NOT_ENOUGH_REPLICAS',
];

export type WriteResult = Pick<ProduceOutcome, 'error' | 'message'>;

/** No error: the queue would have dropped the record a moment later. */
export const QUEUE_DELETED: WriteResult = { error: null, message: 'the queue was deleted' };

export type OrderedWrite = {
  /** Must not change until `done`. */
  readonly record: RecordInput;
  /** Further records, which go into the same batch. `bytes` includes them. */
  readonly rest?: readonly RecordInput[];
  readonly bytes: number;
  deadlineMs: MonotonicMs;
  /** Identifies the writes that this one never overtakes. Without it, it overtakes none. */
  readonly publisher?: object;
  /** Called whenever low disk space holds the write back. Returns its new deadline. */
  readonly onLowDisk?: ((deadlineMs: MonotonicMs) => MonotonicMs) | undefined;
  /** Runs once per partition. */
  done(result: WriteResult, key: PartitionKey): void;
};

export type WriterBackend = Pick<
  Backend,
  'clock' | 'leader' | 'afterMetadataChange' | 'reportError'
>;

type Backlog = {
  readonly key: PartitionKey;
  /** Starts with the batch in flight. Empty once the backlog is removed. */
  readonly writes: OrderedWrite[];
  countMax: number;
};

export class OrderedWriter {
  readonly #backend: WriterBackend;
  readonly #exists: (topicId: TopicId) => boolean;
  readonly #isHeld: boolean;
  readonly #backlogs = new Map<string, Backlog>();
  /** The backlogs that have no batch in flight and are not backing off. */
  readonly #ready = new Set<Backlog>();
  /** Can be reused, because `produce` copies. */
  readonly #scratch = Buffer.allocUnsafeSlow(2 * BATCH_BYTES_MAX);
  /** Saves building and hashing a name for each message of a burst. May have been removed. */
  #recent: Backlog | undefined;
  #inFlightBytes = 0;
  #isScheduled = false;
  #isWatching = false;

  /** With `isHeld`, it writes scheduled messages to holding topics. */
  constructor(
    backend: WriterBackend,
    exists: (topicId: TopicId) => boolean,
    { isHeld = false } = {},
  ) {
    this.#backend = backend;
    this.#exists = exists;
    this.#isHeld = isHeld;
  }

  /** Never completes the write before it returns. */
  add(key: PartitionKey, write: OrderedWrite): void {
    const recent = this.#recent;
    const isSame = recent?.key.topicId === key.topicId && recent.key.partition === key.partition;
    if (isSame && recent.writes.length > 0) return void recent.writes.push(write);
    const name = formatPartitionKey(key);
    const existing = this.#backlogs.get(name);
    this.#recent = existing;
    if (existing !== undefined) return void existing.writes.push(write);
    const backlog = { key, writes: [write], countMax: Infinity };
    this.#backlogs.set(name, backlog);
    this.#resume(backlog);
    this.#watchDeletions();
  }

  #resume(backlog: Backlog): void {
    if (backlog.writes.length > 0) this.#ready.add(backlog);
    if (this.#isScheduled || this.#ready.size === 0) return;
    this.#isScheduled = true;
    this.#backend.clock.soon(() => {
      this.#isScheduled = false;
      for (const next of [...this.#ready]) {
        if (this.#inFlightBytes >= IN_FLIGHT_BYTES_MAX) return;
        if (this.#ready.delete(next)) this.#send(next);
      }
    });
  }

  #send(backlog: Backlog): void {
    const { clock } = this.#backend;
    const { records, count } = nextBatch(backlog);
    const { deadlineMs } = backlog.writes[count - 1] as OrderedWrite;
    let batch: Uint8Array;
    try {
      batch = encodeBatch({ records }, recordChecksum, (size) =>
        size > this.#scratch.length ? Buffer.allocUnsafe(size) : this.#scratch.subarray(0, size),
      );
    } catch (error) {
      return this.#isolate(backlog, count, error);
    }
    const { length } = batch;
    const timeoutMs = Math.max(RETRY_MS, Math.ceil(deadlineMs - clock.monotonicMs()));
    const options = { acks: -1, timeoutMs, isIdempotent: true, isHeld: this.#isHeld } as const;
    this.#inFlightBytes += length;
    this.#backend.leader(backlog.key).produce(batch, 0, length, options, (outcome) => {
      const { error } = outcome;
      this.#inFlightBytes -= length;
      if (error === 'STORAGE_FULL') return this.#awaitSpace(backlog, count, outcome);
      const nowMs = clock.monotonicMs();
      if (error !== null && TRANSIENT.includes(error) && nowMs < deadlineMs) {
        // Otherwise each new write would extend the wait of those before it.
        const expiredCount = backlog.writes.findIndex((write) => nowMs < write.deadlineMs);
        if (expiredCount > 0) this.#complete(backlog, expiredCount, outcome);
        clock.after(RETRY_MS, () => this.#resume(backlog));
        return;
      }
      if (error === null) backlog.countMax *= 2;
      if (error !== null && REFUSALS.includes(error) && count > 1) backlog.countMax = count >> 1;
      else this.#complete(backlog, count, outcome);
      this.#resume(backlog);
    });
  }

  /** Each write waits until its own deadline, which its publisher may extend. */
  #awaitSpace(backlog: Backlog, count: number, refusal: WriteResult): void {
    const { clock } = this.#backend;
    const nowMs = clock.monotonicMs();
    const expired: OrderedWrite[] = [];
    // Clears may use the headroom, so they get a batch of their own, unless this was one.
    const mayOvertake = !backlog.writes.slice(0, count).every(isClear);
    const clears: OrderedWrite[] = [];
    const waiting = new Set<object | undefined>();
    for (const write of backlog.writes.splice(0)) {
      write.deadlineMs = write.onLowDisk?.(write.deadlineMs) ?? write.deadlineMs;
      if (mayOvertake && isClear(write) && !waiting.has(write.publisher)) clears.push(write);
      else if (nowMs >= write.deadlineMs) expired.push(write);
      else {
        backlog.writes.push(write);
        waiting.add(write.publisher);
      }
    }
    if (clears.length > 0) {
      for (const write of [...clears, ...backlog.writes.splice(0)]) backlog.writes.push(write);
      backlog.countMax = clears.length;
    }
    const name = formatPartitionKey(backlog.key);
    if (backlog.writes.length === 0 && this.#backlogs.get(name) === backlog) {
      this.#backlogs.delete(name);
    }
    for (const write of expired) write.done(refusal, backlog.key);
    if (clears.length > 0) this.#resume(backlog);
    else clock.after(LOW_DISK_RETRY_MS, () => this.#resume(backlog));
  }

  /** Halves the batch until the record that cannot be encoded fails alone. */
  #isolate(backlog: Backlog, count: number, error: unknown): void {
    if (count > 1) backlog.countMax = count >> 1;
    else {
      this.#backend.reportError('request', error);
      this.#complete(backlog, 1, { error: 'INVALID_RECORD', message: INTERNAL_ERROR_TEXT });
    }
    this.#resume(backlog);
  }

  #complete(backlog: Backlog, count: number, result: WriteResult): void {
    const { key, writes } = backlog;
    if (writes.length === 0) return;
    const completed = writes.splice(0, count);
    if (writes.length === 0) {
      this.#backlogs.delete(formatPartitionKey(key));
      this.#ready.delete(backlog);
    }
    for (const write of completed) write.done(result, key);
  }

  /** A deleted partition has no leader, so its batch would wait until the deadline. */
  #watchDeletions(): void {
    if (this.#isWatching || this.#backlogs.size === 0) return;
    this.#isWatching = true;
    this.#backend.afterMetadataChange(DELETION_CHECK_MS, () => {
      this.#isWatching = false;
      for (const backlog of [...this.#backlogs.values()]) {
        if (this.#exists(backlog.key.topicId)) continue;
        this.#complete(backlog, Infinity, QUEUE_DELETED);
      }
      this.#watchDeletions();
    });
  }
}

function isClear({ publisher, record }: OrderedWrite): boolean {
  return publisher !== undefined && isRetainedClear(record);
}

/** `count` is the number of writes. */
function nextBatch({ writes, countMax }: Backlog): { records: RecordInput[]; count: number } {
  const records: RecordInput[] = [];
  let total = 0;
  let count = 0;
  for (const { record, rest, bytes } of writes) {
    total += bytes;
    if (count >= countMax || (total > BATCH_BYTES_MAX && count > 0)) break;
    count++;
    records.push(record);
    if (rest !== undefined) for (const next of rest) records.push(next);
  }
  return { records, count };
}
