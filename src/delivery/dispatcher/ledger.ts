/**
 * What the audit needs beside the totals, so that every offset of the log is accounted for:
 *
 *     end of the log − startOffset + lostTail + replayed
 *         = settled (the totals) + skipped + bypassed + truncated + pending
 *
 * The left side comes from the log's offsets, and no field is computed from the right side. So a
 * message that leaves the state without an outcome shows as a difference. It is replicated.
 */
import type { Offset } from '../../base/units.js';

export type Ledger = {
  /** Where the subscription began. */
  startOffset: Offset;
  /** The position's floor, plus the messages that it has taken above the floor. */
  passedCount: number;
  /** Offsets that the position had passed when the log lost them. New records reuse them. */
  lostTail: number;
  /** Unsettled messages among those. */
  truncated: number;
  /** What seeks have added to the pending messages, and what they have removed. */
  replayed: number;
  bypassed: number;
  /** Transaction markers, and aborted and compacted records. */
  skipped: number;
  /** The part of `dropped` that retention or DeleteRecords removed. */
  deletedUnread: number;
};

/** In the order of the state records. */
export const LEDGER_FIELDS = [
  'startOffset',
  'passedCount',
  'lostTail',
  'truncated',
  'replayed',
  'bypassed',
  'skipped',
  'deletedUnread',
] as const satisfies readonly (keyof Ledger)[];

export function initialLedger(startOffset: Offset): Ledger {
  return {
    startOffset,
    passedCount: startOffset,
    lostTail: 0,
    truncated: 0,
    replayed: 0,
    bypassed: 0,
    skipped: 0,
    deletedUnread: 0,
  };
}
