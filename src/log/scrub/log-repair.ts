/**
 * Validates batches fetched from the leader to replace corrupt ones. Replicas are byte-identical at
 * the same offset and epoch, so a committed batch must fit exactly. Modifies no files.
 */
import type { FilePosition, Offset } from '../../base/units.js';
import { crc32c } from '../../native/crc32c.js';
import {
  BATCH_HEADER_BYTES,
  emptyHeader,
  isPlausible,
  hasValidCrc,
  nextOffsetOf,
  readBatchHeader,
} from '../../records/batch.js';
import { epochDamage } from '../epoch-history.js';
import type { LogView } from '../log-reader.js';
import type { Segment } from '../segment/segment.js';

export type RepairResult =
  /** `bytes` bytes are repaired, up to `nextOffset`. */
  | { readonly kind: 'repaired'; readonly bytes: number; readonly nextOffset: Offset }
  /** The leader's copy of the first batch is corrupt too. */
  | { readonly kind: 'corrupt' }
  /** The batches do not match this log. */
  | { readonly kind: 'unfit' };

/** The start of the corruption. */
export type RepairTarget = {
  readonly segment: Segment;
  readonly position: FilePosition;
  readonly offset: Offset;
  /** Batches that end after this offset are not used. */
  readonly committed: Offset;
};

/** Finds the prefix of `bytes` that can be written at the start of the corruption. */
export function validRepairPrefix(
  { state }: LogView,
  target: RepairTarget,
  bytes: Uint8Array,
): RepairResult {
  const { segment, position, committed } = target;
  const header = emptyHeader();
  const endOffset = Math.min(committed, segment.nextOffset);
  const availableBytes = Math.min(bytes.length, segment.sizeBytes - position);
  let { offset } = target;
  let at = 0;
  while (at + BATCH_HEADER_BYTES <= availableBytes) {
    readBatchHeader(bytes, at, header);
    const { sizeBytes } = header;
    const isWhole = isPlausible(header) && at + sizeBytes <= bytes.length;
    if (!isWhole || !hasValidCrc(bytes, at, sizeBytes, crc32c)) {
      if (at === 0) return { kind: 'corrupt' };
      break;
    }
    const isNext = header.baseOffset === offset && nextOffsetOf(header) <= endOffset;
    const isOfEpoch = epochDamage(state.epochs, state.start.offset, header) === null;
    // The leader may have compacted this range already. The cleaner copies whole batches unchanged.
    const isCleaned = header.recordCount !== header.lastOffsetDelta + 1;
    if (!isNext || !isOfEpoch || isCleaned || at + sizeBytes > availableBytes) break;
    at += sizeBytes;
    offset = nextOffsetOf(header);
  }
  return at === 0 ? { kind: 'unfit' } : { kind: 'repaired', bytes: at, nextOffset: offset };
}
