/**
 * The attribute indexes of a shard: builds them in bounded steps and serves calls from them. A
 * leader indexes on demand. Other replicas catch up on a tick, so appends pay nothing for it.
 * Runs on the shard thread.
 */
import type { TimerClock } from '../../base/clock.js';
import { LograftError } from '../../base/errors.js';
import type { PartitionKey } from '../../base/partition-key.js';
import type { Offset } from '../../base/units.js';
import type { Disk } from '../../log/disk/disk.js';
import type { Partition } from '../../partition/partition.js';
import { PageCache } from './chunks/page-cache.js';
import { CorruptChunk } from './chunks/sealed-chunk.js';
import { find, type FindRequest, type Found } from './find.js';
import { type CallOptions, PendingCall } from './pending-call.js';
import { ChunkFiles } from './replica/chunk-files.js';
import { CodecNotLoaded } from './replica/decompressors.js';
import { ReplicaIndex } from './replica/replica-index.js';
import { type RecordPorts, ReplicaRecords } from './replica/replica-records.js';
import type { SourceCall, SourceResponse } from './source-rpc.js';

const CHUNK_ROWS_MAX = 16_384;
/** A few milliseconds. */
const STEP_WORK = 400_000;
/** For an operator's requests. */
const INSPECTION_WORK = 8 * STEP_WORK;
/** A shard's memory is the sum of these three, and about 5 KB for each sealed chunk. */
const ROW_CACHE_BYTES = 6 << 20;
const LOOKUP_CACHE_BYTES = 32 << 20;
const OPEN_ROWS_MAX = 131_072;
const CLOCK_JUMP_MS = 1_000;

export type IndexHostOptions = RecordPorts & {
  readonly disk: Disk;
  readonly clock: TimerClock;
  /** The lowest start offset of the partition's subscriptions, or null without any. */
  readonly startOffsetOf: (key: PartitionKey) => Offset | null;
  readonly onFilterError: CallOptions['onFilterError'];
  readonly chunkRowsMax?: number;
};

type Hosted = {
  readonly partition: Partition;
  readonly index: ReplicaIndex;
  readonly calls: Set<PendingCall>;
};

