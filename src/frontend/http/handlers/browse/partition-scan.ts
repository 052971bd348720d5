/**
 * One partition's part of a search step. It reads a window of offsets at a time, in either
 * direction, and buffers the matches. A window grows while it holds few bytes, which crosses the
 * gaps of a compacted log quickly, and shrinks to fit one fetch. Main thread.
 */
import { setImmediate } from 'node:timers/promises';
import { LograftError } from '../../../../base/errors.js';
import type { PartitionKey } from '../../../../base/partition-key.js';
import type { Offset, WallMs } from '../../../../base/units.js';
import type { Extent } from '../../../../partition/access.js';
import { BATCH_HEADER_BYTES, nextOffsetOf, readBatchHeader } from '../../../../records/batch.js';
import { BatchFilter } from '../../../../records/batch-filter.js';
import { recordAt } from '../../../../service/record-at.js';
import {
  recordPages,
  type StoredRecord,
  UnreadableBatch,
} from '../../../../service/record-pages.js';
import type { HttpContext } from '../context.js';
import { Problem } from '../problem.js';
import { fetchFrom, queryLeaderOffset } from '../read/leader-reads.js';
import { leaderExtent } from './leader-extent.js';
import type { RecordTest } from './record-preview.js';
import { type Progress, progressAt } from './search-cursor.js';

/** Stored bytes of a window, unless its only batch is larger. */
const WINDOW_BYTES_MAX = 512 << 10;
const WINDOW_GROWTH = 8;
/** The event loop runs after this much work. */
const TURN_BYTES = 256 << 10;
/** The work of decoding a record, in addition to its bytes. */
const RECORD_COST_BYTES = 128;
const RECORDS_PER_PAGE = 1_024;

/** What the partitions of a step share. */
export type ScanPlan = {
  readonly context: HttpContext;
  readonly isBackward: boolean;
  readonly isReadCommitted: boolean;
  readonly limit: number;
  readonly test: RecordTest | null;
  /** The number of offsets in a partition's first window. */
  readonly firstSpan: number;
  /** Counts work against the step's budget. */
  spend(bytes: number): void;
  isSpent(): boolean;
};

/** Positions are clamped to the log. */
export type ScanStart = Progress & { readonly until: Offset | null };

type Batch = { readonly bytes: Uint8Array; readonly start: Offset; readonly end: Offset };

export class PartitionScan {
  readonly key: PartitionKey;
  isUnavailable = false;
  unreadableBatches = 0;
  readonly #plan: ScanPlan;
  readonly #until: Offset | null;
  #startPosition: Offset;
  #timeMs: WallMs | undefined;
  /** How far the log has been read. Buffered matches lie behind it. */
  #position: Offset;
  #bound: Offset | null;
  #timestamp: WallMs | null;
  /** In search order. */
  #matches: StoredRecord[] = [];
  #span: number;
  #turnBytes = 0;

  constructor(plan: ScanPlan, key: PartitionKey, start: ScanStart) {
    this.key = key;
    this.#plan = plan;
    this.#until = start.until;
    this.#timeMs = start.timeMs;
    this.#startPosition = this.#position = start.position;
    this.#bound = start.bound;
    this.#timestamp = start.timestamp;
    this.#span = plan.firstSpan;
  }

