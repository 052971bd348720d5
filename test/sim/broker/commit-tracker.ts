/** Finds the committed batches of a partition without reading any replica's files. */
import { nextOffsetOf, readBatchHeader } from '#src/records/batch.js';
import { Violation } from '../world.js';

export class CommitTracker {
  readonly #name: string;
  readonly #onCommit: (batch: Buffer) => void;
  /** What leaders appended, by leader epoch and base offset. */
  readonly #appended = new Map<string, Buffer>();
  #endOffset = 0;

  constructor(name: string, onCommit: (batch: Buffer) => void) {
    this.#name = name;
    this.#onCommit = onCommit;
  }

  onLeaderAppend(bytes: Buffer): void {
    const { leaderEpoch, baseOffset } = readBatchHeader(bytes, 0);
    this.#appended.set(`${leaderEpoch}@${baseOffset}`, bytes);
  }

  /** Follows the high watermark of a replica, whose log has the epochs `epochAt`. */
  advance(highWatermark: number, epochAt: (offset: number) => number): void {
    while (this.#endOffset < highWatermark) {
      const offset = this.#endOffset;
      const bytes = this.#appended.get(`${epochAt(offset)}@${offset}`);
      if (!bytes) throw new Violation('K2', `${this.#name}: no leader wrote ${offset}`);
      this.#endOffset = nextOffsetOf(readBatchHeader(bytes, 0));
      this.#onCommit(bytes);
    }
  }
}
