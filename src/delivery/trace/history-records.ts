/**
 * The records of a history topic. Their key and id header serve the attribute index, and their
 * values are JSON, so the field names are a disk format. Any record may be written twice. Pure.
 *
 *     record    key               id header                       value
 *     message   the message's     `i` and its id, or `m0:4711`    StoredEntry
 *     events    none              `e0:73`: partition and block    EventEntry[]
 *     cursor    none              `c0`: partition                 the next offset to record
 *
 * Events are filed under blocks of offsets, so that a run of messages costs one entry per block.
 */
import { createHash } from 'node:crypto';
import { asBuffer } from '../../base/as-buffer.js';
import { groupBy } from '../../base/group-by.js';
import type { LeaderEpoch, Offset, WallMs } from '../../base/units.js';
import type { RecordInput } from '../../records/batch.js';
import type { LogRecord } from '../../records/records.js';
import { dueTimeOf, ID_HEADER, readAttributes } from '../attributes.js';
import { isBehindDueCursor } from '../index/select/cursors.js';
import type { Lane } from '../message-source.js';
import { readDeadLetter, readOrigin } from '../moves/move-headers.js';
import { decodePlan } from '../moves/plan.js';
import type { CommittedNotes, TraceNote } from './trace-notes.js';
import type { TraceEvent, TraceOrigin } from '../../base/trace-types.js';

const BLOCK_OFFSETS = 64;
const KEY_BYTES_MAX = 256;
/** With the tag and a digest, it stays within the index's limit on ids. */
const ID_BYTES_MAX = 200;
const TOPIC_CHARS_MAX = 249;
const TARGETS_MAX = 16;

export type StoredEntry = {
  readonly partition: number;
  readonly offset: Offset;
  readonly timestamp: WallMs;
  readonly id?: string | undefined;
  readonly priority?: number | undefined;
  readonly dueAtMs?: WallMs | undefined;
  readonly origin?: TraceOrigin | undefined;
};

export type EventEntry = TraceEvent & {
  readonly baseOffset: Offset;
  readonly count: number;
  readonly subscription: string;
  /** Orders the events of a message, and identifies one that was written twice. */
  readonly order: readonly [leaderEpoch: LeaderEpoch, sequence: number];
  readonly lanes?: readonly Lane[];
};

/** The values to search for in the index. */
export const historyIds = {
  message: (id: string) =>
    Buffer.concat([Buffer.from('i'), shorten(Buffer.from(id), ID_BYTES_MAX)]),
  /** Of a message without an id. */
  position: (partition: number, offset: Offset) => Buffer.from(`m${partition}:${offset}`),
  events: (partition: number, offset: Offset) => `e${partition}:${blockOf(offset)}`,
  cursor: (partition: number) => `c${partition}`,
};

export function historyKey(key: Uint8Array): Uint8Array {
  return shorten(key, KEY_BYTES_MAX);
}

/** The start of the key that {@link historyKey} has kept. */
export function keyPrefix(key: Uint8Array): Uint8Array {
  return key.subarray(0, KEY_BYTES_MAX);
}

export function storedEntry(partition: number, record: LogRecord): StoredEntry {
  const { offset, timestamp, headers } = record;
  const attributes = readAttributes(headers);
  const { id, priority } = attributes;
  const dueAtMs = dueTimeOf(attributes, timestamp) || undefined;
  const from = readOrigin(headers);
  const origin = from && {
    topic: from.topic.slice(0, TOPIC_CHARS_MAX),
    partition: from.partition,
    offset: from.offset,
    isDeadLetter: readDeadLetter(headers) !== null,
  };
  return { partition, offset, timestamp, id, priority, dueAtMs, origin: origin ?? undefined };
}

export function messageRecord(partition: number, record: LogRecord, nowMs: WallMs): RecordInput {
  const entry = storedEntry(partition, record);
  const { id, offset } = entry;
  const indexed =
    id === undefined ? historyIds.position(partition, offset) : historyIds.message(id);
  return historyRecord(indexed, JSON.stringify(entry), nowMs, record.key && historyKey(record.key));
}

