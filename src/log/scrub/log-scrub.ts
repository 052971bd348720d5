/**
 * Detects silent corruption, which sendfile would pass on unchecked. A pass verifies the segments
 * that existed at its start, newest first and in chunks. Reads run on another thread because cold
 * data is slow to read. A pass pauses at the first corrupt batch until it is repaired. Corrupt
 * indexes are rebuilt immediately. The compacted prefix comes last; its corruption is no finding
 * but `prefix.damage`, since it cannot be repaired in place. Driven from the shard thread.
 *
 *   scanning ──corruption──▶ paused ──{@link LogScrub.repair}──▶ scanning, from the same batch
 *      └──▶ done               └──▶ or the log is reopened with `suspectFrom`
 */
import { LograftError } from '../../base/errors.js';
import type { FilePosition, Offset } from '../../base/units.js';
import type { BatchReport } from '../../native/batch-check.js';
import type { Generation } from '../compaction/generation.js';
import { CorruptLogError } from '../disk/storage-error.js';
import type { DamageKind } from '../segment/batch-scan.js';
import { epochOfOffset } from '../epoch-history.js';
import type { LogHealth } from '../log-health.js';
import { type RepairResult, validRepairPrefix } from './log-repair.js';
import type { LogView } from '../log-reader.js';
import { OFFSET_ENTRY_BYTES, TIME_ENTRY_BYTES } from '../segment/index-file.js';
import { segmentPath } from '../segment/names.js';
import type { Segment } from '../segment/segment.js';

/** The batch at `offset` is corrupt. */
export type ScrubFinding = { readonly kind: DamageKind; readonly offset: Offset };

/** `bytes` is the approximate amount scanned. */
export type ScanDone = (error: Error | null, bytes: number) => void;

const FIRST_ENTRIES = { offsetEntry: 0, timeEntry: 0 };

export class LogScrub {
  readonly #view: LogView;
  readonly #health: LogHealth;
  /** Remaining segments, oldest first. The last one is being scanned. */
  #remaining: Segment[];
  #position: FilePosition = 0;
  /** The size of the current segment when its scan started. */
  #limit: FilePosition = 0;
  #nextOffset: Offset = 0;
  /** The next index entries to compare, or null to skip this segment's indexes. */
  #entries: typeof FIRST_ENTRIES | null = FIRST_ENTRIES;
  /** The segment's truncation count. Its scan restarts if this changes. */
  #truncations = -1;
  /** Chunk size multiplier, doubled until the current batch fits. */
  #chunkScale = 1;
  #finding: ScrubFinding | null = null;
  /** An offset reported as corrupt, which is checked before the full pass. */
  #searched: Offset | null = null;
  /** Identifies the pass, so that results from before a restart are ignored. */
  #pass = 0;
  /** The prefix has been verified below this offset. */
  #prefixOffset: Offset = 0;

  constructor(view: LogView, health: LogHealth) {
    this.#view = view;
    this.#health = health;
    this.#remaining = [...view.segments];
  }

  /** The pass over the tail is complete or paused. */
  get isDone(): boolean {
    return this.#remaining.length === 0 || this.#finding !== null;
  }

  /** The corruption at which the pass is paused. */
  get finding(): ScrubFinding | null {
    return this.#finding;
  }

  get isSearching(): boolean {
    return this.#searched !== null && this.#finding === null;
  }

  /** Starts a new pass over the current segments. */
  restart(): void {
    this.#remaining = [...this.#view.segments];
    this.#forget();
    this.#searched = null;
    this.#prefixOffset = 0;
  }

