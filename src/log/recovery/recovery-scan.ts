/**
 * Recovery, phase two: scans from the first untrusted segment to find the valid prefix of the log.
 * Modifies no files; the returned segments end at the last valid batch. Blocks.
 */
import type { EpochEntry } from '../../base/position.js';
import type { LeaderEpoch, Offset } from '../../base/units.js';
import type { BatchHeader } from '../../records/batch.js';
import { type DamageKind, findValidBatch, scanBatches } from '../segment/batch-scan.js';
import { hideCompactedHead } from '../compaction/prefix-recovery.js';
import { epochDamage } from '../epoch-history.js';
import type { RecoveryCase, RecoveryFinding } from '../log-types.js';
import { segmentPath } from '../segment/names.js';
import type { StoredReplica } from './recovery-state.js';
import type { SegmentSummary } from '../checkpoint/replica-state.js';
import { Segment, type SegmentContext } from '../segment/segment.js';

/** The end of the valid prefix, if data after it is corrupt or missing. */
export type TruncationPoint = {
  readonly kind: RecoveryCase;
  /** First offset that is lost. */
  readonly offset: Offset;
  /** A valid batch follows the corruption. */
  readonly hasValidBatchAfter: boolean;
};

export type ScannedLog = {
  /** Segments to keep, oldest first; may be empty. */
  readonly segments: Segment[];
  /** Segments after the truncation point or entirely below the log start. */
  readonly obsolete: Offset[];
  /** Sealed segments with trailing bytes. */
  readonly overlong: Segment[];
  readonly cut: TruncationPoint | null;
};

/**
 * Synced data is trusted, except that this much of the tail is verified after an unclean shutdown.
 * That is cheap, and a peer can repair any corruption found.
 */
const CHECKED_BYTES = 64 << 20;

export type ScanOptions = {
  readonly home: SegmentContext;
  readonly found: StoredReplica;
  readonly indexIntervalBytes: number;
  /** Segments that end after this offset are always verified. */
  readonly suspectFrom?: Offset | undefined;
  /** After this offset, control entries may have been lost undetectably. Default: none lost. */
  readonly controlEntriesKnownTo?: Offset | undefined;
};

export function scanSegments(options: ScanOptions, findings: RecoveryFinding[]): ScannedLog {
  const { home, found, suspectFrom = Number.POSITIVE_INFINITY } = options;
  const { start, promisedOffset } = found.state;
  const { kept, obsolete } = splitAtStart(found);
  const segments: Segment[] = [];
  const overlong: Segment[] = [];
  // Without a state, the first segment defines the log start.
  const first = kept[0] ?? start.offset;
  let expected = found.isStateLost ? first : Math.min(first, start.offset);
  const checkedFrom = firstChecked(home, kept);
  for (const [i, baseOffset] of kept.entries()) {
    const behind = kept.slice(i);
    if (baseOffset !== expected) {
      const hasValidBatchAfter = behind.some((base) => hasValidBatch(home, base));
      const kind = 'segment-missing';
      return {
        segments,
        overlong,
        obsolete: [...obsolete, ...behind],
        cut: { kind, offset: expected, hasValidBatchAfter },
      };
    }
    const segment = new Segment(home, baseOffset);
    if (i === 0) hideCompactedHead(home, found.state, [segment]);
    segments.push(segment);
    const next = kept[i + 1];
    const isChecked = i >= checkedFrom || suspectFrom < (next ?? Number.POSITIVE_INFINITY);
    const trusted = trustedSummary(options, baseOffset, next, findings);
    if (isChecked || trusted === null) {
      const cut = scanSegment(options, segment, isChecked, findings, next);
      const isWhole = cut !== null && segment.nextOffset === next;
      if (isWhole) {
        overlong.push(segment);
        findings.push({ kind: 'left-over-bytes', detail: `segment ${baseOffset}` });
      } else if (cut !== null) {
        const hasValidBatchAfter =
          cut.hasValidBatchAfter || behind.slice(1).some((base) => hasValidBatch(home, base));
        const all = [...obsolete, ...behind.slice(1)];
        return { segments, overlong, obsolete: all, cut: { ...cut, hasValidBatchAfter } };
      }
    } else segment.adopt(trusted, next as Offset);
    expected = segment.nextOffset;
  }
  const isShort = expected < promisedOffset;
  const cut = {
    kind: 'synced-bytes-missing',
    offset: expected,
    hasValidBatchAfter: false,
  } as const;
  return { segments, overlong, obsolete, cut: isShort ? cut : null };
}

/**
 * Separates out files left over from retention or a reset. Since the reset, the log start may have
 * advanced into the first segment written after it.
 */
function splitAtStart({ state, resetTo, baseOffsets }: StoredReplica) {
  const startOffset = state.start.offset;
  const kept = baseOffsets.filter((base, i) => {
    const next = baseOffsets[i + 1];
    if (base >= startOffset) return true;
    if (resetTo !== null && base < resetTo) return false;
    return next === undefined || next > startOffset;
  });
  return { kept, obsolete: baseOffsets.filter((base) => !kept.includes(base)) };
}

/** Index of the first segment to verify even if synced; see {@link CHECKED_BYTES}. */
function firstChecked(home: SegmentContext, kept: readonly Offset[]): number {
  let bytes = 0;
  for (let i = kept.length - 1; i >= 0; i--) {
    bytes += fileBytesOf(home, kept[i] as Offset);
    if (bytes > CHECKED_BYTES) return i + 1;
  }
  return 0;
}

