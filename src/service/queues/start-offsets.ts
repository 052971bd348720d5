/** Resolves the position of a new subscription or a seek, by asking the partitions' leaders. */
import { LograftError } from '../../base/errors.js';
import { mapInChunks } from '../../base/map-in-chunks.js';
import type { PartitionKey } from '../../base/partition-key.js';
import type { Offset } from '../../base/units.js';
import type { TopicImage } from '../../control/image/image.js';
import { invalidRequest } from '../../control/operations.js';
import type { OffsetQuery, OffsetResult } from '../../partition/access.js';
import type { Backend } from '../backend.js';
import { retryOnLeaderChange } from '../leader-retry.js';
import { recordAt } from '../record-at.js';
import { QueueError } from './queue-error.js';
import type { MessageRef, StartPosition } from './queue-types.js';
import { checkPartition } from './topic-lookup.js';

const ELECTION_WAIT_MS = 5_000;

export function resolvePosition(
  backend: Backend,
  topic: TopicImage,
  position: StartPosition,
): Promise<MessageRef[]> {
  const { topicId } = topic;
  if (typeof position === 'object' && 'offsets' in position) {
    return mapInChunks(position.offsets, (wanted) => checkOffset(backend, topic, wanted));
  }
  return mapInChunks(topic.partitions, async ({ partition }) => {
    const key = { topicId, partition };
    const offset =
      typeof position === 'string'
        ? (await queryOffset(backend, key, { kind: position })).offset
        : await offsetAt(backend, key, position.timestampMs);
    return { partition, offset };
  });
}

async function checkOffset(backend: Backend, topic: TopicImage, { partition, offset }: MessageRef) {
  checkPartition(topic, partition);
  const key = { topicId: topic.topicId, partition };
  const start = (await queryOffset(backend, key, { kind: 'earliest' })).offset;
  const end = (await queryOffset(backend, key, { kind: 'latest' })).offset;
  if (Number.isInteger(offset) && offset >= start && offset <= end) return { partition, offset };
  throw new QueueError(
    invalidRequest(
      `Offset ${offset} is out of range: partition ${partition} spans ${start} to ${end}.`,
    ),
  );
}

/** The first record at or after the time, or else the end of the log. */
export async function offsetAt(backend: Backend, key: PartitionKey, atMs: number): Promise<Offset> {
  const timestampMs = Math.max(0, atMs);
  // Read first, so that a record that arrives during the search is not skipped.
  const end = (await queryOffset(backend, key, { kind: 'latest' })).offset;
  for (let fromOffset = 0; fromOffset < end; ) {
    const { offset, isRough } = await queryOffset(backend, key, {
      kind: 'timestamp',
      timestampMs,
      fromOffset,
    });
    if (offset < 0) break;
    if (isRough === undefined) return offset;
    const search = await recordAt(backend, { group: key, offset, timestampMs });
    // If the batch cannot be read now, delivery starts a little early.
    if (search === null || 'match' in search) return search?.match.offset ?? offset;
    fromOffset = search.nextOffset;
  }
  return end;
}

export async function queryOffset(backend: Backend, key: PartitionKey, wanted: OffsetQuery) {
  const deadlineMs = backend.clock.monotonicMs() + ELECTION_WAIT_MS;
  const result = await retryOnLeaderChange<OffsetResult>(backend, deadlineMs, (done) =>
    backend.leader(key).offsetFor(wanted, -1, done),
  );
  if (result.error === null) return result;
  throw new LograftError(
    'TIMED_OUT',
    `partition ${key.partition} is unavailable (${result.error})`,
  );
}
