/**
 * Short partition ids, for protocols whose message ids have no space for a topic id. A topic's
 * partitions get their numbers on request, as ranges, and keep them until the topic is deleted.
 * A counter hands them out, so a number is reused only after the counter wraps. Pure.
 */
import { assert } from '../../base/assert.js';
import { bisect } from '../../base/bisect.js';
import { groupBy } from '../../base/group-by.js';
import type { PartitionKey } from '../../base/partition-key.js';
import type { TopicId } from '../../base/units.js';
import { PersistentMap } from './persistent-map.js';

export const PARTITION_NUMBER_BITS = 23;
const NUMBER_MIN = 1;
const NUMBER_END = 2 ** PARTITION_NUMBER_BITS;

/** Consecutive partitions of one topic with consecutive numbers. */
type NumberRange = {
  readonly topicId: TopicId;
  readonly firstPartition: number;
  readonly firstNumber: number;
  readonly count: number;
};

type Run = readonly [firstNumber: number, count: number];

/** Numbers the next partitions of a topic, in order. The counter moves behind the last run. */
export type PartitionNumbersRecord = {
  readonly kind: 'partition-numbers';
  readonly topicId: TopicId;
  readonly runs: readonly Run[];
};

export type PackedPartitionNumbers = {
  /** The search for free numbers starts here. */
  readonly next: number;
  /** Invariant: sorted by number, and disjoint. */
  readonly ranges: readonly NumberRange[];
};

export type PartitionNumbers = PackedPartitionNumbers & {
  /** Derived. Invariant: a topic's ranges are sorted by partition, and start at 0 without gaps. */
  readonly byTopic: PersistentMap<readonly NumberRange[]>;
};

type Image = { readonly partitionNumbers: PartitionNumbers };

export const NO_PARTITION_NUMBERS = unpackPartitionNumbers({ next: NUMBER_MIN, ranges: [] });

export function partitionNumber(
  image: Image,
  topicId: TopicId,
  partition: number,
): number | undefined {
  for (const range of image.partitionNumbers.byTopic.get(topicId) ?? []) {
    const index = partition - range.firstPartition;
    if (index >= 0 && index < range.count) return range.firstNumber + index;
  }
  return undefined;
}

export function partitionByNumber(image: Image, number: number): PartitionKey | undefined {
  const { ranges } = image.partitionNumbers;
  const range = ranges[firstEndingAfter(ranges, number)];
  if (range === undefined || number < range.firstNumber) return undefined;
  return { topicId: range.topicId, partition: range.firstPartition + number - range.firstNumber };
}

/** How many of the topic's partitions have a number. */
export function numberedCount({ byTopic }: PartitionNumbers, topicId: TopicId): number {
  const last = byTopic.get(topicId)?.at(-1);
  return last === undefined ? 0 : last.firstPartition + last.count;
}

/** The next free numbers. There are enough, because a cluster has far fewer partitions. */
export function freeRuns({ next, ranges }: PartitionNumbers, count: number): Run[] {
  const runs: Run[] = [];
  for (let number = next, missing = count; missing > 0; ) {
    const used = ranges[firstEndingAfter(ranges, number)];
    const length = Math.min(missing, (used?.firstNumber ?? NUMBER_END) - number);
    if (length > 0) {
      runs.push([number, length]);
      missing -= length;
    }
    number = wrapped(used === undefined ? NUMBER_END : endOf(used));
  }
  return runs;
}

export function withNumbers(
  numbers: PartitionNumbers,
  { topicId, runs }: PartitionNumbersRecord,
): PartitionNumbers {
  const ranges = [...numbers.ranges];
  const own = [...(numbers.byTopic.get(topicId) ?? [])];
  let { next } = numbers;
  let firstPartition = numberedCount(numbers, topicId);
  for (const [firstNumber, count] of runs) {
    const range = { topicId, firstPartition, firstNumber, count };
    const index = firstEndingAfter(ranges, firstNumber);
    const freeEnd = ranges[index]?.firstNumber ?? NUMBER_END;
    assert(endOf(range) <= freeEnd, 'new partition numbers are free', { ...range, freeEnd });
    ranges.splice(index, 0, range);
    own.push(range);
    firstPartition += count;
    next = wrapped(endOf(range));
  }
  return { next, ranges, byTopic: numbers.byTopic.with(topicId, own) };
}

export function withoutNumbers(numbers: PartitionNumbers, topicId: TopicId): PartitionNumbers {
  const { next, ranges, byTopic } = numbers;
  if (!byTopic.has(topicId)) return numbers;
  const kept = ranges.filter((range) => range.topicId !== topicId);
  return { next, ranges: kept, byTopic: byTopic.without(topicId) };
}

/** Null for the initial state, which snapshots omit. */
export function packPartitionNumbers(numbers: PartitionNumbers): PackedPartitionNumbers | null {
  const { next, ranges } = numbers;
  return next === NUMBER_MIN && ranges.length === 0 ? null : { next, ranges };
}

export function unpackPartitionNumbers({ next, ranges }: PackedPartitionNumbers): PartitionNumbers {
  const byPartition = ranges.toSorted((a, b) => a.firstPartition - b.firstPartition);
  const byTopic = PersistentMap.from(groupBy(byPartition, ({ topicId }) => topicId));
  return { next, ranges, byTopic };
}

/** The index of the range that contains `number`, or else of the next one. */
function firstEndingAfter(ranges: readonly NumberRange[], number: number): number {
  return bisect(0, ranges.length, (i) => endOf(ranges[i] as NumberRange) > number);
}

function endOf({ firstNumber, count }: NumberRange): number {
  return firstNumber + count;
}

function wrapped(number: number): number {
  return number === NUMBER_END ? NUMBER_MIN : number;
}
