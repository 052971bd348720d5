/** Computes what moving a group or a subscription would do. The caller has authorized it. */
import type { Offset, WallMs } from '../../base/units.js';
import type { TopicImage } from '../../control/image/image.js';
import { invalidRequest } from '../../control/operations.js';
import type { Backend } from '../backend.js';
import type { PlannedChange, ResetPlan } from '../groups/group-views.js';
import { QueueError } from './queue-error.js';
import { resolvePosition } from './start-offsets.js';
import { checkPartition } from './topic-lookup.js';

export type SeekRequest = {
  readonly to:
    | 'earliest'
    | 'latest'
    | { readonly timestampMs: WallMs }
    | { readonly offset: Offset }
    | { readonly shift: number };
  /** All by default; for a shift, all that have a position. */
  readonly partitions?: readonly number[] | undefined;
};

/** By partition. */
export type Positions = ReadonlyMap<number, Offset | null>;

export async function planSeek(
  backend: Backend,
  topic: TopicImage,
  request: SeekRequest,
  positions: Positions,
): Promise<ResetPlan> {
  const { to } = request;
  const chosen = { ...topic, partitions: choosePartitions(topic, request, positions) };
  const offsetsAt = async (position: Parameters<typeof resolvePosition>[2]) =>
    (await resolvePosition(backend, chosen, position)).map(({ offset }) => offset);
  const atTime = typeof to === 'object' && 'timestampMs' in to ? await offsetsAt(to) : [];
  const starts = await offsetsAt('earliest');
  const ends = await offsetsAt('latest');
  const partitions = chosen.partitions.map(({ partition }, i): PlannedChange => {
    const [startOffset, endOffset] = [starts[i] as Offset, ends[i] as Offset];
    // An offset outside the log would make consumers apply their reset policy.
    const clamp = (offset: Offset) => Math.min(Math.max(offset, startOffset), endOffset);
    const previousOffset = positions.get(partition) ?? null;
    let wanted = atTime[i] ?? (to === 'earliest' ? startOffset : endOffset);
    if (typeof to === 'object' && 'offset' in to) wanted = to.offset;
    if (typeof to === 'object' && 'shift' in to) wanted = (previousOffset as Offset) + to.shift;
    const offset = clamp(wanted);
    const distance = previousOffset === null ? 0 : offset - clamp(previousOffset);
    return {
      partition,
      previousOffset,
      offset,
      startOffset,
      endOffset,
      isClamped: offset !== wanted,
      skipped: Math.max(0, distance),
      repeated: Math.max(0, -distance),
    };
  });
  return { topic: topic.name, topicId: topic.topicId, partitions };
}

function choosePartitions(topic: TopicImage, request: SeekRequest, positions: Positions) {
  const { to, partitions: named } = request;
  for (const partition of named ?? []) checkPartition(topic, partition);
  const wanted = named && new Set(named);
  const chosen = topic.partitions.filter(({ partition }) => wanted?.has(partition) ?? true);
  if (typeof to !== 'object' || !('shift' in to)) return chosen;
  const unset = chosen.filter(({ partition }) => (positions.get(partition) ?? null) === null);
  if (unset.length === 0) return chosen;
  if (named === undefined && unset.length < chosen.length) {
    return chosen.filter(({ partition }) => (positions.get(partition) ?? null) !== null);
  }
  const message = `Partition ${unset[0]?.partition} of '${topic.name}' has no offset to shift.`;
  throw new QueueError(invalidRequest(message));
}
