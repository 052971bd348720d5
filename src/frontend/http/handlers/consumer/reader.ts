/**
 * Reads the next records of a consumer instance, several partitions at a time, rotating the first
 * partition for fairness. Skips leaderless partitions and does not advance positions.
 */
import { HTTP_RECORDS_MAX } from '../../../../base/limits.js';
import { LEADER_NONE, type Offset } from '../../../../base/units.js';
import type { HttpContext } from '../context.js';
import { Problem } from '../problem.js';
import { resolveOffset } from '../read/leader-reads.js';
import { readRecords } from '../read/read.js';
import type { EmbeddedFormat } from '../produce/rest-produce.js';
import { type CheckedRecord, checkLargeRecords } from './consumed.js';
import { stableOffsets } from './group-offsets.js';
import type { Owned, OwnedMap } from './owned.js';
import { ownedKey } from './owned.js';

export type ReadOptions = {
  readonly groupId: string;
  readonly format: EmbeddedFormat;
  readonly reset: 'earliest' | 'latest' | 'none';
  readonly isReadCommitted: boolean;
};

export type Found = {
  readonly owned: Owned;
  readonly records: readonly CheckedRecord[];
  /** The position after all of `records` are delivered. */
  readonly nextOffset: Offset;
};

const CONCURRENT_READS = 8;
/** Short, so that one election does not delay the other partitions. */
const LEADER_MS = 200;
/** Above this number of partitions, polling replaces high watermark notifications. */
const WATCHED_MAX = 64;
const POLL_MS = 100;

/** Selects the partition to start with. */
let rotation = 0;

/** Throws Problem. */
export async function findRecords(
  context: HttpContext,
  owned: OwnedMap,
  options: ReadOptions,
  bytesMax: number,
  gone: AbortSignal,
): Promise<Found[]> {
  const all = [...owned.values()].filter((one) => hasLeader(context, one));
  rotation = (rotation + 1) % Number.MAX_SAFE_INTEGER;
  const first = all.length === 0 ? 0 : rotation % all.length;
  const order = [...all.slice(first), ...all.slice(0, first)];
  const found: Found[] = [];
  let count = 0;
  for (let at = 0, bytes = 0; at < order.length && bytes < bytesMax && !gone.aborted; ) {
    const some = order.slice(at, at + CONCURRENT_READS);
    at += some.length;
    const reads = await Promise.all(some.map((one) => readOne(context, one, options, gone)));
    for (const read of reads) {
      if (read === null) continue;
      found.push({ ...read, records: await checkLargeRecords(options.format, read.records) });
      count += read.records.length;
      bytes += read.records.reduce((sum, record) => sum + record.sizeBytes, 0);
    }
    // Empty records take memory, too.
    if (count >= HTTP_RECORDS_MAX) break;
  }
  return found;
}

/** Returns null if the partition has no leader or no position yet. */
async function readOne(
  context: HttpContext,
  owned: Owned,
  { reset, isReadCommitted }: ReadOptions,
  gone: AbortSignal,
): Promise<Found | null> {
  const { group, position } = owned;
  if (position === null) return null;
  const query = {
    offset: position,
    max: HTTP_RECORDS_MAX,
    waitMs: 0,
    leaderMs: LEADER_MS,
    isChargedByCaller: true,
    isReadCommitted,
  };
  try {
    const { records, nextOffset } = await readRecords(context, group, query, gone);
    return { owned, records, nextOffset };
  } catch (error) {
    if (!(error instanceof Problem)) throw error;
    if (isUnavailable(error)) return null;
    if (error.code !== 'OFFSET_OUT_OF_RANGE' || reset === 'none') throw error;
    return {
      owned,
      records: [],
      nextOffset: await resolveOffset(context, group, reset, isReadCommitted),
    };
  }
}

/**
 * Initializes missing positions from the committed offsets, or else by `reset`. Throws Problem,
 * keeping the positions initialized so far.
 */
export async function findPositions(
  context: HttpContext,
  owned: OwnedMap,
  { groupId, reset, isReadCommitted }: ReadOptions,
): Promise<void> {
  const unknown = [...owned.values()].filter(({ position }) => position === null);
  if (unknown.length === 0) return;
  const committed = await stableOffsets(context, groupId, unknown);
  for (const one of unknown) {
    const offset = committed.get(ownedKey(one)) ?? null;
    // A transaction is about to decide this offset, so the next poll asks again.
    if (offset === 'unstable') continue;
    if (offset === null && reset === 'none') throw noOffset(one, groupId);
    const found =
      offset ?? (await resetOffset(context, one, reset as 'earliest' | 'latest', isReadCommitted));
    // A concurrent seek takes precedence.
    one.position ??= found;
  }
}

async function resetOffset(
  context: HttpContext,
  { group }: Owned,
  kind: 'earliest' | 'latest',
  isReadCommitted: boolean,
): Promise<Offset | null> {
  try {
    return await resolveOffset(context, group, kind, isReadCommitted);
  } catch (error) {
    // Skip a leaderless partition. The next request retries it.
    if (error instanceof Problem && isUnavailable(error)) return null;
    throw error;
  }
}

/** The partition has no leader, or its topic was deleted during the request. */
function isUnavailable({ status, code }: Problem): boolean {
  return status === 503 || code === 'UNKNOWN_PARTITION';
}

function noOffset({ topic, partition }: Owned, groupId: string): Problem {
  const text = `group ${groupId} has no offset for ${topic}-${partition} (auto.offset.reset=none)`;
  return new Problem(409, 'NO_OFFSET', text);
}

/** Calls `wake` whenever there may be new records. The caller must also poll after `withinMs`. */
export function watchForRecords(
  context: HttpContext,
  owned: OwnedMap,
  { isReadCommitted }: ReadOptions,
  wake: () => void,
): { readonly withinMs: number; readonly cancel: () => void } {
  const all = [...owned.values()];
  const watched = all.filter((one) => one.position !== null && hasLeader(context, one));
  if (watched.length > WATCHED_MAX) return { withinMs: POLL_MS, cancel: () => {} };
  const cancels = watched.map(({ group, position }) =>
    context.leader(group).onAdvance(position ?? 0, wake, false, isReadCommitted),
  );
  return {
    withinMs: watched.length < all.length ? POLL_MS : Number.POSITIVE_INFINITY,
    cancel: () => {
      for (const cancel of cancels) cancel();
    },
  };
}

function hasLeader(context: HttpContext, { group }: Owned): boolean {
  return context.leaders().leaderOf(group.topicId, group.partition) !== LEADER_NONE;
}
