/** Keeps the exceptions of a reader's callbacks out of the partition that calls them. */
import type { ErrorBoundary } from '../observability/error-boundary.js';
import type { PartitionReader } from './access/partition-rules.js';

type Args<Method extends keyof PartitionReader> = Parameters<PartitionReader[Method]>;

export class ContainedReader implements PartitionReader {
  readonly #reader: PartitionReader;
  readonly #boundary: ErrorBoundary;

  constructor(reader: PartitionReader, boundary: ErrorBoundary) {
    this.#reader = reader;
    this.#boundary = boundary;
  }

  fetch(...[request, done]: Args<'fetch'>): void {
    this.#reader.fetch(request, this.#boundary.guard(done));
  }

  extent(...[request, done]: Args<'extent'>): void {
    this.#reader.extent(request, this.#boundary.guard(done));
  }

  onAdvance(...[offset, wake, ...options]: Args<'onAdvance'>): () => void {
    return this.#reader.onAdvance(offset, this.#boundary.guard(wake), ...options);
  }

  offsetFor(...[query, currentLeaderEpoch, done]: Args<'offsetFor'>): void {
    this.#reader.offsetFor(query, currentLeaderEpoch, this.#boundary.guard(done));
  }

  epochEnd(...[leaderEpoch, currentLeaderEpoch, done]: Args<'epochEnd'>): void {
    this.#reader.epochEnd(leaderEpoch, currentLeaderEpoch, this.#boundary.guard(done));
  }
}
