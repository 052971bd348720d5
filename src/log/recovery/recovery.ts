/**
 * Recovers a replica's directory after any kind of shutdown. Runs once at open, blocks, and reads
 * before it modifies anything.
 *
 * Afterwards either all acknowledged data is present or the replica is *recovering*: it neither
 * votes nor counts toward a quorum until a leader elected without it has caught it up. A process
 * crash that preserves the page cache never makes a replica recovering.
 *
 * `promisedOffset` is the offset reported as durable, as recorded in the WAL and the checkpoint; it
 * may lag the last sync. Control entries determine each batch's epoch, and the segments determine
 * which control entries survive. F is the first lost offset.
 *
 *  case                 | condition                               | action            | recovering
 *  ---------------------|-----------------------------------------|-------------------|-----------
 *  clean-stop           | checkpoint is closed, sizes match       | no scan           | no
 *  torn-tail            | the last batch is incomplete            | truncate at F     | rule 1, 2
 *  zero-tail            | zeros to the end of the file            | truncate at F     | rule 1, 2
 *  bad-crc-last         | bad checksum in the last batch          | truncate at F     | rule 1, 2
 *  bad-crc-middle       | bad checksum or header, batches follow  | truncate at F     | rule 1, 2
 *  hole                 | offsets are not contiguous              | truncate at F     | rule 1, 2
 *  stale-epoch          | epoch older than the history requires   | truncate at F     | rule 1, 2
 *  truncate-replayed    | the same, explained by a truncation     | truncate at F     | rule 1
 *  unknown-epoch        | the epoch's control entry was lost      | truncate at F     | rule 1
 *  unknown-marks        | page-cache-lost, and batches follow     | truncate at F     | yes
 *                       |   the last state WAL record             |                   |
 *  segment-missing      | a log file is missing                   | truncate at F     | rule 1, 2
 *  segment-short        | a sealed file is shorter than recorded  | scan it           | rule 1, 2
 *  synced-bytes-missing | the log ends below promisedOffset       | end there         | yes
 *  mark-beyond-end      | a control entry is past the last batch  | drop the entry    | no
 *  offset-index-rebuilt | .index is missing or invalid            | rebuild           | no
 *  time-index-rebuilt   | .timeindex is missing or invalid        | rebuild           | no
 *  left-over-bytes      | a sealed file overlaps the next one     | truncate the file | no
 *  left-over-file       | .tmp, .swap, an index without its log   | remove            | no
 *                       | a prefix that the state does not name   | remove            | no
 *  prefix-damaged       | a cleaned file is missing or resized,   | fail its reads,   | no
 *                       |   or both manifests are corrupt         |   keep the tail   |
 *  name-restored        | partition.metadata has the wrong topic, | rewrite           | no
 *                       |   but the checkpoint has the right one  |                   |
 *  state-lost           | batches without a valid checkpoint      | rebuild history,  | yes
 *                       |                                         |   adopt a prefix  |
 *  folder-lost          | replica is in the WAL, no directory     | start empty       | yes
 *  page-cache-lost      | power failure with `cached` durability  | as above          | yes
 *  batches-lost         | the data WAL is corrupt                 | as above          | yes
 *  (no case)            | new replica of an existing Raft group   | start empty       | yes
 *  (throws)             | the directory is another topic's        | DIRECTORY_FOREIGN |
 *
 *  Rule 1: F is below promisedOffset.
 *  Rule 2: the shutdown does not explain the corruption. A crash explains only an incomplete last
 *          batch. A power failure explains any bad tail that no valid batch follows.
 *
 * Data past the synced offset is rewritten. An earlier failed sync may have left its pages marked
 * clean, in which case no later sync would write them.
 *
 * A recovering replica first persists that flag, then saves the discarded bytes next to the segment
 * (`….log.<position>.cut`), then truncates.
 */
