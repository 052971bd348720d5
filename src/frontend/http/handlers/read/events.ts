/**
 * A partition as a stream that does not end: every record from an offset on, in order, none twice,
 * whoever leads. Elections are waited for; what ends the stream is its client, the end of its
 * topic, or retention that has passed it.
 */
import { HTTP_RECORDS_MAX } from '../../../../base/limits.js';
import type { GroupKey } from '../../../../base/group.js';
import type { Place } from './leader-reads.js';
import type { HttpContext } from '../context.js';
import { Problem } from '../problem.js';
import { readPages, type ReadQuery, type ReadResult } from './read.js';
import { topicNamed } from '../topics.js';

export type EventSource = {
  readonly topic: string;
  readonly group: GroupKey;
  readonly from: Place;
};

/** A leader that says nothing any more is asked again so often. */
const WAIT_MS = 3_000;
const RETRY_MS = 100;

/**
 * Gives what there is, possibly nothing, first at once and then after each wait. The first problem
 * is thrown as it is; later ones only if time does not cure them.
 */
export async function* recordsFrom(
  context: HttpContext,
  source: EventSource,
  gone: AbortSignal,
): AsyncGenerator<ReadResult, void> {
  const { topic, group } = source;
  let offset = source.from;
  let hasBegun = false;
  while (!gone.aborted) {
    const query: ReadQuery = { offset, max: HTTP_RECORDS_MAX, waitMs: hasBegun ? WAIT_MS : 0 };
    try {
      for await (const page of readPages(context, group, query, gone)) {
        if (gone.aborted) return;
        hasBegun = true;
        offset = page.nextOffset;
        yield page;
      }
    } catch (error) {
      if (!hasBegun || !(error instanceof Problem) || error.status !== 503) throw error;
      mustExist(context, topic, group);
      await new Promise((resolve) => setTimeout(resolve, RETRY_MS));
    }
  }
}

/** Nobody leads a topic that was deleted, either; another one of its name is another log. */
function mustExist(context: HttpContext, topic: string, { topicId }: GroupKey): void {
  if (!context.isCurrent() || topicNamed(context, topic).topicId === topicId) return;
  throw new Problem(404, 'UNKNOWN_TOPIC', `topic ${topic} was deleted and made again`);
}
