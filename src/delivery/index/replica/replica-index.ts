/**
 * Keeps the chunks of one replica in line with its committed log. Runs on the shard thread.
 *
 * Loading, building and repair are one procedure: at its end the index adopts a valid file that
 * starts there, or else reads the log up to the next file.
 */
import type { LeaderEpoch, Offset } from '../../../base/units.js';
import { epochOfOffset } from '../../../log/epoch-history.js';
import type { Partition } from '../../../partition/partition.js';
import { type Chunk, chunkIndexOf, OpenChunk } from '../chunks/chunk.js';
import { priorEpochsOf } from '../divergence.js';
import type { IndexedLog } from '../select/indexed-log.js';
import type { ChunkFiles } from './chunk-files.js';
import type { RecordCursor } from './record-cursor.js';
import type { ReplicaRecords } from './replica-records.js';

/** Bounds what a restart has to read again. */
const CHUNK_LOG_BYTES_MAX = 32 << 20;
const LOAD_WORK = 10_000;
const SEAL_WORK_PER_ROW = 16;
/** The index of a compacted log is rebuilt once it covers this many times the log's size. */
const STALE_FACTOR = 4;

export class ReplicaIndex {
  /** Invariant: contiguous, and only the last one is open. */
  readonly chunks: Chunk[];
  readonly #partition: Partition;
  readonly #files: ChunkFiles;
  readonly #chunkRowsMax: number;
  /** The base offsets of the files that are not in `chunks`, ascending. */
  #unloaded: Offset[];
  /** The rest of the batches in which the last step ended, and their last epoch. */
  #unread: { readonly cursor: RecordCursor; readonly leaderEpoch: LeaderEpoch } | null = null;
  #compactedOffset: Offset = 0;

