/**
 * Looks through the segments that a log had when a pass began, a piece at a time, newest first, and
 * finds bytes that changed while nobody looked: disks do that, and sendfile does not look. What
 * looks is another thread, for a cold disk keeps its reader waiting. A pass stands still at the
 * first damage until the right bytes are there, and then looks at them, too. Indexes are derived:
 * they are made anew at once. Thread: the shard's.
 *
 *   looking ──damage──▶ standing still ──{@link LogScrub.mend}──▶ looking, from the same batch on
 *      └──nothing is left──▶ done                └── or the log is opened anew, without belief
 */
import { LograftError } from '../../base/errors.js';
import type { FilePosition, Offset } from '../../base/units.js';
import type { BatchReport } from '../../native/batch-check.js';
import type { DamageKind } from '../segment/batch-scan.js';
import { epochOfOffset } from '../epoch-history.js';
import type { LogHealth } from '../log-health.js';
import { type Mended, soundBytes } from './log-mend.js';
import type { LogView } from '../log-reader.js';
import { OFFSET_ENTRY_BYTES, TIME_ENTRY_BYTES } from '../segment/index-file.js';
import { segmentPath } from '../segment/names.js';
import type { Segment } from '../segment/segment.js';

/** The batch that must begin at `offset` is not what was appended there. */
export type ScrubFinding = { readonly kind: DamageKind; readonly offset: Offset };

/** `bytes`: about so many were looked at. */
export type LookDone = (error: Error | null, bytes: number) => void;

const NOWHERE = { offsetEntry: 0, timeEntry: 0 };

export class LogScrub {
  readonly #view: LogView;
  readonly #health: LogHealth;
  /** What is to be looked at, the newest last; the last one is under way. */
  #left: Segment[];
  #position: FilePosition = 0;
  /** How long the segment under way was when it was begun. */
  #limit: FilePosition = 0;
  #nextOffset: Offset = 0;
  /** Next entries of the indexes to compare; null: those of this segment are not looked at. */
  #entries: typeof NOWHERE | null = NOWHERE;
  /** A segment that was cut since is begun anew. */
  #cuts = -1;
  /** Grows until the batch at hand fits. */
  #stretch = 1;
  #finding: ScrubFinding | null = null;
  /** Somebody came upon damage here: it is looked for first, then everything. */
  #searched: Offset | null = null;
  /** A look that was under way when the pass was begun anew comes to nothing. */
  #pass = 0;

  constructor(view: LogView, health: LogHealth) {
    this.#view = view;
    this.#health = health;
    this.#left = [...view.segments];
  }

  /** Nothing is left to look at, or there is damage in the way. */
  get isDone(): boolean {
    return this.#left.length === 0 || this.#finding !== null;
  }

  /** The damage at which the pass stands still. */
  get finding(): ScrubFinding | null {
    return this.#finding;
  }

  get isSearching(): boolean {
    return this.#searched !== null && this.#finding === null;
  }

  /** Begins another pass, over what the log has now. */
  restart(): void {
    this.#left = [...this.#view.segments];
    this.#forget();
    this.#searched = null;
  }

  /** Looks for damage in the batch that holds `offset` before anything else. */
  search(offset: Offset): void {
    const { segments } = this.#view;
    const segment = segments.findLast(({ baseOffset }) => baseOffset <= offset);
    if (segment === undefined) return this.restart();
    this.#left = [...segments.filter((other) => other !== segment), segment];
    this.#forget();
    this.#searched = offset;
  }

