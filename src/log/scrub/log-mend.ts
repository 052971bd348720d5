/**
 * Decides what of a leader's bytes may take the place of damaged ones. The same offset and epoch
 * name the same bytes on every replica, so a batch that is committed there fits here exactly, and
 * whatever is written is either that or nothing. Changes no file. Thread: the shard's.
 */
import type { FilePosition, Offset } from '../../base/units.js';
import { crc32c } from '../../native/crc32c.js';
import {
  BATCH_HEADER_BYTES,
  emptyHeader,
  isPlausible,
  isSound,
  nextOffsetOf,
  readBatchHeader,
} from '../../records/batch.js';
import { epochDamage } from '../epoch-history.js';
import type { LogView } from '../log-reader.js';
import type { Segment } from '../segment/segment.js';

/** What became of a leader's bytes. */
export type Mended =
  /** So many of them are in place, up to the offset. */
  | { readonly kind: 'mended'; readonly bytes: number; readonly nextOffset: Offset }
  /** The first batch is damaged there, too. */
  | { readonly kind: 'unsound' }
  /** They are not what was here. */
  | { readonly kind: 'unfit' };

/** Where the damage begins. */
export type Gap = {
  readonly segment: Segment;
  readonly position: FilePosition;
  readonly offset: Offset;
  /** Nothing is taken that ends behind this. */
  readonly committed: Offset;
};

/** Whole batches at the front of `bytes` that belong into the gap, or behind it. */
export function soundBytes({ state }: LogView, gap: Gap, bytes: Uint8Array): Mended {
  const { segment, position, committed } = gap;
  const header = emptyHeader();
  const endOffset = Math.min(committed, segment.nextOffset);
  const roomBytes = Math.min(bytes.length, segment.sizeBytes - position);
  let { offset } = gap;
  let at = 0;
  while (at + BATCH_HEADER_BYTES <= roomBytes) {
    readBatchHeader(bytes, at, header);
    const { sizeBytes } = header;
    const isWhole = isPlausible(header) && at + sizeBytes <= bytes.length;
    if (!isWhole || !isSound(bytes, at, sizeBytes, crc32c)) {
      if (at === 0) return { kind: 'unsound' };
      break;
    }
    const isNext = header.baseOffset === offset && nextOffsetOf(header) <= endOffset;
    const isOfEpoch = epochDamage(state.epochs, state.start.offset, header) === null;
    if (!isNext || !isOfEpoch || at + sizeBytes > roomBytes) break;
    at += sizeBytes;
    offset = nextOffsetOf(header);
  }
  return at === 0 ? { kind: 'unfit' } : { kind: 'mended', bytes: at, nextOffset: offset };
}