import { listWith } from '../../base/list-with.js';
import type { PartitionKey } from '../../base/partition-key.js';
import { type Position, comparePositions, formatPosition } from '../../base/position.js';
import { writeAtomically } from '../../base/small-file.js';
import type { FilePosition, Offset, TopicId } from '../../base/units.js';
import { adoptPrefix } from '../compaction/prefix-recovery.js';
import type { Disk, DiskFile } from '../disk/disk.js';
import type { LogConfig } from '../log-config.js';
import type { RecoveryFinding, ReplicaOp } from '../log-types.js';
import { REPLICA_STATE, segmentPath } from '../segment/names.js';
import { type TruncationPoint, type ScannedLog, scanSegments } from './recovery-scan.js';
import { type StoredReplica, findReplica } from './recovery-state.js';
import {
  type ReplicaState,
  applyOp,
  encodeCheckpoint,
  positionBefore,
  dependsOnPageCache,
} from '../checkpoint/replica-state.js';
import { Segment, type SegmentContext } from '../segment/segment.js';
import { summaryOf } from '../segment/segment-list.js';
import type { Wal } from '../wal/state/wal.js';

export type RecoveryOptions = {
  readonly disk: Disk;
  readonly directory: string;
  readonly topicId: TopicId;
  readonly group: PartitionKey;
  readonly config: LogConfig;
  readonly wal: Wal;
  readonly home: SegmentContext;
  readonly isCleanStop: boolean;
  readonly isPageCacheLost: boolean;
  readonly areBatchesLost?: boolean | undefined;
  readonly suspectFrom?: Offset | undefined;
  readonly isLate?: boolean | undefined;
  readonly hasFailed?: boolean | undefined;
};

export type RecoveredReplica = {
  readonly state: ReplicaState;
  /** Never empty. */
  readonly segments: Segment[];
  readonly findings: RecoveryFinding[];
  /** Everything before it is durable, as the topic's durability defines it. */
  readonly synced: Position;
  /** The `promisedOffset` of the checkpoint on disk. */
  readonly checkpointPromise: Offset;
  readonly isClean: boolean;
  /** The directory's entries before recovery. */
  readonly names: readonly string[];
};

const CLEAN_STOP: RecoveryFinding = { kind: 'clean-stop', detail: '' };

export function recoverReplica(options: RecoveryOptions): RecoveredReplica {
  const findings: RecoveryFinding[] = [];
  options.home.disk.clearWriteFailure(options.home.directory);
  const found = findReplica(options, findings);
  const isNew = found.isBare && found.state.opSequence === 0;
  if (isNew && options.isLate === true) recordLateJoin(options, found.state);
  const checkpointPromise = found.checkpoint?.state.promisedOffset ?? 0;
  const { suspectFrom } = options;
  const isTrusted = options.isCleanStop && suspectFrom === undefined;
  const clean = isTrusted ? adoptClean(options, found) : null;
  if (clean !== null) {
    const synced = { offset: endOffsetOf(clean), marks: found.state.endMarks };
    const { state, names } = found;
    const all = listWith(findings, CLEAN_STOP);
    return {
      state,
      segments: clean,
      findings: all,
      synced,
      checkpointPromise,
      isClean: true,
      names,
    };
  }
  const indexIntervalBytes = options.config.indexIntervalBytes;
  const controlEntriesKnownTo = controlEntriesKnownIn(options, found);
  const scan = {
    home: options.home,
    found,
    indexIntervalBytes,
    suspectFrom,
    controlEntriesKnownTo,
  };
  const scanned = scanSegments(scan, findings);
  return new Repair(options, found, scanned, findings).run();
}

/**
 * A `cached` topic does not sync log-start entries, except in its first segment. A power failure
 * can lose such an entry but keep later batches, whose positions would then be wrong.
 */