  /**
   * Begins to look at about so many bytes more; `done` runs later. False when there is nothing to
   * look at. Throws STORAGE_FAILED.
   */
  look(bytesMax: number, done: LookDone): boolean {
    while (!this.isDone) {
      const segment = this.#left.at(-1) as Segment;
      const isHere = this.#has(segment);
      if (isHere && segment.cuts !== this.#cuts) this.#health.read(() => this.#begin(segment));
      if (isHere && this.#position < this.#limit) {
        this.#ask(segment, bytesMax * this.#stretch, done);
        return true;
      }
      if (isHere) this.#health.read(() => this.#compareEnds(segment));
      this.#next();
    }
    return false;
  }

  /**
   * Puts committed batches of a leader in the place of the damaged ones, byte for byte what was
   * there: nothing else of the log is touched, whatever becomes of the write. None is taken that
   * ends behind `committed`, this replica's own watermark. Throws STORAGE_FAILED.
   */
  mend(bytes: Uint8Array, committed: Offset): Mended {
    const segment = this.#left.at(-1);
    if (this.#finding === null || segment === undefined) return { kind: 'unfit' };
    if (segment.cuts !== this.#cuts) return { kind: 'unfit' };
    const room = { segment, position: this.#position, offset: this.#nextOffset, committed };
    const mended = soundBytes(this.#view, room, bytes);
    if (mended.kind !== 'mended') return mended;
    const { disk } = this.#view.home;
    this.#health.change('mend', () => {
      disk.writeAt(segment.file, this.#position, bytes, 0, mended.bytes);
      const release = segment.hold();
      disk.syncLater(segment.file, (error) => {
        release();
        if (error !== null) this.#health.fail(error);
      });
    });
    this.#finding = null;
    return mended;
  }

  #ask(segment: Segment, bytesMax: number, done: LookDone): void {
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
      const isCurrent = pass === this.#pass && segment.cuts === this.#cuts && this.#has(segment);
      const take = (): void => {
        if (error !== null) throw error;
        if (report !== null && isCurrent) this.#take(segment, report, to);
      };
      done(this.#health.isClosed ? null : this.#failureOf(take), to - from);
    });
  }

  /** Also of what is read here to make an index anew. */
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
    return segment.hasFiles && this.#view.segments.includes(segment);
  }

  #take(segment: Segment, report: BatchReport, to: FilePosition): void {
    const { epochs, start } = this.#view.state;
    const expected = epochOfOffset(epochs, report.nextOffset - 1);
    // Below the log's start the history may have been forgotten.
    const hasEpoch = report.epoch !== -1 && report.nextOffset > start.offset;
    if (hasEpoch && report.epoch !== expected) {
      return this.#stop(report.epoch < expected ? 'stale-epoch' : 'unknown-epoch');
    }
    // The piece may end inside a batch, and even inside its first one.
    this.#stretch = report.end === this.#position ? this.#stretch * 2 : 1;
    this.#position = report.end;
    this.#nextOffset = report.nextOffset;
    if (this.#entries !== null) this.#compare(segment, report);
    const isCut = report.damage === 'torn-tail' && to < this.#limit;
    if (report.damage !== null && !isCut) this.#stop(report.damage);
  }

  #compare(segment: Segment, report: BatchReport): void {
    const { isOffsetIndexSound, isTimeIndexSound, offsetEntry, timeEntry } = report;
    this.#entries = { offsetEntry, timeEntry };
    if (!isOffsetIndexSound || !isTimeIndexSound) this.#rebuild(segment);
  }

  /** Entries that are left when the segment has ended are about nothing. */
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

  /** What is made of the log now is right, or the damage in the way is found next. */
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
    this.#stretch = 1;
  }

  #begin(segment: Segment): void {
    const near =
      this.#searched === null
        ? { offset: segment.baseOffset, filePosition: 0 }
        : segment.boundaryNear(this.#searched, this.#view.indexIntervalBytes);
    this.#position = near.filePosition;
    this.#nextOffset = near.offset;
    this.#limit = segment.sizeBytes;
    this.#cuts = segment.cuts;
    this.#stretch = 1;
    this.#entries = segment.areIndexesFiled && this.#searched === null ? NOWHERE : null;
  }

  #next(): void {
    // What was searched is not there: everything is looked at.
    if (this.#searched !== null) return this.restart();
    this.#left.pop();
    this.#cuts = -1;
  }

  #forget(): void {
    this.#finding = null;
    this.#cuts = -1;
    this.#pass += 1;
  }
}