  constructor(partition: Partition, files: ChunkFiles, startOffset: Offset, chunkRowsMax: number) {
    this.#partition = partition;
    this.#files = files;
    this.#chunkRowsMax = chunkRowsMax;
    this.#unloaded = files.list();
    this.chunks = [new OpenChunk(Math.min(startOffset, this.#unloaded[0] ?? Infinity))];
  }

  get startOffset(): Offset {
    return (this.chunks[0] as Chunk).span.baseOffset;
  }

  get endOffset(): Offset {
    return this.#open.span.endOffset;
  }

  get openRowCount(): number {
    return this.#open.rows.length;
  }

  get isBehind(): boolean {
    return this.endOffset < this.#partition.replica.highWatermark;
  }

  /** Follows the log as far as the budget allows. */
  update(records: ReplicaRecords): void {
    this.#dropDiverged();
    this.#dropDeleted();
    while (this.isBehind && records.budget.left > 0) {
      if ((this.#unloaded[0] ?? Infinity) <= this.endOffset) {
        this.#load(this.#unloaded.shift() as Offset);
        records.budget.left -= LOAD_WORK;
      } else {
        this.#read(records);
      }
    }
    if (!this.isBehind) this.#dropCompacted();
  }

  /** Makes the index start at `offset` at the latest, for a subscription that rewinds. */
  cover(offset: Offset): void {
    const startOffset = Math.max(offset, this.#partition.log.logStartOffset);
    if (startOffset < this.startOffset) this.#restartAt(startOffset);
  }

  /** Builds one chunk again. */
  discard(baseOffset: Offset): void {
    this.#files.remove(baseOffset);
    this.#restartAt(baseOffset);
  }

  seal(): void {
    const open = this.#open;
    if (open.span.baseOffset === open.span.endOffset) return;
    this.chunks.splice(-1, 1, this.#files.seal(open), new OpenChunk(open.span.endOffset));
  }

  removeFiles(): void {
    this.#restartAt(this.startOffset);
    for (const baseOffset of this.#unloaded.splice(0)) this.#files.removeLater(baseOffset);
  }

  view(records: ReplicaRecords, readableEnd: Offset): IndexedLog {
    const { log } = this.#partition;
    return {
      chunks: this.chunks,
      startOffset: log.logStartOffset,
      endOffset: Math.min(readableEnd, this.endOffset),
      compactedOffset: log.prefix.endOffset,
      budget: records.budget,
      leaderEpochBelow: (offset) => this.#epochBelow(offset),
      priorEpochs: (offset) => priorEpochsOf(log.epochs, offset),
      isAborted: (producerId, offset) => records.isAborted(producerId, offset),
      recordAt: (offset) => records.at(offset),
    };
  }

  get #open(): OpenChunk {
    return this.chunks.at(-1) as OpenChunk;
  }

  #load(baseOffset: Offset): void {
    const chunk = this.#files.load(baseOffset);
    // The first chunk may start below the log start.
    const isNext = baseOffset === this.endOffset || this.startOffset === this.endOffset;
    if (
      chunk === null ||
      !isNext ||
      chunk.span.endOffset <= this.endOffset ||
      !this.#matchesLog(chunk.span.endOffset, chunk.span.leaderEpoch)
    ) {
      this.#files.remove(baseOffset);
      return;
    }
    this.seal();
    this.chunks.splice(-1, 1, chunk, new OpenChunk(chunk.span.endOffset));
    this.#unread = null;
  }

  #read(records: ReplicaRecords): void {
    const { budget } = records;
    const open = this.#open;
    const { span } = open;
    const cursor = this.#unread?.cursor ?? records.open(span.endOffset);
    if (this.#unread === null) span.logBytes += cursor.bytes.length;
    // After an error the batches are read again.
    this.#unread = null;
    try {
      do {
        const record = cursor.next(budget, this.#unloaded[0]);
        if (record === null) break;
        open.add(record, cursor.producerId);
      } while (budget.left > 0 && open.rows.length < this.#chunkRowsMax);
      span.endOffset = cursor.offset;
    } finally {
      span.leaderEpoch = this.#epochBelow(span.endOffset);
    }
    if (cursor.offset < cursor.endOffset) {
      this.#unread = { cursor, leaderEpoch: this.#epochBelow(cursor.endOffset) };
    }
    if (open.rows.length >= this.#chunkRowsMax || span.logBytes >= CHUNK_LOG_BYTES_MAX) {
      budget.left -= open.rows.length * SEAL_WORK_PER_ROW;
      this.seal();
    }
  }

  /** A `cached` topic can lose committed records, and a corrupt replica starts over. */
  #dropDiverged(): void {
    const unread = this.#unread;
    if (unread !== null && !this.#matchesLog(unread.cursor.endOffset, unread.leaderEpoch)) {
      this.#unread = null;
    }
    const valid = this.chunks.findLast(
      ({ span }) =>
        span.baseOffset < span.endOffset && this.#matchesLog(span.endOffset, span.leaderEpoch),
    );
    const validEnd = valid?.span.endOffset ?? this.startOffset;
    if (validEnd < this.endOffset) this.#restartAt(validEnd);
  }

  #dropDeleted(): void {
    const { logStartOffset } = this.#partition.log;
    if (logStartOffset <= this.startOffset) return;
    for (const chunk of this.chunks.splice(0, chunkIndexOf(this.chunks, logStartOffset))) {
      if (chunk.isSealed) this.#files.removeLater(chunk.span.baseOffset);
    }
    if (this.chunks.length === 0) this.#restartAt(logStartOffset);
  }

  #dropCompacted(): void {
    const { prefix, sizeBytes } = this.#partition.log;
    if (prefix.endOffset === this.#compactedOffset) return;
    this.#compactedOffset = prefix.endOffset;
    const indexedBytes = this.chunks.reduce((sum, { span }) => sum + span.logBytes, 0);
    if (indexedBytes <= STALE_FACTOR * sizeBytes) return;
    this.removeFiles();
    this.#dropDeleted();
  }

  /** Unloads everything from `offset` on, which is not inside a chunk. */
  #restartAt(offset: Offset): void {
    this.chunks.pop();
    const later = this.chunks.splice(chunkIndexOf(this.chunks, offset));
    this.#unloaded = [...later.map(({ span }) => span.baseOffset), ...this.#unloaded];
    this.chunks.push(new OpenChunk(offset));
    this.#unread = null;
  }

  #matchesLog(endOffset: Offset, leaderEpoch: LeaderEpoch): boolean {
    const { logEnd, logStart } = this.#partition.log;
    // Nothing before Raft's log start is ever truncated, and its epochs may have been pruned.
    if (endOffset <= logStart.offset && this.#epochBelow(endOffset) === -1) return true;
    return endOffset <= logEnd.offset && this.#epochBelow(endOffset) === leaderEpoch;
  }

  #epochBelow(offset: Offset): LeaderEpoch {
    return epochOfOffset(this.#partition.log.epochs, offset - 1);
  }
}
