/**
 * One replica's log: segments, indexes, control entries and epoch history. It has a single writer
 * and does not depend on Raft. Appends and reads are synchronous, on the shard thread.
 *
 * Invariant: `logStart <= logEnd`. Everything before the position reported by
 * {@link PartitionLog.syncTo} survives a power failure (`synced` topics) or a process crash
 * (`cached` topics). After a failed sync the log rejects all writes.
 *
 *   batches ─▶ active segment (page cache) ─────┐
 *   control entries, truncations ─▶ state WAL ──┴▶ syncTo: segment, directory and WAL together
 */
import { assert } from '../base/assert.js';
import { LograftError } from '../base/errors.js';
import type { PartitionKey } from '../base/partition-key.js';
import { readInt64 } from '../base/int64.js';
import type { ControlEntry, VotersEntry } from '../base/control-entry.js';
import {
  type EpochEntry,
  ORIGIN,
  type Position,
  comparePositions,
  isSamePosition,
} from '../base/position.js';
import type { LeaderEpoch, Offset, TopicId, WallMs } from '../base/units.js';
import { type Cleaning, CompactedPrefix } from './compaction/compacted-prefix.js';
import { type DirtySegment, dirtySegments, tailSources } from './compaction/dirty-segments.js';
import { recoverPrefix } from './compaction/prefix-recovery.js';
import type { StagedPrefix } from './compaction/staged-prefix.js';
import { DataWalCoverage } from './wal/data/data-wal-coverage.js';
import { epochEnd, epochEndingAt } from './epoch-history.js';
import { FileCache } from './disk/file-cache.js';
import { type LogConfig, usesDataWal } from './log-config.js';
import { ControlBarrier } from './control-barrier.js';
import { LogHealth } from './log-health.js';
import { LogReader, LogView } from './log-reader.js';
import { LogScrub } from './scrub/log-scrub.js';
import type {
  AppendHeader,
  Boundary,
  LogExtent,
  LogRange,
  LogSlice,
  LogReset,
  RecoveryFinding,
  ReplicaOp,
  TimestampOffset,
} from './log-types.js';
import { HeadRemoval } from './segment/head-removal.js';
import { RecentBatches } from './segment/recent-batches.js';
import { recoverReplica } from './recovery/recovery.js';
import { ReplicaFolder } from './checkpoint/replica-folder.js';
import {
  type ReplicaState,
  applyOp,
  durabilityChangeOp,
  positionBefore,
  votersOf,
} from './checkpoint/replica-state.js';
import { proposeLogStart, type SegmentFile } from './retention.js';
import type { Segment, SegmentContext } from './segment/segment.js';
import { SegmentList } from './segment/segment-list.js';
import { asStorageError, storageError } from './disk/storage-error.js';
import { type SyncDone, SyncTracker } from './sync-tracker.js';
import type { Wal } from './wal/state/wal.js';
import type { Clock } from '../base/clock.js';
import type { Decompress } from '../records/records.js';
import type { DataWal } from './wal/data/data-wal.js';
import type { Disk } from './disk/disk.js';

export type PartitionLogOptions = {
  readonly disk: Disk;
  /** `<dataDir>/<topic>-<partition>`; created if missing. */
  readonly directory: string;
  readonly topicId: TopicId;
  readonly partition: number;
  readonly config: LogConfig;
  readonly wal: Wal;
  /** The data WAL for `synced` topics, already replayed. Without it, segments are synced. */
  readonly batches?: DataWal | undefined;
  /** Replay found corruption in the data WAL. */
  readonly areBatchesLost?: boolean | undefined;
  readonly clock: Clock;
  /** The last shutdown was clean, so no scan is needed. */
  readonly isCleanStop: boolean;
  /** The boot or mount has changed since the last run, so unsynced data may be lost. */
  readonly isPageCacheLost: boolean;
  /**
   * If the replica is new, it joins an existing Raft group. It lacks acknowledged data and may
   * replace an earlier replica on this node, so it is recovering until a leader has caught it up.
   */
  readonly isLate?: boolean | undefined;
  /** The scrubber found corruption at this offset; recovery verifies everything from there. */
  readonly suspectFrom?: Offset | undefined;
  /** The log has failed in this process, so a sync may have dropped pages. */
  readonly hasFailed?: boolean | undefined;
  /** Called when a corrupt index is rebuilt while the log is open. */
  readonly onIndexRebuilt?: (path: string) => void;
  /** Shared by a shard's logs, so that one limit on open files covers them all. */
  readonly files?: FileCache | undefined;
  /** Without it, timestamp lookups in compressed batches resolve only to the batch. */
  readonly decompress?: Decompress;
};