function controlEntriesKnownIn(
  { isPageCacheLost, config }: RecoveryOptions,
  { baseOffsets, state }: StoredReplica,
): Offset | undefined {
  const isRolled = baseOffsets.some((baseOffset) => baseOffset > 0);
  const isCached = dependsOnPageCache(state, config.durability === 'cached');
  const mayMiss = isPageCacheLost && isCached && isRolled;
  return mayMiss ? state.promisedOffset : undefined;
}

/** Needs no sync: if these records are lost, the replica is new again at the next open. */
function recordLateJoin({ wal, group }: RecoveryOptions, state: ReplicaState): void {
  for (const op of [{ kind: 'forgetful', isForgetful: true }, { kind: 'late' }] as const) {
    wal.append(group, op);
    applyOp(state, op);
  }
}

/** Returns the checkpoint's segments if the directory still matches it. */
function adoptClean({ disk, home }: RecoveryOptions, found: StoredReplica): Segment[] | null {
  const { checkpoint, isStateLost, baseOffsets, truncatedAt, resetTo } = found;
  if (found.isBare) return [bareSegment(home)];
  if (isStateLost || checkpoint === null || checkpoint.closed === null) return null;
  const { segments, closed, state } = checkpoint;
  const isUnchanged =
    state.endMarks === found.state.endMarks &&
    truncatedAt.length === 0 &&
    resetTo === null &&
    segments.length === baseOffsets.length &&
    segments.every(
      ({ baseOffset, sizeBytes }, i) =>
        baseOffset === baseOffsets[i] &&
        disk.fileSize(segmentPath(home.directory, baseOffset, 'log')) === sizeBytes,
    );
  if (!isUnchanged) return null;
  return segments.map((summary, i) => {
    const segment = new Segment(home, summary.baseOffset);
    segment.adopt(summary, segments[i + 1]?.baseOffset ?? closed.logEndOffset);
    return segment;
  });
}

/** Applies the result of the scan to the files and the replica state. */
class Repair {
  readonly #o: RecoveryOptions;
  readonly #found: StoredReplica;
  readonly #state: ReplicaState;
  readonly #scanned: ScannedLog;
  readonly #findings: RecoveryFinding[];

  constructor(
    options: RecoveryOptions,
    found: StoredReplica,
    scanned: ScannedLog,
    findings: RecoveryFinding[],
  ) {
    this.#o = options;
    this.#found = found;
    this.#state = found.state;
    this.#scanned = scanned;
    this.#findings = findings;
  }