  /** Call when a compacted prefix has replaced the batches below `offset`. */
  skipBelow(offset: Offset): void {
    if (this.#nextOffset < offset) this.#forget();
  }

  /** Checks the batch that contains `offset` first. */
  search(offset: Offset): void {
    const { segments } = this.#view;
    const segment = segments.findLast(({ baseOffset }) => baseOffset <= offset);
    if (segment === undefined) return this.restart();
    this.#remaining = [...segments.filter((other) => other !== segment), segment];
    this.#forget();
    this.#searched = offset;
  }

  /**
   * Starts verifying about `bytesMax` more bytes and calls `done` asynchronously. Returns false if
   * there is nothing to verify. Throws STORAGE_FAILED.
   */
  scan(bytesMax: number, done: ScanDone): boolean {
    while (!this.isDone) {
      const segment = this.#remaining.at(-1) as Segment;
      const isHere = this.#has(segment);
      if (isHere && segment.truncations !== this.#truncations)
        this.#health.read(() => this.#begin(segment));
      if (isHere && this.#position < this.#limit) {
        this.#scanChunk(segment, bytesMax * this.#chunkScale, done);
        return true;
      }
      if (isHere) this.#health.read(() => this.#compareEnds(segment));
      this.#next();
    }
    const { prefix } = this.#view;
    if (this.#finding !== null || prefix === null || prefix.damage !== null) return false;
    return this.#health.read(() => this.#scanPrefix(prefix, done));
  }

  /**
   * Overwrites corrupt batches in place with the leader's identical copies, so even a failed write
   * affects nothing else. Uses only batches up to `committed`, this replica's high watermark.
   * Throws STORAGE_FAILED.
   */
  repair(bytes: Uint8Array, committed: Offset): RepairResult {
    const segment = this.#remaining.at(-1);
    if (this.#finding === null || segment === undefined) return { kind: 'unfit' };
    if (segment.truncations !== this.#truncations) return { kind: 'unfit' };
    const target = { segment, position: this.#position, offset: this.#nextOffset, committed };
    const result = validRepairPrefix(this.#view, target, bytes);
    if (result.kind !== 'repaired') return result;
    const { disk } = this.#view.home;
    this.#health.change('repair', () => {
      disk.writeAt(segment.file, this.#position, bytes, 0, result.bytes);
      const release = segment.hold();
      disk.syncLater(segment.file, (error) => {
        release();
        if (error !== null) this.#health.fail(error);
      });
    });
    this.#finding = null;
    return result;
  }

  #scanPrefix(prefix: Generation, done: ScanDone): boolean {
    const offset = Math.max(this.#prefixOffset, this.#view.state.logStartOffset);
    const stored = prefix.blocks[prefix.blockIndexOf(offset)];
    if (stored === undefined || !prefix.checkSize(stored.segment)) return false;
    const pass = this.#pass;
    prefix.readLater(stored, (error, bytes) => {
      if (error === null && pass === this.#pass) this.#prefixOffset = stored.block.nextOffset;
      done(this.#health.isClosed || error instanceof CorruptLogError ? null : error, bytes.length);
    });
    return true;
  }

  #scanChunk(segment: Segment, bytesMax: number, done: ScanDone): void {
    const from = this.#position;
    const to = Math.min(this.#limit, from + bytesMax);
    const { disk } = this.#view.home;
    const { baseOffset: segmentBase } = segment;
    const file = this.#health.read(() => segment.file);
    const release = segment.hold();
    const { epochs } = this.#view.state;
    const next = epochs.find(({ start }) => start.offset > this.#nextOffset);
    const check = {
      from,
      to,
      baseOffset: this.#nextOffset,
      untilOffset: next?.start.offset ?? Number.MAX_SAFE_INTEGER,
      segmentBase,
      indexes: this.#entries && {
        offsetPath: this.#pathOf(segment, 'index'),
        timePath: this.#pathOf(segment, 'timeindex'),
        ...this.#entries,
      },
    };
    const pass = this.#pass;
    disk.checkBatches(file, check, (error, report) => {
      release();
      const isCurrent =
        pass === this.#pass && segment.truncations === this.#truncations && this.#has(segment);
      const take = (): void => {
        if (error !== null) throw error;
        if (report !== null && isCurrent) this.#onReport(segment, report, to);
      };
      done(this.#health.isClosed ? null : this.#failureOf(take), to - from);
    });
  }

  /** Also catches read errors from an index rebuild. */
  #failureOf(take: () => void): Error | null {
    try {
      this.#health.read(take);
      return null;
    } catch (error) {
      if (error instanceof LograftError) return error;
      throw error;
    }
  }

  #has(segment: Segment): boolean {
    const { prefix, state, segments } = this.#view;
    const isHidden = prefix !== null && segment.nextOffset <= state.start.offset;
    return segment.hasFiles && !isHidden && segments.includes(segment);
  }

  #onReport(segment: Segment, report: BatchReport, to: FilePosition): void {
    const { epochs, start } = this.#view.state;
    const expected = epochOfOffset(epochs, report.nextOffset - 1);
    // The history may be pruned below the log start.
    const hasEpoch = report.epoch !== -1 && report.nextOffset > start.offset;
    if (hasEpoch && report.epoch !== expected) {
      return this.#stop(report.epoch < expected ? 'stale-epoch' : 'unknown-epoch');
    }
    // The chunk may end inside a batch, even its first one.
    this.#chunkScale = report.end === this.#position ? this.#chunkScale * 2 : 1;
    this.#position = report.end;
    this.#nextOffset = report.nextOffset;
    if (this.#entries !== null) this.#compare(segment, report);
    const isCut = report.damage === 'torn-tail' && to < this.#limit;
    if (report.damage !== null && !isCut) this.#stop(report.damage);
  }

  #compare(segment: Segment, report: BatchReport): void {
    const { isOffsetIndexValid, isTimeIndexValid, offsetEntry, timeEntry } = report;
    this.#entries = { offsetEntry, timeEntry };
    if (!isOffsetIndexValid || !isTimeIndexValid) this.#rebuild(segment);
  }

  /** Rebuilds the indexes if they have entries past the end of the segment. */
  #compareEnds(segment: Segment): void {
    const { disk } = this.#view.home;
    if (this.#entries === null || segment.sizeBytes !== this.#limit) return;
    const { offsetEntry, timeEntry } = this.#entries;
    const sizeOf = (suffix: string): number => disk.fileSize(this.#pathOf(segment, suffix));
    const isWhole =
      sizeOf('index') === offsetEntry * OFFSET_ENTRY_BYTES &&
      sizeOf('timeindex') === timeEntry * TIME_ENTRY_BYTES;
    if (!isWhole) this.#rebuild(segment);
  }

  /** If a corrupt batch prevents the rebuild, the scan finds it next. */
  #rebuild(segment: Segment): void {
    this.#entries = null;
    segment.tryRebuildIndexes(this.#view.indexIntervalBytes);
  }

  #pathOf(segment: Segment, suffix: string): string {
    return segmentPath(this.#view.home.directory, segment.baseOffset, suffix);
  }

  #stop(kind: DamageKind): void {
    this.#finding = { kind, offset: this.#nextOffset };
    this.#searched = null;
    this.#chunkScale = 1;
  }

  #begin(segment: Segment): void {
    const near =
      this.#searched === null
        ? segment.start
        : segment.boundaryNear(this.#searched, this.#view.indexIntervalBytes);
    this.#position = near.filePosition;
    this.#nextOffset = near.offset;
    this.#limit = segment.sizeBytes;
    this.#truncations = segment.truncations;
    this.#chunkScale = 1;
    const isWhole = this.#searched === null && near.filePosition === 0;
    this.#entries = segment.areIndexesFlushed && isWhole ? FIRST_ENTRIES : null;
  }

  #next(): void {
    // The reported corruption was not found, so scan the whole log.
    if (this.#searched !== null) return this.restart();
    this.#remaining.pop();
    this.#truncations = -1;
  }

  #forget(): void {
    this.#finding = null;
    this.#truncations = -1;
    this.#pass += 1;
  }
}
