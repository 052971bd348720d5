/**
 * The cursor of a record search. It holds all of the search's progress, so any node can continue
 * it, and an abandoned search leaves nothing behind. Pure.
 *
 *     cursor    = topic-id "~" direction *("~" partition)
 *     partition = number "." (position ["." bound "." [timestamp]] / "t" time)
 *
 * A position lies between two records, so it serves both directions. The bound and the timestamp
 * hold only for the direction that wrote them.
 */
import type { Offset, TopicId, WallMs } from '../../../../base/units.js';
import { badRequest, Problem } from '../problem.js';

export type Progress = {
  /** A forward search continues at this offset, and a backward one below it. */
  position: Offset;
  /** A start time that has not been looked up yet. It replaces `position`. */
  timeMs?: WallMs | undefined;
  /** Where the search ends. Null until the leader has been asked. */
  bound: Offset | null;
  /** Of the next match, or else of the last record read. Null until the partition has been read. */
  timestamp: WallMs | null;
};

const PARTITION = /^(\d{1,9})\.(t?)(\d{1,16})(?:\.(\d{1,16})\.(-?\d{1,19})?)?$/;

export function progressAt(position: Offset): Progress {
  return { position, bound: null, timestamp: null };
}

export function encodeCursor(
  topicId: TopicId,
  isBackward: boolean,
  partitions: Iterable<readonly [number, Progress]>,
): string {
  const parts = Array.from(partitions, ([partition, { position, timeMs, bound, timestamp }]) => {
    if (timeMs !== undefined) return `${partition}.t${timeMs}`;
    return `${partition}.${position}${bound === null ? '' : `.${bound}.${timestamp ?? ''}`}`;
  });
  return [topicId, isBackward ? 'b' : 'f', ...parts].join('~');
}

/** Throws Problem 400, or 409 if the cursor belongs to another topic. */
export function decodeCursor(
  cursor: string,
  topicId: TopicId,
  isBackward: boolean,
): Map<number, Progress> {
  const [id, direction, ...parts] = cursor.split('~');
  const invalid = () => badRequest('the cursor is not one that a search returned');
  if (direction !== 'b' && direction !== 'f') throw invalid();
  if (id !== topicId) {
    const text = 'the cursor belongs to another topic, or the topic was deleted and created again';
    throw new Problem(409, 'STALE_CURSOR', text);
  }
  const isContinued = (direction === 'b') === isBackward;
  const numberOf = (text?: string) => (isContinued && text !== undefined ? Number(text) : null);
  return new Map(
    parts.map((part) => {
      const [, partition, isTime, position, bound, timestamp] = PARTITION.exec(part) ?? [];
      if (!Number.isSafeInteger(Number(position) + Number(bound ?? 0))) throw invalid();
      if (isTime) return [Number(partition), { ...progressAt(0), timeMs: Number(position) }];
      return [
        Number(partition),
        { position: Number(position), bound: numberOf(bound), timestamp: numberOf(timestamp) },
      ];
    }),
  );
}