export function historyRecord(
  id: string | Buffer,
  json: string,
  timestamp: WallMs,
  key: Uint8Array | null = null,
): RecordInput {
  const headers = [{ key: ID_HEADER, value: Buffer.from(id) }];
  return { key, value: Buffer.from(json), headers, timestamp };
}

export function decodeHistory<Value>(record: LogRecord): Value {
  return JSON.parse(asBuffer(record.value as Uint8Array).toString()) as Value;
}

/** Yields a note's entries as JSON, with the id of the record that each belongs in. */
export function* encodeNote(
  { partition, subscription, leaderEpoch, timestamp }: CommittedNotes,
  note: TraceNote,
  sequence: number,
): Generator<{ id: string; json: string; count: number }> {
  const { kind, attempt, consumer, reason, detail } = note;
  const untilMs = note.untilMs ?? undefined;
  const order = [leaderEpoch, sequence];
  const event = {
    subscription,
    order,
    kind,
    timestamp,
    attempt,
    consumer,
    reason,
    detail,
    untilMs,
  };
  for (const { from, to, targets } of splitByTargets(note)) {
    for (let baseOffset = from; baseOffset < to; ) {
      const count = Math.min(to, (blockOf(baseOffset) + 1) * BLOCK_OFFSETS) - baseOffset;
      const ahead = note.lanes?.filter((lane) => lane.offset > baseOffset);
      const lanes = ahead?.length ? ahead : undefined;
      const json = JSON.stringify({ baseOffset, count, ...event, targets, lanes });
      yield { id: historyIds.events(partition, baseOffset), json, count };
      baseOffset += count;
    }
  }
}

/** `stored` is null if the message's attributes are unknown. */
export function concerns(entry: EventEntry, offset: Offset, stored: StoredEntry | null): boolean {
  if (offset < entry.baseOffset || offset >= entry.baseOffset + entry.count) return false;
  const { priority = 0, dueAtMs = 0 } = stored ?? {};
  const mayHaveTaken = (lane: Lane): boolean =>
    offset < lane.offset &&
    (stored === null || (lane.priority === priority && isBehindDueCursor(lane, dueAtMs, offset)));
  return !entry.lanes?.some(mayHaveTaken);
}

/** The messages of one move can go to different topics. */
function splitByTargets({ baseOffset, count, plan }: TraceNote) {
  const end = baseOffset + count;
  if (plan === undefined) return [{ from: baseOffset, to: end, targets: undefined }];
  const copies = batchesOf(plan);
  const parts: { from: Offset; to: Offset; targets: string[] }[] = [];
  for (let offset = baseOffset; offset < end; offset++) {
    const targets = (copies.get(offset) ?? []).slice(0, TARGETS_MAX).map(({ topic }) => topic);
    const last = parts.at(-1);
    if (last?.targets.join() === targets.join()) last.to += 1;
    else parts.push({ from: offset, to: offset + 1, targets });
  }
  return parts;
}

/** A plan is shared by up to 256 notes. */
const decodedPlans = new WeakMap<Uint8Array, Map<Offset, { topic: string }[]>>();

function batchesOf(plan: Uint8Array): Map<Offset, { topic: string }[]> {
  const known = decodedPlans.get(plan);
  if (known !== undefined) return known;
  const copies = decodePlan(plan).batches.flatMap(({ topic, offsets }) =>
    offsets.map((offset) => ({ topic, offset })),
  );
  const byOffset = groupBy(copies, ({ offset }) => offset);
  decodedPlans.set(plan, byOffset);
  return byOffset;
}

function blockOf(offset: Offset): number {
  return Math.floor(offset / BLOCK_OFFSETS);
}

/** The result is longer than `bytesMax` exactly if the input is, so the two kinds never collide. */
function shorten(bytes: Uint8Array, bytesMax: number): Uint8Array {
  if (bytes.length <= bytesMax) return bytes;
  return Buffer.concat([bytes.subarray(0, bytesMax), createHash('sha256').update(bytes).digest()]);
}