export class PartitionLog {
  readonly topicId: TopicId;
  readonly partition: number;
  readonly directory: string;
  /** What recovery found when the log was opened. */
  readonly findings: readonly RecoveryFinding[];
  /** The background corruption check, driven by the log's owner. */
  readonly scrub: LogScrub;
  /** The compacted part of the log, below {@link logStart}; usually empty. */
  readonly prefix: CompactedPrefix;
  readonly #group: PartitionKey;
  readonly #context: SegmentContext;
  readonly #wal: Wal;
  readonly #batches: DataWal | undefined;
  readonly #coverage: DataWalCoverage;
  readonly #state: ReplicaState;
  readonly #segments: SegmentList;
  readonly #recent = new RecentBatches();
  readonly #view: LogView;
  readonly #reader: LogReader;
  readonly #syncTracker: SyncTracker;
  readonly #health: LogHealth;
  readonly #folder: ReplicaFolder;
  #config: LogConfig;
  /** The position after the last entry. Invariant: matches the segments and `state.endMarks`. */
  #logEnd: Position;
  readonly #barrier: ControlBarrier;

  /** Opens a replica's folder and recovers it; DIRECTORY_FOREIGN when it is another topic's. */
  static open(options: PartitionLogOptions): PartitionLog {
    const files = options.files ?? new FileCache(options.disk, options.clock);
    try {
      return new PartitionLog(options, files);
    } catch (error) {
      files.closeUnder(options.directory);
      throw asStorageError(error, `open ${options.directory}`);
    }
  }