  /** Where this step began. */
  get start(): Progress {
    return { ...progressAt(this.#startPosition), timeMs: this.#timeMs };
  }

  /** Where the next step continues: at the first match that was not taken. */
  get progress(): Progress {
    const [next] = this.#matches;
    const position = next ? next.offset + Number(this.#plan.isBackward) : this.#position;
    return { position, timeMs: this.#timeMs, bound: this.#bound, timestamp: this.timestamp };
  }

  get timestamp(): WallMs | null {
    return this.#matches[0]?.timestamp ?? this.#timestamp;
  }

  get hasMatch(): boolean {
    return this.#matches.length > 0;
  }

  get isDone(): boolean {
    return !this.hasMatch && this.#offsetsLeft() <= 0;
  }

  takeMatch(): StoredRecord {
    const match = this.#matches.shift() as StoredRecord;
    this.#timestamp = match.timestamp;
    return match;
  }

  /** Reads the next window. A partition without a leader ends where it is. */
  async advance(): Promise<void> {
    try {
      if (this.#bound === null) await this.#resolve();
      if (!this.isDone) await this.#scanWindow();
    } catch (error) {
      if (!(error instanceof Problem)) throw error;
      // Retention passed the window during the fetch. The next window starts inside the log.
      if (error.code === 'OFFSET_OUT_OF_RANGE') return;
      if (error.status !== 503) throw error;
      if (this.#bound === null) {
        this.#timeMs = undefined;
        this.#startPosition = this.#position = this.#until ?? this.#position;
      }
      this.#bound = this.#position;
      this.isUnavailable = true;
    }
  }

  #offsetsLeft(): number {
    if (this.#bound === null) return Infinity;
    return (this.#bound - this.#position) * (this.#plan.isBackward ? -1 : 1);
  }

  async #resolve(): Promise<void> {
    const timeMs = this.#timeMs;
    const position = timeMs === undefined ? this.#position : await this.#offsetAt(timeMs);
    const extent = await this.#extent(0, 0);
    this.#bound = this.#clamp(this.#until ?? (this.#plan.isBackward ? 0 : Infinity), extent);
    this.#startPosition = this.#position = this.#clamp(position, extent);
    this.#timeMs = undefined;
  }

  /** The first offset at or after the time; Infinity if there is none. */
  async #offsetAt(timestampMs: WallMs): Promise<Offset> {
    const { context, isReadCommitted } = this.#plan;
    // Fails quickly without a leader, where the lookup would wait for an election.
    await this.#extent(0, 0);
    const query = { kind: 'timestamp', timestampMs, isReadCommitted } as const;
    const { offset, isRough } = await queryLeaderOffset(context, this.key, query);
    if (offset < 0) return Infinity;
    const found = isRough && (await recordAt(context, { group: this.key, offset, timestampMs }));
    if (!found) return offset;
    return 'match' in found ? found.match.offset : found.nextOffset;
  }

  #clamp(offset: Offset, { logStartOffset, highWatermark, lastStableOffset }: Extent): Offset {
    const end = this.#plan.isReadCommitted ? (lastStableOffset ?? highWatermark) : highWatermark;
    return Math.max(logStartOffset, Math.min(offset, end));
  }

  async #extent(start: Offset, end: Offset): Promise<Extent> {
    const extent = await leaderExtent(this.#plan.context, this.key, start, end);
    if (extent === null) throw new Problem(503, 'NOT_LEADER', 'the partition has no leader');
    return extent;
  }

  async #scanWindow(): Promise<void> {
    const { isBackward, isSpent } = this.#plan;
    const window = await this.#nextWindow();
    if (window === null) return;
    const batches = await this.#fetch(window.start, window.end, window.bytes);
    for (const batch of isBackward ? batches.reverse() : batches) {
      await this.#scanBatch(batch);
      if (this.#matches.length >= this.#plan.limit || isSpent()) return;
    }
    this.#position = isBackward ? window.start : window.end;
  }

  /** Null if the log no longer has the offsets that were left. */
  async #nextWindow() {
    const { isBackward } = this.#plan;
    while (this.#offsetsLeft() > 0) {
      const bound = this.#bound as Offset;
      const span = Math.min(this.#span, this.#offsetsLeft());
      const start = isBackward ? this.#position - span : this.#position;
      const extent = await this.#extent(start, start + span);
      const position = this.#clamp(this.#position, extent);
      this.#bound = this.#clamp(bound, extent);
      if (position !== this.#position || this.#bound !== bound) {
        this.#position = position;
        continue;
      }
      const { bytes, firstOffset, nextOffset } = extent;
      if (bytes > WINDOW_BYTES_MAX && span > 1) {
        this.#span = Math.ceil((span * WINDOW_BYTES_MAX) / bytes / 2);
        continue;
      }
      const growth = Math.min(WINDOW_GROWTH, (0.9 * WINDOW_BYTES_MAX) / Math.max(1, bytes));
      this.#span = Math.ceil(span * growth);
      // Batches are fetched whole, so the window extends to the edge of its outermost one.
      if (isBackward) {
        return { start: Math.max(bound, Math.min(start, firstOffset)), end: position, bytes };
      }
      return { start, end: Math.min(bound, Math.max(start + span, nextOffset)), bytes };
    }
    return null;
  }

  /** The batches with records for the reader, each limited to the window. */
  async #fetch(start: Offset, end: Offset, maxBytes: number): Promise<Batch[]> {
    const { context, isReadCommitted } = this.#plan;
    const batches: Batch[] = [];
    for (let offset = start; offset < end; ) {
      const position = { offset, isReadCommitted, maxBytes: Math.max(1, maxBytes) };
      const { data, aborted } = await fetchFrom(context, this.key, position, 0);
      if (data?.kind !== 'bytes' || data.nextOffset <= offset) break;
      const filter = new BatchFilter(aborted);
      for (let at = 0; at + BATCH_HEADER_BYTES <= data.bytes.length; ) {
        const header = readBatchHeader(data.bytes, at);
        const bytes = data.bytes.subarray(at, at + header.sizeBytes);
        at += header.sizeBytes;
        if (!filter.accepts(header) || header.baseOffset >= end) continue;
        const from = Math.max(start, header.baseOffset);
        batches.push({ bytes, start: from, end: Math.min(end, nextOffsetOf(header)) });
      }
      context.sent(this.key.topicId, data.bytes.length, 0);
      this.#plan.spend(data.bytes.length);
      offset = data.nextOffset;
    }
    return batches;
  }

  /** Records decode only forward, so a backward scan reads the batch and keeps its last matches. */
  async #scanBatch({ bytes, start, end }: Batch): Promise<void> {
    const { isBackward, limit, test } = this.#plan;
    const found: StoredRecord[] = [];
    let first: StoredRecord | undefined;
    let last: StoredRecord | undefined;
    try {
      scan: for await (const { records } of recordPages(bytes, start, RECORDS_PER_PAGE)) {
        for (const record of records) {
          if (record.offset >= end || (!isBackward && found.length === limit)) break scan;
          first ??= record;
          last = record;
          const result = test?.(record) ?? true;
          if (typeof result === 'boolean' ? result : await result) found.push(record);
          if (found.length > limit) found.shift();
          if (this.#spend(RECORD_COST_BYTES + record.sizeBytes)) await setImmediate();
        }
      }
    } catch (error) {
      if (!(error instanceof UnreadableBatch || error instanceof LograftError)) throw error;
      this.unreadableBatches++;
    }
    this.#matches.push(...(isBackward ? found.reverse() : found));
    this.#timestamp = (isBackward ? first : last)?.timestamp ?? this.#timestamp;
    const final = found[limit - 1];
    if (final === undefined) this.#position = isBackward ? start : end;
    else this.#position = final.offset + Number(!isBackward);
  }

  /** Returns whether the event loop should run. */
  #spend(bytes: number): boolean {
    this.#plan.spend(bytes);
    this.#turnBytes += bytes;
    if (this.#turnBytes < TURN_BYTES) return false;
    this.#turnBytes = 0;
    return true;
  }
}
