/**
 * One bounded step of a record search. It merges the partitions by timestamp, and keeps each in
 * offset order. A match is returned only when no other partition can have one that precedes it, so
 * the first steps over thousands of partitions may return none. Main thread.
 */
import type { TopicImage } from '../../../../control/image/image.js';
import type { HttpContext } from '../context.js';
import { badRequest } from '../problem.js';
import { timeMs } from '../queue/time-input.js';
import { partitionOf } from '../topics.js';
import type { RecordPreview, SearchRequest, SearchStep } from './browse-types.js';
import { PartitionScan, type ScanPlan } from './partition-scan.js';
import { compileTest, previewOf } from './record-preview.js';
import { decodeCursor, encodeCursor, type Progress, progressAt } from './search-cursor.js';

export const SEARCH_RECORDS_MAX = 500;
const SEARCH_RECORDS_DEFAULT = 50;
/** A step starts no new read after this time, or after fetching and decoding this many bytes. */
const STEP_MS_MAX = 250;
const STEP_BYTES_MAX = 16 << 20;
const PREVIEW_BYTES_MAX = 1_024;
/** Partitions that are read at once. First windows are small, so more of those run together. */
const FIRST_READS_MAX = 32;
const READS_MAX = 4;
/** With a condition, most records do not match, so a scan starts with this many offsets. */
const FILTERED_SPAN = 1_024;
/** A position beyond every log. */
const LOG_END = 2 ** 51;

/** Throws Problem. */
export async function searchStep(
  context: HttpContext,
  topic: TopicImage,
  request: SearchRequest,
): Promise<SearchStep> {
  const plan = planOf(context, topic, request);
  const scans = scansOf(plan, topic, request);
  const records: RecordPreview[] = [];
  const order = (a: PartitionScan, b: PartitionScan) => compare(a, b, plan.isBackward);
  const open = scans.filter(({ isDone }) => !isDone).sort(order);
  let hasRead = false;
  while (open[0] !== undefined && records.length < plan.limit) {
    let moved: PartitionScan[];
    if (open[0].hasMatch) {
      moved = open.splice(0, 1);
      const [scan] = moved as [PartitionScan];
      records.push(await previewOf(scan.key.partition, scan.takeMatch(), PREVIEW_BYTES_MAX));
    } else {
      if (hasRead && plan.isSpent()) break;
      hasRead = true;
      moved = open.splice(0, open[0].timestamp === null ? FIRST_READS_MAX : READS_MAX);
      await Promise.all(moved.filter(({ hasMatch }) => !hasMatch).map((scan) => scan.advance()));
    }
    for (const scan of moved) if (!scan.isDone) insertSorted(open, scan, order);
  }
  return { records, ...statusOf(topic, plan, scans) };
}

function planOf(context: HttpContext, topic: TopicImage, request: SearchRequest): ScanPlan {
  const { limit = SEARCH_RECORDS_DEFAULT } = request;
  const partitions = request.partition === undefined ? topic.partitions.length : 1;
  const deadlineMs = context.clock.monotonicMs() + STEP_MS_MAX;
  const test = compileTest(request, context.turns);
  let spentBytes = 0;
  return {
    context,
    isBackward: request.direction !== 'forward',
    isReadCommitted: request.isolation !== 'read_uncommitted',
    limit,
    test,
    firstSpan: test === null ? Math.ceil(limit / partitions) : FILTERED_SPAN,
    spend: (bytes) => {
      spentBytes += bytes;
    },
    isSpent: () => spentBytes >= STEP_BYTES_MAX || context.clock.monotonicMs() >= deadlineMs,
  };
}

function scansOf(plan: ScanPlan, topic: TopicImage, request: SearchRequest): PartitionScan[] {
  const { partition: only, offset, time } = request;
  if (offset !== undefined && time !== undefined) throw badRequest('give offset or time, not both');
  const decode = (cursor?: string) =>
    cursor === undefined ? null : decodeCursor(cursor, topic.topicId, plan.isBackward);
  const cursor = decode(request.cursor);
  const until = decode(request.until);
  const position = Math.min(offset ?? (plan.isBackward ? LOG_END : 0), LOG_END);
  const start = { ...progressAt(position), timeMs: timeMs('time', time) };
  const partitions = only === undefined ? topic.partitions.map((p) => p.partition) : [only];
  // A partition that a cursor lacks was added later, so all its records are newer.
  return partitions.map((partition) => {
    return new PartitionScan(plan, partitionOf(topic, partition), {
      ...(cursor === null ? start : (cursor.get(partition) ?? progressAt(0))),
      until: until && (until.get(partition)?.position ?? 0),
    });
  });
}

/** Unread partitions come first. Ties are broken so that the directions mirror each other. */
function compare(a: PartitionScan, b: PartitionScan, isBackward: boolean): number {
  const unread = Number(b.timestamp === null) - Number(a.timestamp === null);
  const forward = (a.timestamp ?? 0) - (b.timestamp ?? 0) || a.key.partition - b.key.partition;
  return unread || (isBackward ? -forward : forward);
}

function insertSorted<T>(sorted: T[], item: T, order: (a: T, b: T) => number): void {
  let low = 0;
  for (let high = sorted.length; low < high; ) {
    const middle = (low + high) >> 1;
    if (order(sorted[middle] as T, item) < 0) low = middle + 1;
    else high = middle;
  }
  sorted.splice(low, 0, item);
}

function statusOf(topic: TopicImage, { isBackward }: ScanPlan, scans: readonly PartitionScan[]) {
  const isDone = scans.every((scan) => scan.isDone);
  const cursorOf = (progressOf: (scan: PartitionScan) => Progress) => {
    const partitions = scans.map((scan) => [scan.key.partition, progressOf(scan)] as const);
    return encodeCursor(topic.topicId, isBackward, partitions);
  };
  const sum = (of: (scan: PartitionScan) => number) => scans.reduce((n, scan) => n + of(scan), 0);
  return {
    // The last cursor has no bounds, so that a search from it finds records written since.
    cursor: cursorOf(({ progress }) => (isDone ? progressAt(progress.position) : progress)),
    startCursor: cursorOf(({ start }) => start),
    isDone,
    scannedOffsets: sum((scan) => Math.abs(scan.progress.position - scan.start.position)),
    remainingOffsets: sum(({ isDone, progress: { position, bound } }) => {
      return isDone || bound === null ? 0 : Math.abs(bound - position);
    }),
    pendingPartitions: sum(({ progress }) => Number(progress.bound === null)),
    unavailablePartitions: scans.filter((s) => s.isUnavailable).map(({ key }) => key.partition),
    unreadableBatches: sum((scan) => scan.unreadableBatches),
  };
}
