/**
 * The compacted part of a log: its current generation, and those being staged. Shard thread.
 *
 *   logStartOffset                 logStart = endOffset                 logEnd
 *   ├─ prefix: compacted-N/, with gaps ──┼─ tail: contiguous, the same on all replicas ─┤
 *
 * One state WAL record swaps in a generation that is already durable, so a swap is atomic and needs
 * no free space. To the tail it looks like retention: the log start moves, and whole segments below
 * it are deleted. The data WAL addresses only tail segments, so it cannot reach a cleaned file.
 */
import { assert } from '../../base/assert.js';
import { LograftError } from '../../base/errors.js';
import type { Offset } from '../../base/units.js';
import type { ReplicaState } from '../checkpoint/replica-state.js';
import { CorruptLogError } from '../disk/storage-error.js';
import type { LogConfig } from '../log-config.js';
import type { LogHealth } from '../log-health.js';
import { type RetainedSegment, totalBytes } from '../retention.js';
import type { SegmentContext } from '../segment/segment.js';
import type { SegmentList } from '../segment/segment-list.js';
import type { Wal } from '../wal/state/wal.js';
import type { CleaningPlan, CleaningSource } from './cleaning-plan.js';
import { Generation, type PrefixDamage, type StoredSegment } from './generation.js';
import { type RecoveredPrefix, hideCompactedHead } from './prefix-recovery.js';
import { PrefixExport, PrefixInstall } from './prefix-transfer.js';
import { writerOptions } from './prefix-writer.js';
import { StagedPrefix } from './staged-prefix.js';

export type Cleaning = { readonly plan: CleaningPlan; readonly staged: StagedPrefix };

export type CompactedPrefixOptions = {
  readonly log: { readonly config: LogConfig };
  readonly home: SegmentContext;
  readonly state: ReplicaState;
  readonly tail: SegmentList;
  readonly wal: Wal;
  readonly health: LogHealth;
};

export class CompactedPrefix {
  readonly #o: CompactedPrefixOptions;
  /** Invariant: null if and only if `state.prefix` is undefined. */
  #current: Generation | null;
  #lastGeneration: number;
  /** A cleaning is `stale` once the log has replaced its input. */
  #staged: { readonly staged: StagedPrefix; kind: 'install' | 'cleaning' | 'stale' }[] = [];

  constructor(options: CompactedPrefixOptions, { current, lastGeneration }: RecoveredPrefix) {
    this.#o = options;
    this.#current = current;
    this.#lastGeneration = lastGeneration;
    hideCompactedHead(options.home, options.state, options.tail.all);
  }

  get current(): Generation | null {
    return this.#current;
  }

  /** A cleaner may be reading the tail's files. */
  get isCleaning(): boolean {
    return this.#staged.some(({ kind }) => kind === 'cleaning');
  }

  /** Where the tail starts; 0 without a prefix. */
  get endOffset(): Offset {
    return this.#current === null ? 0 : this.#o.state.start.offset;
  }

  get cleanedTo(): Offset {
    return this.#current?.manifest?.cleanedTo ?? 0;
  }

  get cleaner(): unknown {
    return this.#current?.manifest?.cleaner;
  }

  /** Producer state as of {@link endOffset}. Null without a prefix or its manifest. */
  get state(): Uint8Array | null {
    return this.#current?.manifest?.state ?? null;
  }

  /** Differs between prefixes with different bytes, also across replicas. Empty without one. */
  get fingerprint(): string {
    return this.#current?.fingerprint ?? '';
  }

  /** Known corruption. Only another replica's prefix can repair it. */
  get damage(): PrefixDamage | null {
    return this.#current?.damage ?? null;
  }

  get segments(): StoredSegment[] {
    return this.#current?.segmentsFrom(this.#o.state.logStartOffset) ?? [];
  }

  get sizeBytes(): number {
    return this.#current === null ? 0 : totalBytes(this.segments);
  }

  /** Segments without timestamps age from when the generation was opened. */
  forRetention(): RetainedSegment[] {
    const maxTimestamp = this.#current?.openedMs ?? -1;
    return this.segments.map((it) => (it.maxTimestamp < 0 ? { ...it, maxTimestamp } : it));
  }

