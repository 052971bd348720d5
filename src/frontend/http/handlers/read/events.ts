/**
 * Follows a partition across leader changes, yielding each record once and in order. The stream
 * ends when the client disconnects, the topic is deleted, or retention passes its position.
 */
import { HTTP_RECORDS_MAX } from '../../../../base/limits.js';
import type { PartitionKey } from '../../../../base/partition-key.js';
import { resolveOffset, type StartOffset } from './leader-reads.js';
import type { RecordPage } from '../../../../service/record-pages.js';
import type { HttpContext } from '../context.js';
import { Problem } from '../problem.js';
import { readPages, type ReadQuery } from './read.js';
import { topicNamed } from '../topics.js';
import { extentOf } from './stream.js';

export type EventSource = {
  readonly topic: string;
  readonly group: PartitionKey;
  readonly from: StartOffset;
  readonly isReadCommitted: boolean;
};

/** The fetch is repeated at this interval, in case the leader has failed silently. */
const WAIT_MS = 3_000;
const RETRY_MS = 100;

/**
 * Yields a possibly empty page immediately, and then after each wait. Any error before the first
 * page is thrown. After it, transient errors are retried.
 */
export async function* recordsFrom(
  context: HttpContext,
  source: EventSource,
  gone: AbortSignal,
): AsyncGenerator<RecordPage, void> {
  const { topic, group, isReadCommitted } = source;
  let offset = source.from;
  let hasBegun = false;
  if (context.quota.throttleMs('fetch') > 0) {
    // Only records wait for the quota. Resolving `latest` afterwards would skip some.
    offset = await resolveOffset(context, group, offset, isReadCommitted);
    await extentOf(context, group, { offset, end: null, isFollowing: true });
    hasBegun = true;
    yield { records: [], nextOffset: offset };
    await context.quota.wait('fetch', gone);
  }
  while (!gone.aborted) {
    const query: ReadQuery = {
      offset,
      max: HTTP_RECORDS_MAX,
      waitMs: hasBegun ? WAIT_MS : 0,
      isReadCommitted,
    };
    try {
      for await (const page of readPages(context, group, query, gone)) {
        if (gone.aborted) return;
        hasBegun = true;
        offset = page.nextOffset;
        yield page;
        await context.quota.wait('fetch', gone);
      }
    } catch (error) {
      if (!hasBegun || !(error instanceof Problem) || error.status !== 503) throw error;
      mustExist(context, topic, group);
      await new Promise<void>((resolve) => context.clock.after(RETRY_MS, resolve));
    }
  }
}

/** A deleted topic also looks leaderless. Throws Problem 404 if it was deleted or re-created. */
function mustExist(context: HttpContext, topic: string, { topicId }: PartitionKey): void {
  if (!context.isCurrent() || topicNamed(context, topic).topicId === topicId) return;
  throw new Problem(404, 'UNKNOWN_TOPIC', `topic ${topic} was deleted and re-created`);
}
