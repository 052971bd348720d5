/**
 * A short TTL, and always one of 0, runs out while its message is being committed. If a consumer
 * was ready for the message, its expiry is postponed until it is leased. Pure.
 */
import type { Offset, WallMs } from '../../base/units.js';
import type { MessageRun } from '../message-source.js';
import type { ReadyConsumer } from './returning-consumers.js';
import { available, endOf, type TrackedRun, track } from './tracked-run.js';

const GRACE_MS = 250;
/** A message that expired longer ago was held up by more than a commit. */
const LATE_MS_MAX = 2_000;

export class TtlGrace {
  /** The push consumers that have credit. */
  readyConsumers: () => Iterable<ReadyConsumer> = () => [];
  /** The real expiry of postponed runs, by their first offset that is not leased. */
  readonly #postponed = new Map<Offset, MessageRun>();

  /** For runs that have just been taken, and queue behind `readyCount` messages. */
  extend(runs: readonly MessageRun[], readyCount: number, nowMs: WallMs): readonly MessageRun[] {
    const expiresAtMs = nowMs + GRACE_MS;
    const isAtRisk = (run: MessageRun) =>
      run.expiresAtMs > Math.max(0, nowMs - LATE_MS_MAX) && run.expiresAtMs < expiresAtMs;
    if (readyCount === 0 && this.#postponed.size > 0) this.#postponed.clear();
    if (!runs.some(isAtRisk)) return runs;
    for (const [offset, run] of this.#postponed) if (!isAtRisk(run)) this.#postponed.delete(offset);
    let credit = -readyCount;
    let sinceMs = Infinity;
    for (const consumer of this.readyConsumers()) {
      credit += consumer.credit;
      sinceMs = Math.min(sinceMs, consumer.readySinceMs);
    }
    return runs.flatMap((run): MessageRun[] => {
      if (credit <= 0 || !isAtRisk(run) || run.expiresAtMs < sinceMs) return [run];
      const cut = run.baseOffset + credit;
      credit -= run.count;
      this.#postponed.set(run.baseOffset, run);
      const extended = { ...run, expiresAtMs };
      if (credit >= 0) return [extended];
      const status = available(0);
      return [track(extended, 0, status, run.baseOffset, cut), track(run, 0, status, cut)];
    });
  }

  /** Gives a part that is being leased its real expiry, which applies if it is released. */
  restore(part: TrackedRun): TrackedRun {
    const run = this.#postponed.get(part.baseOffset);
    if (run === undefined) return part;
    this.#postponed.delete(part.baseOffset);
    if (endOf(part) < endOf(run)) this.#postponed.set(endOf(part), run);
    return { ...part, expiresAtMs: run.expiresAtMs };
  }
}