  private constructor(options: PartitionLogOptions, files: FileCache) {
    const { disk, wal, clock, batches, topicId, partition, directory } = options;
    this.topicId = topicId;
    this.partition = partition;
    this.directory = directory;
    this.#group = { topicId, partition };
    this.#wal = wal;
    this.#batches = batches;
    this.#config = options.config;
    const { onIndexRebuilt } = options;
    this.#context = { disk, clock, files, directory, topicId, onIndexRebuilt };
    this.#barrier = new ControlBarrier({ disk, wal });
    this.#health = new LogHealth(directory);
    const recovered = recoverReplica({ ...options, home: this.#context, group: this.#group });
    this.findings = recovered.findings;
    this.#state = recovered.state;
    this.#segments = new SegmentList(this.#context, recovered.segments);
    this.#logEnd = { offset: this.#segments.endOffset, marks: this.#state.endMarks };
    const home = this.#context;
    this.prefix = new CompactedPrefix(
      { log: this, home, wal, state: this.#state, tail: this.#segments, health: this.#health },
      recoverPrefix(home, wal, this.#state, recovered),
    );
    this.#view = new LogView(this, this.#context, this.#segments.all, this.#state, this.#recent);
    this.#reader = new LogReader(this.#view, options.decompress);
    this.scrub = new LogScrub(this.#view, this.#health);
    this.#coverage = new DataWalCoverage({ batches, group: this.#group, state: this.#state });
    this.#syncTracker = new SyncTracker({
      disk,
      files,
      wal,
      clock,
      batches,
      group: this.#group,
      state: this.#state,
      segments: this.#segments,
      cover: this.#coverage,
      isClean: recovered.isClean,
      synced: recovered.synced,
      failed: (error) => this.#health.fail(error),
    });
    this.#folder = new ReplicaFolder({
      home: this.#context,
      group: this.#group,
      wal,
      state: this.#state,
      segments: this.#segments,
      health: this.#health,
      isClean: recovered.isClean,
      promisedOffset: recovered.checkpointPromise,
      batches,
    });
    this.#coverage.begin(this.#logEnd.offset, (done) => {
      // A sync of a failed log proves nothing, even if it succeeds.
      if (this.failure !== null) done(null);
      else this.#syncTracker.syncSegments(this.#logEnd, done);
    });
    this.#recordDurability();
  }

  get config(): LogConfig {
    return this.#config;
  }

  /** First offset that a client may read; it may lie inside a batch. */
  get logStartOffset(): Offset {
    return this.#state.logStartOffset;
  }

  /**
   * Position of the first entry that Raft can replicate: the end of the compacted prefix, or
   * without one a batch boundary at or before `logStartOffset`.
   */
  get logStart(): Position {
    return this.#state.start;
  }

  get logEnd(): Position {
    return this.#logEnd;
  }

  /** Everything before this was made durable, as the topic defines it. */
  get synced(): Position {
    return this.#syncTracker.synced;
  }

  /** The last epoch that starts before the first retained batch, and all later ones. */
  get epochs(): readonly EpochEntry[] {
    return this.#state.epochs;
  }

  /** The last voters entry before {@link logStart}, and all later ones. */
  get voters(): readonly VotersEntry[] {
    return votersOf(this.#state);
  }

  /** The replica may have lost acknowledged data to corruption or a lost page cache. */
  get isRecovering(): boolean {
    return this.#state.isForgetful;
  }

  /** The replica joined an existing Raft group and has never held the whole log. */
  get isLate(): boolean {
    return this.#state.isLate === true;
  }

  /** Some of its batches may not have reached the page cache. */
  get isBehind(): boolean {
    return this.#segments.isBehind;
  }

  get activeBaseOffset(): Offset {
    return this.#segments.active.baseOffset;
  }

  get sizeBytes(): number {
    return this.prefix.sizeBytes + this.#segments.sizeBytes;
  }

  /** The reason why the log rejects writes, or null. */
  get failure(): LograftError | null {
    return this.#health.failure ?? this.#wal.failure ?? this.#coverage.failure;
  }

  setConfig(config: LogConfig): void {
    this.#config = config;
    if (this.#recordDurability()) this.#health.attempt('sync', () => this.#wal.flushNow());
  }

  /** Records the durability setting, which recovery needs. Returns false if it is unchanged. */
  #recordDurability(): boolean {
    const isCached = this.#config.durability === 'cached';
    const op = durabilityChangeOp(this.#state, isCached, this.#logEnd.offset);
    if (op !== null) this.#apply(op);
    return op !== null;
  }

  epochEndingAt(p: Position): LeaderEpoch {
    return epochEndingAt(this.#state.epochs, p);
  }

  epochEnd(epoch: LeaderEpoch): { readonly epoch: LeaderEpoch; readonly endOffset: Offset } {
    return epochEnd(this.#state.epochs, epoch, this.#logEnd.offset);
  }

  controlEntriesBetween(from: Position, to: Position): ControlEntry[] {
    return this.#reader.controlEntriesBetween(from, to);
  }

  /**
   * Appends a validated batch, with its base offset and epoch set, to the page cache. Throws
   * STORAGE_FULL with the log unchanged, or STORAGE_FAILED if the log has failed.
   */
  appendBatch(bytes: Uint8Array, start: number, length: number, header: AppendHeader): void {
    this.#checkWritable();
    const { offset, marks } = this.#logEnd;
    const { leaderEpoch, lastOffsetDelta, maxTimestamp } = header;
    assert(readInt64(bytes, start) === offset, 'a batch begins where the log ends', {
      baseOffset: readInt64(bytes, start),
      logEndOffset: offset,
    });
    assert(leaderEpoch === this.#state.epochs.at(-1)?.epoch, 'a batch has the newest epoch', {
      leaderEpoch,
      newest: this.#state.epochs.at(-1)?.epoch,
    });
    const nextOffset = offset + lastOffsetDelta + 1;
    this.#folder.change();
    try {
      if (this.#segments.mustRoll(length, nextOffset, maxTimestamp, this.#config)) this.#roll();
      const { active } = this.#segments;
      this.#holdBack(active);
      active.write(bytes, start, length);
      const place = { segmentBase: active.baseOffset, filePosition: active.sizeBytes };
      // The data WAL would bypass the control entry barrier.
      const isCovered = usesDataWal(this.#config) && this.#barrier.isEmpty;
      this.#coverage.add(isCovered, place, bytes, start, length);
      this.#recent.push(offset, active.sizeBytes);
      active.accept(length, nextOffset, maxTimestamp, this.#config.indexIntervalBytes);
    } catch (error) {
      throw this.#health.classify(error, 'append to');
    }
    this.#logEnd = { offset: nextOffset, marks };
    this.#folder.writeEpochs();
  }

  /**
   * Appends contiguous batches with one write. `append` must call {@link appendBatch} for each. On
   * an error, the batches appended so far remain.
   */
  appendRun(bytes: Uint8Array, start: number, length: number, append: () => void): void {
    this.#checkWritable();
    const { active } = this.#segments;
    if (active.sizeBytes + length > this.#config.segmentBytes) return append();
    try {
      this.#holdBack(active);
      active.writeAhead(bytes, start, length);
    } catch (error) {
      throw this.#health.classify(error, 'append to');
    }
    try {
      append();
    } finally {
      this.#health.change('end an append to', () => active.endAhead());
    }
  }

  /** Appends a control entry. It becomes durable with {@link syncTo} or a WAL flush. */
  appendControlEntry(mark: ControlEntry): void {
    this.#checkWritable();
    assert(isSamePosition(mark.at, this.#logEnd), 'a control entry is appended at the log end', {
      at: mark.at,
      logEnd: this.#logEnd,
    });
    // Recovery allows for a lost log-start entry only if a segment has a nonzero base offset.
    const isRolled = this.#segments.active.baseOffset > 0;
    const isCached = this.#config.durability === 'cached';
    const isCacheOnly = mark.kind === 'log-start' && isCached && isRolled;
    this.#apply({ kind: 'mark', mark }, isCacheOnly);
    if (mark.kind === 'epoch-start') this.#folder.invalidateEpochs();
    else this.#barrier.add(isCacheOnly);
    this.#logEnd = { offset: this.#logEnd.offset, marks: this.#state.endMarks };
    this.#folder.maybeCheckpoint();
  }

  /**
   * Removes all entries at or after `p`, an entry boundary. Blocks on a sync only if the removed
   * data was recorded as durable, or includes a log-start or voters entry.
   */
  truncateTo(p: Position): void {
    this.#checkWritable();
    const isInside =
      comparePositions(p, this.#state.start) >= 0 && comparePositions(p, this.#logEnd) <= 0;
    assert(isInside, 'truncation inside the log', { to: p, logEnd: this.#logEnd });
    if (isSamePosition(p, this.#logEnd)) return;
    this.#health.changeOrFail('truncate', () => {
      const isBetween = this.#reader.baseOffsetOf(p.offset) === p.offset;
      assert(isBetween, 'truncation between batches', { to: p });
      const removed = this.#reader.controlEntriesBetween(p, this.#logEnd);
      if (removed.some(({ kind }) => kind !== 'epoch-start')) this.#truncateFilesDurably(p);
      const evidence = Math.max(this.#folder.promisedOffset, this.#wal.promisedOffset(this.#group));
      this.#apply({ kind: 'truncate', to: p });
      if (evidence > p.offset) this.#wal.flushNow();
      this.#truncateFiles(p);
      this.#coverage.truncateTo(p.offset);
    });
    this.#logEnd = p;
    this.prefix.invalidateCleanings(p.offset);
    this.#syncTracker.truncateTo(p);
    this.#folder.invalidateEpochs();
  }

  /**
   * Discards all entries and restarts the log at a new position, optionally with a sealed prefix
   * that ends there. Atomic. Blocks.
   */
  resetTo(reset: LogReset, staged: StagedPrefix | null = null): void {
    const { to: p } = reset;
    this.#checkWritable();
    const isFit = staged === null || (staged.endOffset === p.offset && !staged.hasEnded);
    assert(isFit, 'an installed prefix ends where the log restarts', { to: p });
    this.prefix.invalidateCleanings(0);
    this.#health.changeOrFail('reset', () => {
      this.#apply({ kind: 'reset', ...reset, ...(staged && { prefix: staged.change(0, 0) }) });
      try {
        this.#coverage.truncateNow(0);
        this.#wal.flushNow();
      } finally {
        // The record may be on disk even after an error, so the folder must not be deleted.
        this.prefix.replace(staged);
      }
      this.#recent.clear();
      this.#segments.resetTo(p.offset);
    });
    this.#logEnd = p;
    this.#syncTracker.resetTo(p);
    this.#folder.invalidateEpochs();
    this.#health.change('reset', () => this.#folder.checkpointNow());
  }

  /**
   * Prepares to rewrite everything below `endOffset`, a committed batch boundary. Syncs the tail
   * first, since the cleaner reads its files. Fails with CLOSED if the log has moved on meanwhile.
   */
  beginCleaning(
    endOffset: Offset,
    done: (error: Error | null, cleaning: Cleaning | null) => void,
  ): void {
    if (this.failure !== null) return done(this.failure, null);
    this.#syncTracker.syncSegments(this.#logEnd, (syncError) => {
      if (syncError !== null) return done(storageError(syncError, `sync ${this.directory}`), null);
      let cleaning: Cleaning;
      try {
        const tail = () => tailSources(this.#view, this.#reader, endOffset);
        cleaning = this.#health.read(() => this.prefix.stageCleaning(endOffset, tail));
      } catch (error) {
        if (!(error instanceof LograftError)) throw error;
        return done(error, null);
      }
      done(null, cleaning);
    });
  }

  /**
   * Replaces everything below the end of a sealed prefix, which must be committed, and moves
   * {@link logStart} there. Durable with {@link syncTo}. Returns false if the log has moved on. A
   * prefix that is not swapped in is aborted.
   */
  swapPrefix(staged: StagedPrefix): boolean {
    const { endOffset } = staged;
    try {
      if (this.prefix.isStale(staged) || !this.prefix.canEndAt(endOffset)) return false;
      this.#checkWritable();
      if (this.#segments.active.baseOffset < endOffset) this.rollSegment();
      const hiddenBytes = this.#health.read(() => this.#reader.filePositionOf(endOffset));
      const prefix = staged.change(hiddenBytes, this.logStartOffset);
      this.#apply({ kind: 'prefix', start: positionBefore(this.#state, endOffset), prefix });
      this.prefix.invalidateCleanings(0);
      this.prefix.replace(staged);
    } finally {
      staged.abort();
    }
    this.prefix.deleteObsolete();
    this.scrub.skipBelow(endOffset);
    return true;
  }

  /** Seals the active segment, unless it is empty or the disk is full. */
  rollSegment(): void {
    if (this.failure !== null || this.#segments.active.isEmpty) return;
    this.#folder.change();
    this.#health.attempt('roll', () => this.#roll());
  }

  /** The segments that the prefix does not cover, oldest first. The last one is active. */
  dirtySegments(): DirtySegment[] {
    return this.#health.read(() => dirtySegments(this.#view));
  }

  /** Discards an unusable log, so that the leader replicates it again. */
  startOver(): void {
    this.#apply({ kind: 'forgetful', isForgetful: true });
    this.resetTo({ to: ORIGIN, epochs: [], voters: null });
  }

  /**
   * Makes all appends so far durable. With `cached` durability, only control entries and
   * truncations are synced, and batches need only reach the page cache. Concurrent calls share
   * syncs. `done` receives the durable position and may run synchronously. A failed sync fails the
   * log.
   */
  syncTo(done: SyncDone): void {
    if (this.failure !== null) return done(this.failure, this.#syncTracker.synced);
    this.#syncTracker.sync(this.#logEnd, this.#config.durability === 'synced', done);
  }

  /**
   * Whole batches of one segment from the one that holds `offset`, below `endOffset`; the first one
   * even when it is larger than `maxBytes`. Null when `endOffset` is reached. An offset that
   * compaction has removed stands for the next batch.
   */
  locate(offset: Offset, maxBytes: number, endOffset: Offset): LogRange | null {
    return this.#health.read(() => this.#reader.locate(offset, maxBytes, endOffset));
  }

  /** From the batch that holds `offset` to the last one that ends at or before `endOffset`. */
  extent(offset: Offset, endOffset: Offset): LogExtent {
    return this.#health.read(() => this.#reader.extent(offset, endOffset));
  }

  /** The entries between two positions, as control entries and single-epoch batch ranges. */
  slicesBetween(from: Position, to: Position, maxBytes: number): LogSlice[] {
    return this.#health.read(() => this.#reader.slicesBetween(from, to, maxBytes));
  }

  /** The first record at or after a time, in the batches from `fromOffset` to `endOffset`. */
  offsetForTimestamp(
    timestamp: WallMs,
    endOffset: Offset = this.#logEnd.offset,
    fromOffset: Offset = 0,
  ): TimestampOffset | null {
    const range = { startOffset: Math.max(fromOffset, this.logStartOffset), endOffset };
    return this.#health.read(() => this.#reader.offsetForTimestamp(timestamp, range));
  }

  /** The record with the largest timestamp, below `endOffset`. */
  maxTimestamp(
    endOffset: Offset = this.#logEnd.offset,
    fromOffset: Offset = 0,
  ): TimestampOffset | null {
    const range = { startOffset: Math.max(fromOffset, this.logStartOffset), endOffset };
    return this.#health.read(() => this.#reader.maxTimestamp(range));
  }

  /** Returns the log start offset that retention proposes, or null. Deletes nothing. */
  applyRetention(nowMs: WallMs, highWatermark: Offset): Offset | null {
    const tail = this.#readableTail().map((segment) => {
      const { nextOffset, sizeBytes, maxTimestamp } = segment.forRetention();
      return { nextOffset, sizeBytes: sizeBytes - segment.start.filePosition, maxTimestamp };
    });
    const segments = [...this.prefix.forRetention(), ...tail];
    return proposeLogStart(segments, this.#config, nowMs, highWatermark);
  }

  /** Like {@link applyRetention} for retention.bytes alone, but by batch instead of by segment. */
  applyRetentionBytes(highWatermark: Offset): Offset | null {
    const { retentionBytes, indexIntervalBytes } = this.#config;
    if (retentionBytes < 0) return null;
    const find = () => this.#segments.offsetKeeping(retentionBytes, indexIntervalBytes);
    const offset = Math.min(this.#health.read(find) ?? 0, highWatermark);
    return offset > this.logStartOffset ? offset : null;
  }

  /** The segments that moving the log start to `offset` would delete, as they are now. */
  segmentsBelow(offset: Offset): SegmentFile[] {
    const tail = offset > this.prefix.endOffset ? this.#readableTail() : [];
    return [...this.prefix.segments, ...tail]
      .filter(({ baseOffset }) => baseOffset < offset)
      .map(({ path, sizeBytes, nextOffset }) => ({ path, sizeBytes, nextOffset }));
  }

  #readableTail(): Segment[] {
    const from = Math.max(this.logStartOffset, this.prefix.endOffset);
    return this.#segments.all.filter(({ nextOffset }) => nextOffset > from);
  }

  /** Hides records below `offset`, and deletes whole segments once that is durable. */
  setLogStart(offset: Offset): void {
    this.#checkWritable();
    if (offset <= this.#state.logStartOffset) return;
    assert(offset <= this.#logEnd.offset, 'the log start lies in the log', {
      offset,
      logEndOffset: this.#logEnd.offset,
    });
    this.#health.change('move the start of', () => {
      if (offset === this.#logEnd.offset && !this.#segments.active.isEmpty) this.#roll();
      const isInPrefix = offset < this.prefix.endOffset;
      const start = isInPrefix
        ? this.#state.start
        : positionBefore(this.#state, this.#reader.baseOffsetOf(offset));
      this.#apply({ kind: 'log-start', logStartOffset: offset, start });
      // `log verify` tells a deleted cleaned segment from a lost one by the checkpoint.
      if (this.prefix.current !== null) this.#folder.checkpoint();
      if (!isInPrefix) this.prefix.replace(null);
      this.prefix.deleteObsolete();
    });
  }

  /** The bytes of the first segment before and after the log start, if it can be split there. */
  deletedHead(): { readonly deletedBytes: number; readonly liveBytes: number } | null {
    const from = this.#firstLiveBatch();
    if (from === null) return null;
    const { sizeBytes } = this.#segments.all[0] as Segment;
    return { deletedBytes: from.filePosition, liveBytes: sizeBytes - from.filePosition };
  }

  /**
   * Frees the {@link deletedHead}, in the background. Gives up if the log moves on, or if less than
   * `freeBytesMin` would be left meanwhile. Only one call may be in progress.
   */
  removeDeletedHead(freeBytesMin: number, done: (error: Error | null) => void): void {
    const from = this.#firstLiveBatch();
    if (from === null) return done(null);
    const segment = this.#segments.all[0] as Segment;
    if (segment === this.#segments.active) this.rollSegment();
    const { truncations } = segment;
    const isCurrent = (): boolean =>
      this.#maySplit &&
      this.#segments.all[0] === segment &&
      this.#segments.active !== segment &&
      segment.truncations === truncations;
    if (!isCurrent()) return done(this.failure);
    const removal = new HeadRemoval({
      home: this.#context,
      segment,
      from,
      freeBytesMin,
      isCurrent,
      isClosed: () => this.#health.isClosed,
      publish: (path) => this.#replaceFirstSegment(path, from),
      done,
    });
    this.#syncTracker.syncSegments(this.#logEnd, (error) => {
      if (error === null) removal.start();
      else done(error);
    });
  }

  /** A cleaning or a repair addresses the first segment by file position. */
  get #maySplit(): boolean {
    const { prefix, scrub, failure } = this;
    return failure === null && prefix.current === null && !prefix.isCleaning && !scrub.finding;
  }

  #firstLiveBatch(): Boundary | null {
    const first = this.#segments.all[0] as Segment;
    const { offset } = this.#state.start;
    if (offset <= first.baseOffset || offset >= first.nextOffset || !this.#maySplit) return null;
    return this.#health.read(() => first.boundaryOf(offset, this.#config.indexIntervalBytes));
  }

  #replaceFirstSegment(copyPath: string, from: Boundary): void {
    this.#health.changeOrFail('replace a segment of', () => {
      // Recovery must know the log start, and replay must not restore truncated batches.
      this.#wal.flushNow();
      this.#batches?.commitNow();
      this.#segments.replaceFirst(copyPath, from, this.#config.indexIntervalBytes);
    });
    this.#folder.change();
    this.#folder.checkpoint();
  }

  /** Recovery ended: a leader that was elected without this replica has brought it up to date. */
  clearRecovering(): void {
    if (this.#state.isForgetful) this.#apply({ kind: 'forgetful', isForgetful: false });
  }

  /** Call periodically to bound how much recovery must replay and scan. */
  checkpoint(): void {
    if (this.failure !== null) return;
    this.#health.attempt('create the files of', () => this.#folder.maybeCreateFiles());
    if (!this.#folder.isChanged) return;
    this.#health.attempt('checkpoint', () => this.#segments.active.flushIndexes());
    this.#folder.flushEpochs();
    this.#health.attempt('sync', () => this.#syncSealed());
    if (this.#folder.isCheckpointStale) this.#folder.checkpoint();
  }

  /** Rewrites corrupt metadata files and returns their names. */
  repairFolder(): string[] {
    if (this.failure !== null) return [];
    const manifests = this.#health.read(() => this.prefix.current?.repairManifest() ?? []);
    return [...this.#folder.repair(), ...manifests];
  }

  /**
   * Syncs everything, blocking, and records a clean close so that the next open skips the scan.
   * Closes the files even if it throws.
   */
  closeCleanly(): void {
    if (this.#health.isClosed) return;
    try {
      if (this.failure === null && this.#folder.isChanged)
        this.#health.change('close', () => this.#flushForClose());
    } finally {
      this.closeAbruptly();
    }
  }

  /** Closes the files without syncing, as a process crash would. */
  closeAbruptly(): void {
    this.#coverage.close();
    this.#health.close();
    this.prefix.close();
    this.#folder.close();
    this.#syncTracker.close();
    this.#context.files.closeUnder(this.directory);
  }

  #flushForClose(): void {
    this.#context.files.removeUnder(this.directory);
    this.#segments.active.flushIndexes(true);
    this.#syncTracker.syncNow(this.#logEnd);
    this.#folder.closeCleanly();
  }

  #roll(): void {
    this.#recent.clear();
    this.#syncTracker.noteSealed(this.#segments.roll(this.#logEnd.offset));
    if (this.#config.durability === 'synced') this.#folder.checkpoint();
    else this.#syncSealed();
  }

  #syncSealed(): void {
    this.#syncTracker.syncSealed(() => this.#folder.checkpoint());
  }

  #holdBack(active: Segment): void {
    if (this.#barrier.isEmpty) return;
    if (!active.hasFiles) active.create();
    this.#barrier.holdBack(active.file);
  }

  #truncateFiles(p: Position): void {
    if (p.offset >= this.#segments.endOffset) return;
    this.#recent.clear();
    this.#segments.truncateTo(p.offset, this.#config.indexIntervalBytes);
  }

  /**
   * Truncated batches can reappear after a power failure. Recovery detects them by their epoch, but
   * not if the removed control entry left the epoch unchanged. In that case the batches must be
   * removed durably first.
   */
  #truncateFilesDurably(p: Position): void {
    this.#apply({ kind: 'unpromise', offset: p.offset });
    this.#wal.flushNow();
    this.#coverage.truncateNow(p.offset);
    this.#truncateFiles(p);
    this.#syncTracker.syncSegmentsNow();
  }

  #apply(op: ReplicaOp, isCacheOnly = false): void {
    this.#folder.change();
    this.#wal.append(this.#group, op, isCacheOnly);
    applyOp(this.#state, op);
  }

  #checkWritable(): void {
    const { failure } = this;
    if (failure !== null) throw failure;
  }
}
