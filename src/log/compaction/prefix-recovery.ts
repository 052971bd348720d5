/**
 * Recovers a log's compacted prefix; see the table in recovery.ts. Reads no batches, since every
 * later read verifies them, and never changes the tail. Blocks.
 */
import { type ReplicaState, applyOp, positionBefore } from '../checkpoint/replica-state.js';
import type { RecoveryFinding } from '../log-types.js';
import type { Segment, SegmentContext } from '../segment/segment.js';
import type { Wal } from '../wal/state/wal.js';
import { Generation } from './generation.js';
import { generationFolder, generationsIn, readManifest } from './manifest.js';

export type RecoveredPrefix = {
  readonly current: Generation | null;
  /** The highest generation that may have a folder. */
  readonly lastGeneration: number;
};

/** Opens the generation that the state names, and deletes all others among `names`. */
export function recoverPrefix(
  home: SegmentContext,
  wal: Wal,
  { prefix, logStartOffset }: ReplicaState,
  { names, findings }: { readonly names: readonly string[]; readonly findings: RecoveryFinding[] },
): RecoveredPrefix {
  const { disk, directory } = home;
  const generations = generationsIn(names);
  // This process may have swapped or trimmed the prefix, and closed the log before that was synced.
  if (generations.length > 0) wal.flushNow();
  for (const generation of generations.filter((it) => it !== prefix?.generation)) {
    const folder = generationFolder(directory, generation);
    disk.removeTreeLater(folder, () => {});
    findings.push({ kind: 'left-over-file', detail: folder.slice(directory.length + 1) });
  }
  const lastGeneration = Math.max(prefix?.generation ?? 0, ...generations);
  if (prefix === undefined) return { current: null, lastGeneration };
  const manifest = readManifest(disk, generationFolder(directory, prefix.generation));
  const current = new Generation(home, prefix.generation, manifest);
  current.deleteBelow(logStartOffset);
  for (const segment of current.segmentsFrom(logStartOffset)) current.checkSize(segment);
  const { damage } = current;
  if (damage !== null) findings.push({ kind: 'prefix-damaged', detail: damage.detail });
  return { current, lastGeneration };
}

/** Adds the newest complete generation that meets the tail to a state rebuilt from the batches. */
export function adoptPrefix(
  { disk, directory }: SegmentContext,
  state: ReplicaState,
  tail: readonly Segment[],
  indexIntervalBytes: number,
): void {
  for (const generation of generationsIn(disk.list(directory)).reverse()) {
    const manifest = readManifest(disk, generationFolder(directory, generation));
    if (manifest === null) continue;
    const { startOffset, endOffset } = manifest;
    const segment = tail.findLast(({ baseOffset }) => baseOffset <= endOffset);
    if (segment === undefined || segment.nextOffset < endOffset) continue;
    const { offset, filePosition } = segment.boundaryOf(endOffset, indexIntervalBytes);
    if (offset !== endOffset) continue;
    const prefix = { generation, hiddenBytes: filePosition, logStartOffset: startOffset };
    applyOp(state, { kind: 'prefix', start: positionBefore(state, endOffset), prefix });
    return;
  }
}

/** If the prefix ends inside one of the segments, hides the batches that it has replaced. */
export function hideCompactedHead(
  { disk }: SegmentContext,
  { start, prefix }: ReplicaState,
  segments: readonly Segment[],
): void {
  if (prefix === undefined || prefix.hiddenBytes === 0) return;
  const segment = segments.findLast(({ baseOffset }) => baseOffset <= start.offset);
  if (segment === undefined || segment.baseOffset === start.offset) return;
  // Recovery deletes a file that has been cut short of the prefix's end.
  if (disk.fileSize(segment.path) < prefix.hiddenBytes) return;
  segment.hideBefore({ offset: start.offset, filePosition: prefix.hiddenBytes });
}
