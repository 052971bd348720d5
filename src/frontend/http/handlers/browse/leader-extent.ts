/**
 * Asks a leader for its watermarks and the size of an offset range, without waiting for an
 * election: a request that covers many partitions reports an unavailable one instead. Main thread.
 */
import type { PartitionKey } from '../../../../base/partition-key.js';
import type { Offset } from '../../../../base/units.js';
import type { Extent } from '../../../../partition/access.js';
import type { HttpContext } from '../context.js';

const RESPONSE_MS_MAX = 2_000;

/** Null if no leader responds. A range outside the log still has the watermarks. */
export function leaderExtent(
  context: HttpContext,
  key: PartitionKey,
  offset: Offset = 0,
  endOffset: Offset = offset,
): Promise<Extent | null> {
  return new Promise((resolve) => {
    const cancel = context.clock.after(RESPONSE_MS_MAX, () => resolve(null));
    context.leader(key).extent({ offset, endOffset }, (extent) => {
      cancel();
      resolve(extent.error === null || extent.error === 'OFFSET_OUT_OF_RANGE' ? extent : null);
    });
  });
}
