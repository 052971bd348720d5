/** Finds the priorities that occur in a backlog, without visiting its chunks for each request. */
import type { Offset } from '../../../base/units.js';
import type { Chunk } from '../chunks/chunk.js';

/** Covers all chunks but the last, which may still grow. */
type Summary = {
  readonly newest: Chunk | undefined;
  /** For each priority, the end of the last chunk that has it. */
  readonly endOffsets: ReadonlyMap<number, Offset>;
};

const summaries = new WeakMap<readonly Chunk[], Summary>();

/** The priorities of the chunks that end after `from`, possibly repeated. */
export function prioritiesFrom(chunks: readonly Chunk[], from: Offset): number[] {
  const priorities = chunks.at(-1)?.lanes.map(({ priority }) => priority) ?? [];
  for (const [priority, endOffset] of summaryOf(chunks).endOffsets) {
    if (endOffset > from) priorities.push(priority);
  }
  return priorities;
}

/** An index that replaces or prepends a chunk loads all later ones again, so the newest tells. */
function summaryOf(chunks: readonly Chunk[]): Summary {
  const newest = chunks.at(-2);
  const cached = summaries.get(chunks);
  if (cached !== undefined && cached.newest === newest) return cached;
  const endOffsets = new Map<number, Offset>();
  for (const { span, lanes } of chunks.slice(0, -1)) {
    for (const { priority } of lanes) endOffsets.set(priority, span.endOffset);
  }
  const summary = { newest, endOffsets };
  summaries.set(chunks, summary);
  return summary;
}