/** Returns the summary of a sealed, fully synced segment whose size matches the checkpoint. */
function trustedSummary(
  { home, found }: ScanOptions,
  baseOffset: Offset,
  nextBase: Offset | undefined,
  findings: RecoveryFinding[],
): SegmentSummary | null {
  if (nextBase === undefined || nextBase > found.state.syncedOffset) return null;
  // Truncated data may have reappeared, with the size recorded in the checkpoint.
  if (found.truncatedAt.some((offset) => offset <= nextBase)) return null;
  const all = found.checkpoint?.segments ?? [];
  const i = all.findIndex((segment) => segment.baseOffset === baseOffset);
  const recorded = all[i];
  // A segment must be scanned if it was active at the checkpoint or its successor is missing.
  const isFollowed = all[i + 1]?.baseOffset === nextBase;
  if (found.isStateLost || recorded === undefined || !isFollowed) return null;
  const fileBytes = fileBytesOf(home, baseOffset);
  if (recorded.sizeBytes === fileBytes) return recorded;
  if (fileBytes < recorded.sizeBytes && found.truncatedAt.length === 0) {
    const detail = `${baseOffset}: ${fileBytes} bytes instead of ${recorded.sizeBytes}`;
    findings.push({ kind: 'segment-short', detail });
  }
  return null;
}

/** The segment must end at `nextBase`, which was the log end when it was rolled. */
function scanSegment(
  options: ScanOptions,
  segment: Segment,
  isChecked: boolean,
  findings: RecoveryFinding[],
  nextBase: Offset | undefined,
): TruncationPoint | null {
  const { home, found, indexIntervalBytes } = options;
  const fileBytes = fileBytesOf(home, segment.baseOffset);
  const syncedOffset = found.isStateLost ? 0 : found.state.syncedOffset;
  const trustedTo = isChecked ? 0 : syncedOffset;
  const resumed = segment.resume(fileBytes, trustedTo);
  if (!resumed.isOffsetIndexValid) findings.push(indexFinding('offset-index-rebuilt', segment));
  if (!resumed.isTimeIndexValid) findings.push(indexFinding('time-index-rebuilt', segment));
  const { disk } = home;
  const result = scanBatches(
    disk,
    segment.file,
    segment.sizeBytes,
    fileBytes,
    trustedTo,
    (header) => {
      if (segment.nextOffset === nextBase) return 'hole';
      const isKnown =
        header.baseOffset < (options.controlEntriesKnownTo ?? Number.POSITIVE_INFINITY);
      const kind = isKnown ? checkBatch(found, segment.nextOffset, header) : 'unknown-marks';
      if (kind === null) segment.acceptHeader(header, indexIntervalBytes);
      return kind;
    },
  );
  if (segment.nextOffset <= syncedOffset) segment.markSynced(segment.sizeBytes, 0);
  // An earlier truncation may be only in the page cache, so force a sync of the file.
  segment.truncations += 1;
  if (result.damage === null) return null;
  const { kind, position } = result.damage;
  const { file, nextOffset } = segment;
  const hasValidBatchAfter = findValidBatch(disk, file, position, fileBytes, nextOffset) !== null;
  const isReplay =
    kind === 'stale-epoch' && found.truncatedAt.some((offset) => offset <= segment.nextOffset);
  return {
    kind: isReplay ? 'truncate-replayed' : caseOf(kind, hasValidBatchAfter),
    offset: segment.nextOffset,
    hasValidBatchAfter,
  };
}

/** Checks that a batch has the next offset and matches the epoch history. */
function checkBatch(
  found: StoredReplica,
  nextOffset: Offset,
  header: BatchHeader,
): DamageKind | null {
  const { epochs, start } = found.state;
  if (header.baseOffset !== nextOffset) return 'hole';
  if (found.isStateLost) return learnEpoch(epochs, header);
  return epochDamage(epochs, start.offset, header);
}

/** Rebuilds a lost history, assuming that each epoch starts at its first batch. */
function learnEpoch(epochs: EpochEntry[], header: BatchHeader): DamageKind | null {
  const newest: LeaderEpoch = epochs.at(-1)?.epoch ?? -1;
  if (header.leaderEpoch < newest) return 'stale-epoch';
  if (header.leaderEpoch > newest) {
    const start = { offset: header.baseOffset, marks: epochs.length };
    epochs.push({ epoch: header.leaderEpoch, start });
  }
  return null;
}

function caseOf(kind: DamageKind, hasValidBatchAfter: boolean): RecoveryCase {
  if (kind !== 'bad-crc' && kind !== 'bad-header') return kind;
  return hasValidBatchAfter ? 'bad-crc-middle' : 'bad-crc-last';
}

function hasValidBatch(home: SegmentContext, baseOffset: Offset): boolean {
  const fileBytes = fileBytesOf(home, baseOffset);
  if (fileBytes === 0) return false;
  const file = new Segment(home, baseOffset).file;
  return findValidBatch(home.disk, file, -1, fileBytes, baseOffset) !== null;
}

function fileBytesOf(home: SegmentContext, baseOffset: Offset): number {
  return Math.max(0, home.disk.fileSize(segmentPath(home.directory, baseOffset, 'log')));
}

function indexFinding(kind: RecoveryCase, segment: Segment): RecoveryFinding {
  return { kind, detail: `segment ${segment.baseOffset}` };
}
