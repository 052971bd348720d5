/** Decides whether a subscription skips a message. Pure. */
import type { LogRecord } from '../../../records/records.js';
import { ID_HEADER, lastHeader, MOVED_HEADER } from '../../attributes.js';
import { CompileCache } from '../../filter/compile-cache.js';
import { compileRecordFilter, hasFilter, type RecordFilter } from '../../filter/record-filter.js';
import type { LocatedMessage } from '../../message-source.js';
import type { DeliveryPolicy } from '../../subscription.js';
import { type Chunk, chunkIndexOf } from '../chunks/chunk.js';
import { OFFSET } from '../chunks/row.js';
import { countThrough } from '../chunks/table.js';
import { type Entry, entryAt, type IndexedLog, MESSAGE_WORK } from './indexed-log.js';

/** `undecided`: the filter needs another turn, and the budget is used up. */
export type SkipReason = LocatedMessage['skipReason'] | 'compacted' | 'undecided';

/** A subscription's filter has thrown. The `cause` is its exception. */
export class FilterFailure extends Error {}

const filters = new CompileCache<RecordFilter | null>();

export function skipReasons(log: IndexedLog, policy: DeliveryPolicy): (entry: Entry) => SkipReason {
  const filter = filterOf(policy);
  return (entry) => {
    log.budget.left -= MESSAGE_WORK;
    if (isAborted(log, policy, entry)) return 'aborted';
    if (filter !== null || entry.offset < log.compactedOffset) {
      const record = log.recordAt(entry.offset);
      if (record === null) return 'compacted';
      const verdict = filter === null || apply(filter, record, log.budget);
      if (verdict === false) return 'filtered';
      if (verdict === null) {
        log.budget.left = Math.min(log.budget.left, 0);
        return 'undecided';
      }
    }
    return isDuplicate(log, policy, entry) ? 'duplicate' : null;
  };
}

function apply(filter: RecordFilter, ...args: Parameters<RecordFilter>): boolean | null {
  try {
    return filter(...args);
  } catch (cause) {
    throw new FilterFailure('a filter has thrown', { cause });
  }
}

function filterOf(policy: DeliveryPolicy): RecordFilter | null {
  if (!hasFilter(policy)) return null;
  const { tagFilter, sqlFilter, keyFilter, selector, excludedHeader } = policy;
  const text = JSON.stringify([tagFilter, sqlFilter, keyFilter, selector, excludedHeader]);
  return filters.get(text, () => compileRecordFilter(policy));
}

function isAborted(log: IndexedLog, policy: DeliveryPolicy, entry: Entry): boolean {
  const { producerId, offset } = entry;
  return policy.isReadCommitted && producerId >= 0 && log.isAborted(producerId, offset);
}

/**
 * Whether the previous message with the same id is less than the window away. That one may be a
 * duplicate itself: to tell, the log would have to keep the id's whole history.
 */
function isDuplicate(log: IndexedLog, policy: DeliveryPolicy, entry: Entry): boolean {
  const { idHash, timestamp, offset } = entry;
  const windowMs = policy.deduplicationWindowMs;
  if (windowMs === 0 || idHash === 0 || timestamp === 0) return false;
  for (let at = chunkIndexOf(log.chunks, offset); at >= 0; at--) {
    const chunk = log.chunks[at] as Chunk;
    log.budget.left--;
    if (chunk.span.idTimestampMax <= timestamp - windowMs || !chunk.mayHaveId(idHash)) continue;
    const { ids } = chunk;
    for (
      let row = countThrough(ids, idHash, offset - 1) - 1;
      row >= 0 && ids.keyAt(row) === idHash;
      row--
    ) {
      log.budget.left -= MESSAGE_WORK;
      const earlier = entryAt(log, ids.get(row, OFFSET));
      if (earlier === null) return false;
      if (isAborted(log, policy, earlier)) continue;
      const id = comparableId(log.recordAt(offset));
      if (id === null) return false;
      const earlierId = comparableId(log.recordAt(earlier.offset));
      if (earlierId === null || Buffer.compare(id, earlierId) !== 0) continue;
      return Math.abs(timestamp - earlier.timestamp) < windowMs;
    }
  }
  return false;
}

function comparableId(record: LogRecord | null): Uint8Array | null {
  if (record === null || lastHeader(record.headers, MOVED_HEADER) !== null) return null;
  return lastHeader(record.headers, ID_HEADER);
}