  run(): RecoveredReplica {
    const { cut } = this.#scanned;
    const reasons = this.#reasons(cut);
    if (cut !== null) this.#report(cut.kind, `first lost offset ${cut.offset}`);
    const isDamage = cut !== null && reasons.length > 0;
    if (reasons.length > 0 && !this.#state.isForgetful) {
      this.#apply({ kind: 'forgetful', isForgetful: true });
    }
    if (this.#found.isStateLost) this.#replaceState();
    if (reasons.length > 0) this.#o.wal.flushNow();
    for (const segment of this.#scanned.overlong) {
      segment.truncateTo(segment.end(), this.#o.config.indexIntervalBytes);
    }
    if (cut !== null) this.#truncateFiles(isDamage);
    else this.#removeObsolete();
    const segments = this.#ensureActiveSegment();
    this.#rewriteUnsynced(segments);
    this.#truncateControlEntries(endOffsetOf(segments));
    return {
      state: this.#state,
      segments,
      findings: this.#findings,
      synced: this.#syncedPosition(endOffsetOf(segments)),
      checkpointPromise: this.#found.checkpoint?.state.promisedOffset ?? 0,
      isClean: false,
      names: this.#found.names,
    };
  }

  /** The reasons why acknowledged data may be lost; empty if there are none. */
  #reasons(cut: TruncationPoint | null): string[] {
    const { isPageCacheLost, areBatchesLost, config } = this.#o;
    const { promisedOffset, endMarks } = this.#state;
    const reasons: string[] = [];
    if (this.#found.isFolderLost) reasons.push('folder-lost');
    else if (this.#found.isStateLost) reasons.push('state-lost');
    const hasHistory = endMarks > 0 || promisedOffset > 0;
    const isSynced = config.durability === 'synced';
    const isCached = dependsOnPageCache(this.#state, !isSynced);
    if (isPageCacheLost && isCached && hasHistory) reasons.push('page-cache-lost');
    if (areBatchesLost === true && isSynced && hasHistory) reasons.push('batches-lost');
    for (const reason of reasons) this.#report(reason as RecoveryFinding['kind'], 'forgetful');
    if (cut === null) return reasons;
    if (cut.offset < promisedOffset) reasons.push('promised');
    else if (!isExplained(cut, isPageCacheLost)) reasons.push('unexplained');
    return reasons;
  }

  /** Checkpoints the state rebuilt from the batches and drops the old WAL records. */
  #replaceState(): void {
    const { disk, directory, topicId, wal, group, home, config } = this.#o;
    const state = this.#state;
    const first = this.#scanned.segments[0];
    state.start = { offset: first?.baseOffset ?? 0, marks: 0 };
    state.logStartOffset = state.start.offset;
    state.endMarks = state.epochs.length;
    state.marks = state.epochs.map(({ epoch, start }) => ({
      kind: 'epoch-start',
      epoch,
      at: start,
    }));
    adoptPrefix(home, state, this.#scanned.segments, config.indexIntervalBytes);
    state.isForgetful = true;
    state.opSequence = wal.sequence(group);
    const segments = this.#scanned.segments.map(summaryOf);
    const bytes = encodeCheckpoint({ topicId, state, segments, closed: null });
    writeAtomically(disk, directory, REPLICA_STATE, bytes);
    wal.dropOps(group, state.opSequence);
  }

  #truncateFiles(isDamage: boolean): void {
    const { disk, home, config } = this.#o;
    const last = this.#scanned.segments.at(-1);
    if (last !== undefined) {
      const fileBytes = disk.fileSize(last.path);
      if (isDamage && fileBytes > last.sizeBytes) this.#saveTail(last, fileBytes);
      if (fileBytes > last.sizeBytes) last.truncateTo(last.end(), config.indexIntervalBytes);
    }
    if (isDamage) {
      for (const base of this.#scanned.obsolete) {
        const path = segmentPath(home.directory, base, 'log');
        home.files.forget(path);
        disk.rename(path, `${path}.0.cut`);
      }
    }
    this.#removeObsolete();
  }

  /** Saves discarded bytes that may have been acknowledged, for manual recovery. */
  #saveTail(segment: Segment, fileBytes: number): void {
    const { disk } = this.#o;
    const from = segment.sizeBytes;
    const copy = disk.openFile(`${segment.path}.${from}.cut`, 'create');
    try {
      copyBytes(disk, segment, from, fileBytes, copy, 0);
    } finally {
      disk.close(copy);
    }
  }

  #removeObsolete(): void {
    const { disk, home, wal } = this.#o;
    // This process may have advanced the log start and closed the log before that was synced.
    if (this.#scanned.obsolete.length > 0) wal.flushNow();
    // Likewise, the rename of a copy that replaces the first segment (head-removal.ts).
    const { offset } = this.#state.start;
    if (this.#scanned.obsolete.some((base) => base < offset)) disk.syncDirectory(home.directory);
    for (const base of this.#scanned.obsolete) {
      for (const suffix of ['log', 'index', 'timeindex']) {
        const path = segmentPath(home.directory, base, suffix);
        home.files.forget(path);
        disk.unlink(path);
      }
    }
  }

  /** Ensures that the log has an active segment and does not end before its start. */
  #ensureActiveSegment(): Segment[] {
    const { home } = this.#o;
    const { start } = this.#state;
    const { segments } = this.#scanned;
    if (segments.length > 0 && endOffsetOf(segments) >= start.offset) return segments;
    for (const segment of segments) this.#scanned.obsolete.push(segment.baseOffset);
    this.#removeObsolete();
    if (this.#found.isBare) return [bareSegment(home)];
    const empty = new Segment(home, start.offset);
    empty.create();
    return [empty];
  }

  /**
   * Not needed after a page cache loss, when the scan has read from the disk itself. A `cached` log
   * needs it only after a failure, and for sealed segments: it does not sync the active one.
   */
  #rewriteUnsynced(segments: readonly Segment[]): void {
    const { config, isPageCacheLost, hasFailed } = this.#o;
    const { isStateLost } = this.#found;
    const isSynced = config.durability === 'synced';
    if (isPageCacheLost || (!isSynced && hasFailed !== true)) return;
    const provenTo = isStateLost ? 0 : this.#state.syncedOffset;
    for (const segment of isSynced ? segments : segments.slice(0, -1)) {
      if (segment.nextOffset <= provenTo) continue;
      const from = Math.max(provenTo, segment.baseOffset);
      const { filePosition } = segment.boundaryOf(from, config.indexIntervalBytes);
      copyBytes(this.#o.disk, segment, filePosition, segment.sizeBytes, segment.file, filePosition);
    }
  }

  /** Drops control entries past the last surviving batch. */
  #truncateControlEntries(endOffset: Offset): void {
    const state = this.#state;
    const beyond = state.marks.find(({ at }) => at.offset > endOffset);
    const to = { offset: endOffset, marks: beyond?.at.marks ?? state.endMarks };
    if (beyond !== undefined) this.#report('mark-beyond-end', formatPosition(beyond.at));
    const recordedOffset = Math.max(state.promisedOffset, state.syncedOffset);
    const isTooMuch = beyond !== undefined || recordedOffset > endOffset;
    if (isTooMuch && comparePositions(to, state.start) >= 0) this.#apply({ kind: 'truncate', to });
    state.logStartOffset = Math.min(state.logStartOffset, endOffset);
  }

  #syncedPosition(endOffset: Offset): Position {
    const { config } = this.#o;
    const { syncedOffset, start } = this.#state;
    const counted = config.durability === 'synced' ? syncedOffset : endOffset;
    return positionBefore(this.#state, Math.max(start.offset, Math.min(counted, endOffset)));
  }

  #apply(op: ReplicaOp): void {
    this.#o.wal.append(this.#o.group, op);
    applyOp(this.#state, op);
  }

  #report(kind: RecoveryFinding['kind'], detail: string): void {
    this.#findings.push({ kind, detail });
  }
}

/** The segment of a replica that has no batches yet. */
function bareSegment(home: SegmentContext): Segment {
  const segment = new Segment(home, 0);
  segment.hasFiles = false;
  return segment;
}

const COPY_BYTES = 1 << 20;

/** Copies a range of a segment to the same file or another one. */
function copyBytes(
  disk: Disk,
  { file }: Segment,
  from: FilePosition,
  end: FilePosition,
  target: DiskFile,
  to: FilePosition,
): void {
  const piece = Buffer.allocUnsafe(Math.min(COPY_BYTES, end - from));
  for (let at = from; at < end; at += piece.length) {
    const count = disk.readAt(file, at, piece, 0, Math.min(piece.length, end - at));
    disk.writeAt(target, to + at - from, piece, 0, count);
  }
}

/** Rule 2: whether this kind of shutdown can cause the corruption. */
function isExplained(
  { kind, hasValidBatchAfter }: TruncationPoint,
  isPageCacheLost: boolean,
): boolean {
  if (kind === 'unknown-epoch' || kind === 'unknown-marks') return true;
  if (kind === 'truncate-replayed') return true;
  if (isPageCacheLost) return !hasValidBatchAfter;
  return kind === 'torn-tail' && !hasValidBatchAfter;
}

function endOffsetOf(segments: readonly Segment[]): Offset {
  return (segments.at(-1) as Segment).nextOffset;
}
