/** Compares the leader epochs that a position has seen with those of a log (KIP-320). Pure. */
import type { EpochEntry } from '../../base/position.js';
import type { Offset } from '../../base/units.js';
import type { PartitionLog } from '../../log/partition-log.js';
import type { EpochEnd, Position } from '../message-source.js';

const PRIOR_EPOCHS_MAX = 4;

/** The last epochs with records that end below `offset`, newest first. */
export function priorEpochsOf(epochs: readonly EpochEntry[], offset: Offset): EpochEnd[] {
  const ends: EpochEnd[] = [];
  for (let i = epochs.length - 1; i > 0 && ends.length < PRIOR_EPOCHS_MAX; i--) {
    const { epoch, start } = epochs[i - 1] as EpochEntry;
    const endOffset = (epochs[i] as EpochEntry).start.offset;
    if (start.offset < endOffset && endOffset < offset) ends.push([epoch, endOffset]);
  }
  return ends;
}

/** Up to where the log is certainly the one that the position has seen. */
export function commonEnd(
  log: Pick<PartitionLog, 'epochEnd' | 'logStartOffset'>,
  { seenLeaderEpoch, seenOffset, priorEpochs = [] }: Position,
): Offset {
  for (const [seenEpoch, seenEnd] of [[seenLeaderEpoch, seenOffset] as const, ...priorEpochs]) {
    const { epoch, endOffset } = log.epochEnd(seenEpoch);
    if (endOffset === -1) return seenEnd;
    if (epoch === seenEpoch) return Math.min(endOffset, seenEnd);
  }
  return log.logStartOffset;
}