export class IndexHost {
  readonly #options: IndexHostOptions;
  readonly #caches = {
    rows: new PageCache(ROW_CACHE_BYTES),
    lookups: new PageCache(LOOKUP_CACHE_BYTES),
  };
  readonly #hosted = new Map<Partition, Hosted>();
  /** Those that need a step, in turn. */
  readonly #queue = new Set<Hosted>();
  #isScheduled = false;
  /** At least the number of rows in open chunks. */
  #openRowCount = 0;
  #clockOffsetMs: number;

  constructor(options: IndexHostOptions) {
    const { clock } = options;
    this.#options = options;
    this.#clockOffsetMs = clock.wallMs() - clock.monotonicMs();
  }

  /** Call for a replica whose log may have changed. */
  follow(partition: Partition): void {
    const hosted = this.#maybeHost(partition);
    if (hosted !== undefined) this.#enqueue(hosted);
  }

  subscriptionsChanged(partition: Partition): void {
    const startOffset = this.#options.startOffsetOf(partition.group);
    this.#hosted.get(partition)?.index.cover(startOffset ?? Infinity);
    this.follow(partition);
  }

  /** Deletes the indexes that no subscription needs any more. */
  prune(): void {
    for (const hosted of this.#hosted.values()) {
      if (this.#options.startOffsetOf(hosted.partition.group) !== null) continue;
      this.#release(hosted);
      if (hosted.partition.failure === null) hosted.index.removeFiles();
    }
  }

  /** Deletes the files of a replica whose last subscription was deleted while it was closed. */
  removeOrphans(partition: Partition): void {
    if (partition.failure !== null || this.#maybeHost(partition) !== undefined) return;
    const files = new ChunkFiles(this.#options.disk, partition.log.directory, this.#caches);
    for (const baseOffset of files.list()) files.removeLater(baseOffset);
  }

  /** Timers do not follow a jump of the wall clock, so that ends the long polls. */
  tick(): void {
    const { clock } = this.#options;
    const before = this.#clockOffsetMs;
    this.#clockOffsetMs = clock.wallMs() - clock.monotonicMs();
    if (this.#clockOffsetMs - before < CLOCK_JUMP_MS) return;
    for (const { calls } of this.#hosted.values()) for (const call of calls) call.stopWaiting();
  }

  /** Responds in a later step, which serves all of the partition's calls with one log read. */
  serve(
    partition: Partition,
    call: SourceCall,
    done: (response: SourceResponse | null) => void,
  ): (() => void) | undefined {
    const hosted = isServing(partition) ? this.#maybeHost(partition) : undefined;
    if (hosted === undefined) return void done(null);
    const pending = new PendingCall({
      call,
      partition,
      clock: this.#options.clock,
      onFilterError: this.#options.onFilterError,
      wake: () => this.#enqueue(hosted),
      respond: (response) => {
        hosted.calls.delete(pending);
        done(response);
      },
    });
    hosted.calls.add(pending);
    this.#enqueue(hosted);
    return () => pending.end(null);
  }

  find(partition: Partition, request: FindRequest, done: (found: Found | null) => void): void {
    const attempt = (): void => {
      if (!isServing(partition)) return done(null);
      const index = this.#hosted.get(partition)?.index;
      const fromOffset = Math.max(request.fromOffset, partition.log.logStartOffset);
      const records = new ReplicaRecords(partition, this.#options, INSPECTION_WORK);
      let found: Found;
      try {
        index?.update(new ReplicaRecords(partition, this.#options, 0));
        const { highWatermark } = partition.replica;
        found = find(records, index?.chunks ?? [], { ...request, fromOffset }, highWatermark);
      } catch (error) {
        return this.#recover(partition, error, attempt, () => done(null));
      }
      done(found);
    };
    // A caller on this thread would otherwise search the whole log without yielding.
    this.#options.clock.soon(attempt);
  }

  close(): void {
    for (const hosted of this.#hosted.values()) this.#release(hosted);
  }

  #maybeHost(partition: Partition): Hosted | undefined {
    const existing = this.#hosted.get(partition);
    if (existing !== undefined || partition.failure !== null) return existing;
    const { disk, startOffsetOf, chunkRowsMax = CHUNK_ROWS_MAX } = this.#options;
    const startOffset = startOffsetOf(partition.group);
    if (startOffset === null) return undefined;
    const files = new ChunkFiles(disk, partition.log.directory, this.#caches);
    const index = new ReplicaIndex(partition, files, startOffset, chunkRowsMax);
    const hosted = { partition, index, calls: new Set<PendingCall>() };
    this.#hosted.set(partition, hosted);
    return hosted;
  }

  #release(hosted: Hosted): void {
    this.#hosted.delete(hosted.partition);
    this.#queue.delete(hosted);
    failCalls(hosted);
  }

  #enqueue(hosted: Hosted): void {
    if (this.#hosted.get(hosted.partition) !== hosted) return;
    this.#queue.add(hosted);
    if (this.#isScheduled) return;
    this.#isScheduled = true;
    this.#options.clock.soon(() => this.#runQueue());
  }

  #runQueue(): void {
    this.#isScheduled = false;
    let work = 0;
    for (const hosted of [...this.#queue]) {
      if (work >= STEP_WORK) this.#enqueue(hosted);
      else if (this.#queue.delete(hosted)) work += this.#step(hosted);
    }
    if (this.#openRowCount > OPEN_ROWS_MAX) this.#sealLargest();
  }

  /** Returns the work done. */
  #step(hosted: Hosted): number {
    const { partition, index, calls } = hosted;
    if (partition.failure !== null) {
      this.#release(hosted);
      return 0;
    }
    if (!isServing(partition)) failCalls(hosted);
    let work = 0;
    const spend = (budget: number, task: (records: ReplicaRecords) => void) => {
      const records = new ReplicaRecords(partition, this.#options, budget);
      task(records);
      work += budget - records.budget.left;
    };
    let current: PendingCall | undefined;
    try {
      const { openRowCount } = index;
      spend(STEP_WORK, (records) => index.update(records));
      this.#openRowCount += Math.max(index.openRowCount - openRowCount, 0);
      const workMax = work + STEP_WORK;
      for (const call of [...calls]) {
        current = call;
        const budget = call.call.kind === 'browse' ? INSPECTION_WORK : STEP_WORK;
        const mayRun = work < workMax;
        if (!mayRun) this.#enqueue(hosted);
        else if (calls.has(call)) spend(budget, (records) => call.attempt(index, records));
        // A call that has used up the step goes last in the next.
        if (mayRun && work >= workMax && calls.delete(call)) calls.add(call);
      }
      if (index.isBehind) this.#enqueue(hosted);
    } catch (error) {
      const retry = () => this.#enqueue(hosted);
      this.#recover(partition, error, retry, () => {
        if (current === undefined) return failCalls(hosted);
        current.end(null);
        retry();
      });
    }
    return work;
  }

  #recover(partition: Partition, error: unknown, retry: () => void, fail: () => void): void {
    const warn = ({ message }: Error) => {
      this.#options.warn({
        topic: partition.topic,
        partition: partition.group.partition,
        error: message,
      });
    };
    if (error instanceof CodecNotLoaded) {
      error.load().then(
        () => this.#options.clock.soon(retry),
        (cause: Error) => {
          warn(cause);
          fail();
        },
      );
    } else if (error instanceof CorruptChunk) {
      warn(error);
      this.#hosted.get(partition)?.index.discard(error.baseOffset);
      this.follow(partition);
      retry();
    } else if (error instanceof LograftError) {
      warn(error);
      fail();
    } else {
      throw error;
    }
  }

  /** Seals the largest open chunks until a chunk's worth of rows is free. */
  #sealLargest(): void {
    const indexes = [...this.#hosted.values()]
      .flatMap(({ partition, index }) => (partition.failure === null ? [index] : []))
      .sort((a, b) => b.openRowCount - a.openRowCount);
    this.#openRowCount = indexes.reduce((sum, { openRowCount }) => sum + openRowCount, 0);
    for (const index of indexes) {
      if (this.#openRowCount <= OPEN_ROWS_MAX - CHUNK_ROWS_MAX) return;
      this.#openRowCount -= index.openRowCount;
      index.seal();
    }
  }
}

function isServing({ failure, replica }: Partition): boolean {
  return failure === null && replica.isServing;
}

function failCalls({ calls }: Hosted): void {
  for (const call of [...calls]) call.end(null);
}
