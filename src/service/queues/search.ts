/** Searches one partition for a key or an id, in bounded steps at its leader. It checks no ACLs. */
import { LograftError } from '../../base/errors.js';
import type { PartitionKey } from '../../base/partition-key.js';
import type { MonotonicMs, Offset } from '../../base/units.js';
import type { FindRequest, Found } from '../../delivery/index/find.js';
import { FIND_METHOD } from '../../delivery/index/source-rpc.js';
import type { Backend } from '../backend.js';
import { retryOnLeaderChange } from '../leader-retry.js';
import { queryOffset } from './start-offsets.js';

const STEP_TIMEOUT_MS = 10_000;
const STEP_MATCHES_MAX = 1_000;
const FIRST_WINDOW_OFFSETS = 4_096;
const WINDOW_GROWTH = 4;

export type Wanted = Pick<FindRequest, 'by' | 'value' | 'countMax'>;
type Match = Found['matches'][number];

export async function searchOldest(backend: Backend, key: PartitionKey, wanted: Wanted) {
  const matches: Match[] = [];
  let fromOffset: Offset | null = 0;
  while (fromOffset !== null && matches.length < wanted.countMax) {
    const step: Found = await searchStep(backend, key, { ...wanted, fromOffset });
    matches.push(...step.matches);
    fromOffset = step.nextOffset;
  }
  return matches;
}

/**
 * The last matches, in offset order. A step only moves forward, so this searches growing windows
 * back from the end. `isComplete`: there are no other matches.
 */
export async function searchNewest(
  backend: Backend,
  key: PartitionKey,
  wanted: Wanted,
  deadlineMs: MonotonicMs,
  range?: { readonly startOffset: Offset; readonly endOffset: Offset },
): Promise<{ matches: Match[]; isComplete: boolean }> {
  const isOverdue = (): boolean => backend.clock.monotonicMs() >= deadlineMs;
  if (isOverdue()) return { matches: [], isComplete: false };
  const { countMax } = wanted;
  const bound = async (kind: 'earliest' | 'latest') =>
    (await queryOffset(backend, key, { kind })).offset;
  const logStartOffset = range?.startOffset ?? (await bound('earliest'));
  let endOffset = range?.endOffset ?? (await bound('latest'));
  let matches: Match[] = [];
  for (let size = FIRST_WINDOW_OFFSETS; endOffset > logStartOffset; size *= WINDOW_GROWTH) {
    const startOffset = Math.max(logStartOffset, endOffset - size);
    const request = { ...wanted, countMax: STEP_MATCHES_MAX, endOffset };
    let window: Match[] = [];
    let fromOffset: Offset | null = startOffset;
    while (fromOffset !== null && !isOverdue()) {
      const step: Found = await searchStep(backend, key, { ...request, fromOffset });
      window = [...window, ...step.matches].slice(-countMax - 1);
      fromOffset = step.nextOffset;
    }
    matches = [...window, ...matches];
    endOffset = startOffset;
    const isFull =
      matches.length > countMax || (matches.length === countMax && endOffset > logStartOffset);
    if (isFull || fromOffset !== null)
      return { matches: matches.slice(-countMax), isComplete: false };
  }
  return { matches, isComplete: true };
}

async function searchStep(backend: Backend, key: PartitionKey, request: FindRequest) {
  type Attempt = { readonly error: 'NOT_LEADER' | null; readonly found: Found | null };
  const deadlineMs = backend.clock.monotonicMs() + STEP_TIMEOUT_MS;
  const { found } = await retryOnLeaderChange<Attempt>(backend, deadlineMs, (done) => {
    backend.rpc.call(FIND_METHOD, { key, request, timeoutMs: STEP_TIMEOUT_MS }, (result) => {
      const response = result.error === null ? result.response : null;
      // A local leader responds synchronously, and a long search must not block the event loop.
      backend.clock.soon(() => done({ error: response ? null : 'NOT_LEADER', found: response }));
    });
  });
  if (found !== null) return found;
  throw new LograftError('TIMED_OUT', `partition ${key.partition} is unavailable`);
}
