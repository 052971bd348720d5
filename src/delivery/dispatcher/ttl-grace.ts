/**
 * A short TTL, and always one of 0, runs out while its message is being committed. If a consumer
 * was ready for the message, it gets time to be leased. Pure.
 */
import type { WallMs } from '../../base/units.js';
import type { MessageRun } from '../message-source.js';
import type { ReadyConsumer } from './returning-consumers.js';
import { available, track } from './tracked-run.js';

const GRACE_MS = 100;
/** A message that expired longer ago was held up by more than a commit. */
const LATE_MS_MAX = 2_000;

export function withTtlGrace(
  runs: readonly MessageRun[],
  consumers: () => Iterable<ReadyConsumer>,
  readyCount: number,
  nowMs: WallMs,
): readonly MessageRun[] {
  const expiresAtMs = nowMs + GRACE_MS;
  const isAtRisk = (run: MessageRun) =>
    run.expiresAtMs > Math.max(0, nowMs - LATE_MS_MAX) && run.expiresAtMs < expiresAtMs;
  if (!runs.some(isAtRisk)) return runs;
  let credit = -readyCount;
  let sinceMs = Infinity;
  for (const consumer of consumers()) {
    credit += consumer.credit;
    sinceMs = Math.min(sinceMs, consumer.readySinceMs);
  }
  return runs.flatMap((run): MessageRun[] => {
    if (credit <= 0 || !isAtRisk(run) || run.expiresAtMs < sinceMs) return [run];
    const cut = run.baseOffset + credit;
    credit -= run.count;
    const extended = { ...run, expiresAtMs };
    if (credit >= 0) return [extended];
    const status = available(0);
    return [track(extended, 0, status, run.baseOffset, cut), track(run, 0, status, cut)];
  });
}
