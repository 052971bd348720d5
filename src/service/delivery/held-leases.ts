/** The leases that one consumer holds in one partition, as far as its own node knows. Pure. */
import { SortedSet } from '../../base/sorted-set.js';
import type { Offset, WallMs } from '../../base/units.js';
import type { LeaseRun } from '../../delivery/dispatcher-calls.js';
import { mergeRuns, splitRuns } from './lease-runs.js';

/** Spans never overlap, so shrinking one in place keeps their order. A removed one is empty. */
type Span = {
  from: Offset;
  to: Offset;
  readonly attempt: number;
  readonly generation: number;
  readonly untilMs: WallMs;
};

export class HeldLeases {
  readonly #spans = new SortedSet<Span>((a, b) => a.from - b.from);
  /** The result of the last search, because consumers mostly settle in order. */
  #recent: Span | undefined;
  #size = 0;
  /** No lease expires before this. */
  #earliestMs = Infinity;

  get size(): number {
    return this.#size;
  }

  /** An attempt or generation that is omitted matches any. */
  has(offset: Offset, attempt?: number, generation?: number): boolean {
    const span = this.#from(offset);
    if (span === undefined || span.from > offset) return false;
    if (attempt !== undefined && attempt !== span.attempt) return false;
    return generation === undefined || generation === span.generation;
  }

  /** Null unless every offset is held. */
  runsAt(baseOffset: Offset, count: number): LeaseRun[] | null {
    const runs: LeaseRun[] = [];
    const endOffset = baseOffset + count;
    for (let offset = baseOffset; offset < endOffset; ) {
      const span = this.#from(offset);
      if (span === undefined || span.from > offset) return null;
      const run = runOf(span, offset, Math.min(span.to, endOffset));
      // A literal has the exact size, while the first push allocates 17 slots.
      if (run.count === count) return [run];
      runs.push(run);
      offset = span.to;
    }
    return mergeRuns(runs);
  }

  runs(): LeaseRun[] {
    return mergeRuns(Array.from(this.#spans, (span) => runOf(span)));
  }

  /** Returns the leases that it replaces, one run per message. */
  set(run: LeaseRun, untilMs: WallMs): LeaseRun[] {
    const { baseOffset: from, count, attempt, generation } = run;
    const replaced = this.delete(run);
    this.#spans.add({ from, to: from + count, attempt, generation, untilMs });
    this.#size += count;
    this.#earliestMs = Math.min(this.#earliestMs, untilMs);
    return splitRuns(replaced);
  }

  /** Returns the parts that were held. */
  delete({ baseOffset, count }: LeaseRun): LeaseRun[] {
    const parts: LeaseRun[] = [];
    const endOffset = baseOffset + count;
    for (let offset = baseOffset; offset < endOffset; ) {
      const span = this.#from(offset);
      if (span === undefined || span.from >= endOffset) break;
      const from = Math.max(offset, span.from);
      offset = Math.min(span.to, endOffset);
      const part = this.#cut(span, from, offset);
      if (part.count === count) return [part];
      parts.push(part);
    }
    return parts;
  }

  /** Removes and returns the expired leases, one run per message. */
  expire(nowMs: WallMs): LeaseRun[] {
    const expired: LeaseRun[] = [];
    if (nowMs < this.#earliestMs) return expired;
    this.#earliestMs = Infinity;
    for (const span of [...this.#spans]) {
      if (span.untilMs <= nowMs) expired.push(this.#cut(span));
      else this.#earliestMs = Math.min(this.#earliestMs, span.untilMs);
    }
    return splitRuns(expired);
  }

  clear(): void {
    for (const span of [...this.#spans]) this.#cut(span);
  }

  /** The span that holds the offset, or else the next one. */
  #from(offset: Offset): Span | undefined {
    const recent = this.#recent;
    if (recent !== undefined && recent.from <= offset && offset < recent.to) return recent;
    this.#recent = this.#search(offset);
    return this.#recent;
  }

  #search(offset: Offset): Span | undefined {
    return this.#spans.search((span) => span.to > offset);
  }

  #cut(span: Span, from = span.from, to = span.to): LeaseRun {
    this.#size -= to - from;
    if (from === span.from) {
      if (to === span.to) this.#spans.delete(span);
      span.from = to;
    } else {
      if (to < span.to) this.#spans.add({ ...span, from: to });
      span.to = from;
    }
    return runOf(span, from, to);
  }
}

function runOf(span: Span, from = span.from, to = span.to): LeaseRun {
  return { baseOffset: from, count: to - from, attempt: span.attempt, generation: span.generation };
}