  /** Verifies the block at `offset`, which another thread found corrupt, to set {@link damage}. */
  suspect(offset: Offset): void {
    const current = this.#current;
    if (current === null) return;
    try {
      const stored = current.blocks[current.blockIndexOf(offset)];
      if (stored === undefined || stored.segment.nextOffset <= this.#o.state.logStartOffset) return;
      this.#o.health.read(() => current.checkSize(stored.segment) && current.read(stored));
    } catch (error) {
      if (!(error instanceof LograftError)) throw error;
    }
  }

  /** Pins the current generation for a transfer. Throws CORRUPT if it is damaged. */
  export(): PrefixExport {
    assert(this.#current !== null, 'only a log with a compacted prefix exports it');
    return new PrefixExport(this.#current, this.#o.health, this.#o.state.logStartOffset);
  }

  /** Starts receiving another replica's export. Throws storage errors. */
  stageInstall(): PrefixInstall {
    return new PrefixInstall(this.#o.home.disk, this.#stage('install'), this.#o.log.config);
  }

  /** Plans a rewrite of the prefix and of `tail`, and keeps their files until it has ended. */
  stageCleaning(endOffset: Offset, tail: () => CleaningSource[]): Cleaning {
    if (!this.canEndAt(endOffset)) {
      throw new LograftError('CLOSED', `offset ${endOffset} is no longer in the log's tail`);
    }
    if (this.damage !== null) throw new CorruptLogError(this.damage.offset);
    const sources = [...this.segments, ...tail()];
    const staged = this.#stage('cleaning');
    staged.bounds = { startOffset: this.#o.state.logStartOffset, endOffset };
    if (this.#current !== null) staged.onEnd(this.#current.pin());
    staged.onEnd(() => this.deleteObsolete());
    const output = writerOptions(staged.folder, this.#o.log.config);
    return { staged, plan: { ...staged.bounds, output, sources } };
  }

  /** Whether a prefix that ends at `endOffset` would meet the tail and hold readable offsets. */
  canEndAt(endOffset: Offset): boolean {
    const { state, tail } = this.#o;
    const isInTail = endOffset >= state.start.offset && endOffset <= tail.endOffset;
    return isInTail && endOffset > state.logStartOffset;
  }

  isStale(staged: StagedPrefix): boolean {
    return !this.#staged.some((it) => it.staged === staged && it.kind !== 'stale');
  }

  /** Call when the log replaces or removes its batches from `offset` on. */
  invalidateCleanings(offset: Offset): void {
    for (const it of this.#staged) {
      if (it.kind === 'cleaning' && it.staged.endOffset > offset) it.kind = 'stale';
    }
  }

  /** Follows a change of `state.prefix`. Deletes the old generation once that is durable. */
  replace(staged: StagedPrefix | null): void {
    const { home, state, tail, wal } = this.#o;
    const old = this.#current;
    this.#current = staged && new Generation(home, staged.generation, staged.take());
    hideCompactedHead(home, state, tail.all);
    if (old === null) return;
    wal.flush((error) => {
      if (error === null) old.deleteBelow(Number.POSITIVE_INFINITY);
    });
  }

  /** Deletes the segments that the prefix or the log start offset hides, once that is durable. */
  deleteObsolete(): void {
    const { state, tail, wal, health } = this.#o;
    if (health.isClosed) return;
    const { start, logStartOffset } = state;
    const current = this.#current;
    wal.flush((error) => {
      if (error !== null || health.isClosed) return;
      current?.deleteBelow(logStartOffset);
      if (this.isCleaning) return;
      // A reset may have moved the start back meanwhile.
      health.attempt('unlink in', () => tail.dropBelow(Math.min(start.offset, state.start.offset)));
    });
  }

  close(): void {
    for (const { staged } of this.#staged) staged.abort();
  }

  #stage(kind: 'install' | 'cleaning'): StagedPrefix {
    const { home, health } = this.#o;
    // The time keeps a name from being reused after a reopen, or by a new topic of the same name,
    // while a worker or a background deletion still uses it.
    this.#lastGeneration = Math.max(this.#lastGeneration + 1, Math.floor(home.clock.wallMs()));
    const staged = health.read(() => new StagedPrefix(home, this.#lastGeneration));
    this.#staged.push({ staged, kind });
    staged.onEnd(() => {
      this.#staged = this.#staged.filter((it) => it.staged !== staged);
    });
    return staged;
  }
}
